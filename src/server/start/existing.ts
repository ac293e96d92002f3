/**
 * Restarts an existing member like a single-voter etcd: applies the whole WAL and starts a new term. An unsupported
 * directory is rejected before anything is modified. etcd v3.6 server/etcdserver/bootstrap.go, raft.go. See
 * `datadir/replay.ts` for the entries that are applied.
 */
import type { Disk } from '../../base/fs/disk.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { UnsupportedError, UsageError } from '../../errors.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import { assertContinues, cannotRebuild } from '../../datadir/replay.ts';
import type { MemberFiles } from '../../datadir/startup-files.ts';
import { isNewer } from '../../datadir/upgrade.ts';
import { Applier } from '../../store/apply/applier.ts';
import { REPLAY_RULES } from '../../store/apply/replay-rules.ts';
import { Users } from '../../store/apply/users.ts';
import type { DurableBackend } from '../../store/backend/backend.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { compareVersions, NEWEST_VERSION, parseVersion, TRAITS, type Version } from '../../store/versions.ts';
import { assertEnforceable } from '../auth/enforceable.ts';
import { type OwnBatch, RaftLog } from '../raft-log/raft-log.ts';
import { step } from '../../base/text/step.ts';
import { changesToOneMember, sayWhatIsDropped } from './forced.ts';
import { repairLog } from './log-repair.ts';
import type { OpenMemberOptions, StartedMember } from './member-options.ts';
import { confStateOf } from './membership.ts';
import { applyOwn, batchOf, NO_OP, OwnEntries } from './own-entries.ts';
import { RequestIds } from './request-ids.ts';

const NEWEST = parseVersion(NEWEST_VERSION)!;

/** Throws `log.start` if the WAL does not continue the database, or `schema.version` for an unknown version. */
export function assertUsable({ schema, wal, applied, paths }: MemberFiles): void {
  assertContinues(wal, applied);
  if (applied === 0 && wal.whyIncomplete !== undefined)
    throw cannotRebuild(`${paths.database} is missing or holds no data`, paths.database, wal);
  for (const text of [schema?.storageVersion, schema?.clusterVersion]) {
    // Reject only newer versions. An old version can be valid, because a multi-member cluster reports 3.0 until its
    // members have published their versions.
    if (text === undefined || !isNewer(text, NEWEST)) continue;
    throw new UnsupportedError(
      'schema.version',
      `the directory is of version ${text}, which this build does not know`,
      {
        where: { file: paths.database },
      },
    );
  }
}

interface Versions {
  /** Version of the data. */
  own: Version;
  /** Version whose encoding is written. */
  written: Version;
}

/** Returns the versions to use. Throws if the emulated version could not read the data. */
function chooseVersions({ schema, wal }: MemberFiles, emulate: Version | undefined): Versions {
  const own = detectDataVersion(schema, wal, emulate);
  if (emulate === undefined || compareVersions(emulate, own) >= 0) return { own, written: emulate ?? own };
  throw new UsageError(
    'server.config',
    `the directory is of etcd ${own}: etcd ${emulate} could not start on it, so it is not emulated there`,
    {
      hint: step(
        'leave --emulate out, or migrate a copy first',
        sh`etcdkit migrate --target-version ${argument(emulate)}`,
      ),
    },
  );
}

/**
 * Applies the rest of the WAL and starts a new term. The WAL is durable on return. The applied state becomes durable
 * at the backend's next commit, which can also happen after an error.
 */
