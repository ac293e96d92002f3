/** Checks whether each etcd version could start from a directory. */
import { basename } from 'node:path';
import { type ErrorCode, ignoreDamage, type Severity } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { AlarmMember } from '../format/proto/rpcpb.ts';
import { type MemberState, buildMemberState, snapAt, startIndex } from '../datadir/member-state.ts';
import { hasPlaceholderMember, isOwnerRemoved } from '../datadir/membership.ts';
import {
  isNewer,
  type Obstacle,
  obstaclesAsIs,
  obstaclesInDatabase,
  V2_CHECK_SKIP,
} from '../datadir/upgrade.ts';
import type { WalScan } from '../datadir/wal-scan.ts';
import { REPLAY_RULES } from '../store/apply/replay-rules.ts';
import { type SchemaState, schemaVersionOf } from '../store/schema/state.ts';
import {
  compareVersions,
  isSupportedVersion,
  knownVersion,
  parseVersion,
  type Version,
  VERSIONS,
} from '../store/versions.ts';
import { isRestoredByOldEtcdctl } from './agreement/position.ts';
import { faultOfAlarm } from './agreement/remaining.ts';
import { decodeV3Request } from './agreement/writes.ts';
import type { StartCondition, StartReport, VerifyReport } from './report.ts';

type Found = (code: ErrorCode, severity: Severity, message: string, file?: string, hint?: string) => void;

/** The result of a start. `alarms` is undefined if the start leaves those of the database. */
export type StartOutcome = Pick<VerifyReport, 'starts' | 'receivedIndex'> & {
  alarms?: readonly AlarmMember[] | undefined;
};

/** Returns the outcome for each version. Reports a finding if the version that wrote the data cannot start. */
export async function judgeStart(
  scan: WalScan,
  state: SchemaState,
  found: Found,
  checkReceived: (index: number) => Promise<SchemaState | string>,
): Promise<StartOutcome> {
  if (!scan.isWhole) {
    const obstacle = 'the WAL is damaged before its end';
    found('log.start', 'fatal', `no server can start: ${obstacle}`);
    return noStart(obstacle);
  }
  const member = buildMemberState(state, scan.wal, scan);
  const isRemoved = isOwnerRemoved(scan.wal, member);
  if (isRemoved) {
    const owner = formatId(scan.wal.reader.metadata!.nodeId);
    found(
      'schema.membership',
      'note',
      `the WAL belongs to member ${owner}, which was removed from the cluster`,
    );
  }
  const received = new Map<number, SchemaState | string>();
  for (const start of new Set(VERSIONS.map((version) => startIndex(version, member)))) {
    const isReceived = typeof start === 'number' && start > (state.consistentIndex ?? 0);
    if (isReceived) received.set(start, await checkReceived(start));
  }
  const writer = newestWriterVersion(member);
  const starts = VERSIONS.map((version): StartReport => {
    const start = startIndex(version, member);
    if (typeof start === 'string') return { version, obstacle: start };
    const judged = judgeState(version, start, member, version === writer);
    const obstacle =
      obstacleInReceived(version, received.get(start)) ??
      misnamedSegment(start, scan) ??
      foreignSnapshot(start, member, scan) ??
      judged.obstacle ??
      (version === writer
        ? undefined
        : fatalAlarm(version, Math.max(start, state.consistentIndex ?? 0), scan));
    if (obstacle !== undefined) return { version, obstacle };
    return {
      version,
      from: start === 0 ? 'the beginning of the WAL' : `the snapshot at ${start}`,
      ...(judged.needs && { needs: judged.needs }),
    };
  }).filter(({ version, obstacle }) => obstacle !== undefined || !dependsOnPeers(version, state));
  const own = starts.find(({ version }) => version === writer) ?? starts.at(-1)!;
  const [receivedIndex, installed] =
    [...received].find(([at]) => at === startIndex(own.version, member)) ?? [];
  const outcome = {
    starts,
    receivedIndex,
    ...(typeof installed === 'object' && { alarms: installed.alarms }),
  };
  if (own.obstacle === undefined && (hasPlaceholderMember(state) || isUnlisted(member, scan)))
    return noStart('etcdutl backup has removed the members, so it needs --force-new-cluster');
  if (own.obstacle === undefined)
    return isRemoved ? noStart('the member was removed from the cluster') : outcome;
  const able = starts.filter(({ obstacle }) => obstacle === undefined).map(({ version }) => version);
  const ownStart = startIndex(own.version, member);
  // A newer member has written what this one cannot apply. The files are sound.
  const isOutrun =
    !isSupportedVersion(own.version) &&
    typeof ownStart === 'number' &&
    own.obstacle === obstacleTo34(ownStart, member);
  if (able.length === 0) found('log.start', 'fatal', `no server can start: ${own.obstacle}`);
  else
    found(
      'log.start',
      isOutrun || isRestoredByOldEtcdctl({ schema: state, wal: scan.wal }) ? 'note' : 'lossy',
      `etcd ${own.version} cannot start: ${own.obstacle} (${able.join(', ')} could)`,
    );
  return outcome;
}

/** Returns whether the files cannot prove a start. etcd 3.4 panics as soon as a member with 3.6 or later publishes itself. */
function dependsOnPeers(version: Version, { members, storageVersion }: SchemaState): boolean {
  return !isSupportedVersion(version) && members.length > 1 && storageVersion !== undefined;
}

/** Returns the outcome for an obstacle that stops every version. */
export function noStart(obstacle: string): StartOutcome {
  return { starts: VERSIONS.map((version) => ({ version, obstacle })) };
}

