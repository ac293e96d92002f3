/**
 * Bootstraps a new data directory with the data that etcd writes in its first seconds, from the first WAL segment to
 * the storage version. etcd v3.6 server/etcdserver/bootstrap.go (bootstrapNewClusterNoWAL), version/monitor.go.
 * Tested against etcd 3.5 to 3.7.
 */
import type { Member } from '../../format/proto/member-json.ts';
import type { MemberPaths } from '../../datadir/paths.ts';
import { Applier } from '../../store/apply/applier.ts';
import type { DurableBackend } from '../../store/backend/backend.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { encodeIndex } from '../../store/schema/rows.ts';
import { DEFAULT_VERSION, TRAITS, type Version } from '../../store/versions.ts';
import { type OwnBatch, RaftLog } from '../raft-log/raft-log.ts';
import type { OpenMemberOptions, StartedMember } from './member-options.ts';
import { confStateOf } from './membership.ts';
import { applyOwn, batchOf, NO_OP, OwnEntries } from './own-entries.ts';
import { RequestIds } from './request-ids.ts';

/** Term in which the initial members join, and the term of the first leader. */
const JOIN_TERM = 1;
const FIRST_TERM = 2;
/** etcd's initial auth revision. */
const FIRST_AUTH_REVISION = 1;
const AUTH_REVISION = Buffer.from('authRevision');
const STORAGE_VERSION = Buffer.from('storageVersion');

/** Initializes an empty backend and creates the WAL. Both are durable on return. */
export async function startNewMember(
  backend: DurableBackend,
  paths: MemberPaths,
  options: OpenMemberOptions,
): Promise<StartedMember> {
  const { name, pacer, disk, nowMs = Date.now, segmentBytes, snapshotsMax, walsMax, stats } = options;
  const { clusterId, member } = await options.firstMember();
  const version = options.emulate ?? DEFAULT_VERSION;
  backend.put('auth', AUTH_REVISION, encodeIndex(FIRST_AUTH_REVISION));
  if (TRAITS[version].hasStorageVersion) backend.put('meta', STORAGE_VERSION, Buffer.from(`${version}.0`));
  await backend.commit();

  const requestIds = new RequestIds(member.id, nowMs());
  const batches = firstBatches(member, new OwnEntries(version, requestIds), { version, ...options });
  const metadata = { nodeId: member.id, clusterId };
  const log = RaftLog.create({
    disk,
    ...paths,
    version,
    metadata,
    batches,
    log: options.log,
    segmentBytes,
    snapshotsMax,
    walsMax,
    stats,
  });
  try {
    const applier = new Applier(backend, await MvccStore.open(backend, pacer), {
      ...options.applying?.(backend),
      hasTerm: true,
    });
    applyOwn(applier, batches);
    await backend.commit();
    return {
      backend,
      applier,
      log,
      identity: { memberId: member.id, clusterId, name },
      term: FIRST_TERM,
      lastIndex: log.lastIndex,
      snapshotIndex: 0,
      confState: confStateOf(applier),
      version,
      clusterVersion: applier.cluster.version,
      isNew: true,
      isRepaired: false,
      requestIds,
    };
  } catch (error) {
    await log.close().catch(() => {});
    throw error;
  }
}

/** Returns the first entries: the member joins, is elected, publishes its attributes and sets the cluster version. */
function firstBatches(
  member: Member,
  entries: OwnEntries,
  {
    version,
    name,
    advertiseClientUrls,
  }: Pick<OpenMemberOptions, 'name' | 'advertiseClientUrls'> & { version: Version },
): OwnBatch[] {
  const [vote, term] = [member.id, FIRST_TERM];
  const attributes = entries.attributes({ id: member.id, name, clientUrls: [...advertiseClientUrls] });
  return [
    batchOf([entries.joining({ ...member, clientUrls: [] })], { term: JOIN_TERM, after: 0, vote: 0n }),
    { entries: [], state: { term, vote, commit: 1 } },
    batchOf([NO_OP, attributes], { term, after: 1, vote }),
    batchOf([entries.clusterVersion(`${version}.0`)], { term, after: 3, vote }),
  ];
}