export async function startExistingMember(
  backend: DurableBackend,
  files: MemberFiles,
  options: OpenMemberOptions,
): Promise<StartedMember> {
  const { paths, wal, last: segment, snap } = files;
  const { disk, pacer, log: messages, name, isForcedNew = false, nowMs = Date.now } = options;
  const { own, written: version } = chooseVersions(files, options.emulate);
  const hasTerm = TRAITS[own].storesTerm;
  await syncFile(segment.path, disk);
  const applier = new Applier(backend, await MvccStore.open(backend, pacer), {
    ...options.applying?.(backend),
    hasTerm,
  });
  const last = isForcedNew ? files.committed : wal.lastIndex;
  for (const entry of wal.entries({ after: files.applied, upTo: last })) {
    applier.apply(entry, entry.at, REPLAY_RULES[version]);
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  assertEnforceable(new Users(backend), paths.dataDir);

  if (files.cut) await repairLog(files.cut, { disk, pacer, log: messages });
  const log = openWal(files, version, options);
  try {
    const { nodeId: memberId, clusterId } = wal.reader.metadata!;
    const requestIds = new RequestIds(memberId, nowMs());
    if (isForcedNew) sayWhatIsDropped(files, messages);
    const term = Math.max(log.state.term, wal.reader.lastTerm) + 1;
    const entries = new OwnEntries(version, requestIds);
    const batches = nextBatches({ files, applier, entries, term, after: last }, options);
    // A hard state marks entries as committed, so it must be written after those entries are durable.
    for (const batch of batches) {
      log.append(batch.entries, batch.state);
      await log.sync();
    }
    applyOwn(applier, batches);
    log.release(snap?.index ?? 0);
    return {
      backend,
      applier,
      log,
      identity: { memberId, clusterId, name },
      term,
      lastIndex: log.lastIndex,
      snapshotIndex: snap?.index ?? 0,
      confState: confStateOf(applier),
      version,
      clusterVersion: applier.cluster.version,
      isNew: false,
      isRepaired: files.cut !== undefined,
      requestIds,
    };
  } catch (error) {
    await log.close().catch(() => {});
    throw error;
  }
}

/**
 * Syncs a WAL segment whose data may so far be only in the page cache. The sync is needed because the database must
 * never contain entries that are not durable in the WAL.
 */
async function syncFile(path: string, disk: Disk): Promise<void> {
  const fd = disk.openForUpdate(path);
  try {
    await disk.startSync(fd);
  } finally {
    disk.close(fd);
  }
}

interface Beginning {
  files: MemberFiles;
  applier: Applier;
  entries: OwnEntries;
  term: number;
  after: number;
}

/** Returns the entries for a restart: forced removals, the election, and the member's attributes if they changed. */
function nextBatches(
  { files, applier, entries, term, after }: Beginning,
  { name, advertiseClientUrls, isForcedNew = false }: OpenMemberOptions,
): OwnBatch[] {
  const { reader } = files.wal;
  const id = reader.metadata!.nodeId;
  const oldTerm = reader.state?.term ?? 1;
  const forced = isForcedNew
    ? batchOf(changesToOneMember(files, applier, entries), { term: oldTerm, after })
    : { entries: [] };
  const joined = after + forced.entries.length;
  const clientUrls = [...advertiseClientUrls];
  const stored = applier.cluster.members().find((member) => member.id === id);
  const isPublished = stored?.name === name && stored.clientUrls.join() === clientUrls.join();
  const bodies = isPublished ? [NO_OP] : [NO_OP, entries.attributes({ id, name, clientUrls })];
  return [
    forced,
    { entries: [], state: { term, vote: id, commit: joined } },
    batchOf(bodies, { term, after: joined }),
  ];
}

function openWal(files: MemberFiles, version: Version, options: OpenMemberOptions): RaftLog {
  const { paths, wal, last } = files;
  const { disk, log, segmentBytes, snapshotsMax, walsMax, stats } = options;
  const { offset, crc } = wal.reader.end!;
  const { metadata, state } = wal.reader;
  const place = { path: last.path, sequence: last.sequence, offset, crc };
  return RaftLog.open({
    disk,
    ...paths,
    version,
    log,
    segmentBytes,
    snapshotsMax,
    walsMax,
    stats,
    tail: { metadata: metadata!, state, lastIndex: wal.lastIndex, ...place },
  });
}