function obstacleInReceived(
  version: Version,
  received: SchemaState | string | undefined,
): string | undefined {
  if (typeof received !== 'object') return received;
  const obstacles = isSupportedVersion(version) ? obstaclesInDatabase(parseVersion(version)!, received) : [];
  const message = obstacles.find(({ severity }) => severity === 'fatal')?.message;
  return message && `in the database from the leader, ${message}`;
}

/** Returns the reason why etcd would skip the entries after `start`. It chooses the first segment by its name. */
function misnamedSegment(start: number, { wal }: WalScan): string | undefined {
  const [next] = wal.entries({ after: start, upTo: start + 1 });
  const chosen = wal.segments.findLastIndex(({ index }) => index <= start);
  if (!next || wal.segments.findIndex(({ path }) => path === next.at.file) >= chosen) return undefined;
  return `it would begin with ${basename(wal.segments[chosen]!.path)}, but entry ${next.index} is in an earlier segment`;
}

/** Returns the first committed alarm after an index on which a version panics. The agreement covers the data's own version. */
function fatalAlarm(version: Version, after: number, { wal }: WalScan): string | undefined {
  const rules = REPLAY_RULES[version];
  if (!rules.panicsOnUnknownAlarm && !rules.panicsOnEmptyRequests) return undefined;
  for (const entry of wal.entries({ after, upTo: wal.commit })) {
    try {
      const request = decodeV3Request(entry);
      const fault = request && faultOfAlarm(request, rules);
      if (fault !== undefined) return `it cannot apply entry ${entry.index}: ${fault}`;
    } catch (error) {
      ignoreDamage(error);
    }
  }
  return undefined;
}

/** Returns whether a database with applied entries lists no member, and nothing else lists the writer of the WAL. */
function isUnlisted({ schema, log, snaps }: MemberState, { wal }: WalScan): boolean {
  const id = wal.reader.metadata?.nodeId;
  if (id === undefined || schema.members.length > 0 || !schema.consistentIndex) return false;
  const isAdded = log.events.some((event) => event.kind === 'change' && event.change.nodeId === id);
  const isComplete = snaps.length > 0 || wal.firstIndex <= 1;
  return (
    isComplete && !isAdded && snaps.every(({ store }) => store?.members.every((listed) => listed.id !== id))
  );
}

/** Returns an obstacle if the raft snapshot at `start` lists neither this member nor one that the database knows. */
function foreignSnapshot(start: number, member: MemberState, { wal }: WalScan): string | undefined {
  const { members, removedMembers } = member.schema;
  const known = [wal.reader.metadata?.nodeId, ...members.map(({ id }) => id), ...removedMembers];
  const snap = snapAt(start, member);
  const listed = snap?.store?.members ?? [];
  const isForeign = listed.length > 0 && !listed.some(({ id }) => known.includes(id));
  return isForeign && members.length > 0 ? `${snap!.name} lists the members of another cluster` : undefined;
}

/**
 * Returns the newest etcd version recorded in the data. The cluster version is considered as well as the storage
 * version, because a server updates the cluster version first.
 */
export function newestWriterVersion({
  schema,
  log,
}: Pick<MemberState, 'schema' | 'log'>): Version | undefined {
  const inLog = log.events.findLast((event) => event.kind === 'version')?.version;
  const marks = [schemaVersionOf(schema), schema.clusterVersion, inLog];
  const versions = marks.map((mark) => (mark === undefined ? undefined : knownVersion(mark)));
  return versions
    .filter((version) => version !== undefined)
    .sort(compareVersions)
    .at(-1);
}

/** Returns the reason why no server of a version can start from the snapshot at `start`, or else what it needs. */
function judgeState(
  version: Version,
  start: number,
  member: MemberState,
  isWriter: boolean,
): { obstacle?: string | undefined; needs?: StartCondition } {
  if (!isSupportedVersion(version)) return { obstacle: obstacleTo34(start, member) };
  const listFatal = (skipsV2Check: boolean): Obstacle[] =>
    obstaclesAsIs(parseVersion(version)!, member, { skipsV2Check }).filter(
      ({ severity }) => severity === 'fatal',
    );
  const [first] = listFatal(false);
  if (!first) return {};
  // A server that has written beside v2 data has run without the check.
  const lasting = listFatal(isWriter).find(({ liftedIn }) => liftedIn === undefined);
  if (lasting) return { obstacle: lasting.message };
  if (first.liftedIn) return { needs: { release: first.liftedIn, obstacle: first.message } };
  const { flag, value, since } = V2_CHECK_SKIP;
  return { needs: { release: since, setting: `--${flag}=${value}`, obstacle: first.message } };
}

/**
 * Returns the reason why etcd 3.4 cannot start, if there is one. That version reads the cluster version only from v2
 * requests, and cannot apply request types that were added later.
 */
function obstacleTo34(start: number, { schema, log, snaps }: MemberState): string | undefined {
  const target = parseVersion('3.4')!;
  const snap = snaps.find(({ index }) => index === start);
  const stored = snap?.store?.clusterVersion;
  if (stored !== undefined && isNewer(stored, target))
    return `the cluster version is ${stored} in ${snap!.name}`;
  for (const event of log.events) {
    if (event.index <= start || event.kind === 'change') continue;
    const isV2 = log.v2Indexes.includes(event.index);
    if (isV2 && event.kind === 'version' && isNewer(event.version, target)) {
      return `the cluster version is ${event.version} in entry ${event.index} of the WAL`;
    }
    if (!isV2 && event.index > (schema.consistentIndex ?? 0))
      return `entry ${event.index} of the WAL is a request that this version does not support`;
  }
  return undefined;
}
