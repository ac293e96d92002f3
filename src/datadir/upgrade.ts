/**
 * Finds the obstacles that keep another etcd version from starting on a {@link MemberState}. Performs no I/O.
 *
 * A server exits if the cluster version is newer than its own. It reads that version from three places:
 * - bucket `cluster` (since 3.6);
 * - the v2 store of the .snap file that it starts from (up to 3.5);
 * - the WAL entries after that snapshot, which it replays even if the database has already applied them.
 *
 * Before 3.7.4, 3.7 also cannot read the v2 requests that 3.4 and 3.5 wrote. A snapshot at the last applied entry makes
 * servers skip all such entries. Source: etcd v3.5 server/etcdserver/server.go, v3.6 and v3.7 bootstrap.go,
 * api/membership/cluster.go.
 */
import { isUtf8 } from 'node:buffer';
import { encodeString, hasRawBytes, quote } from '../base/text/go-text.ts';
import type { Severity } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { SchemaState } from '../store/schema/state.ts';
import {
  compareMinor,
  formatFull,
  formatMinor,
  isEarlierPatch,
  type MinorVersion,
  parseVersion,
  TRAITS,
  traitsOf,
  VERSIONS,
} from '../store/versions.ts';
import { type ClusterEvent, type ClusterLog, formatRequest } from './cluster-log.ts';
import { type MemberState, snapAt, startIndex } from './member-state.ts';
import {
  currentCluster,
  describeDifferences,
  findMarkedMembers,
  listLearners,
  membershipDifferences,
} from './membership.ts';
import type { Snap } from './snap-reader.ts';

export type ObstacleKind =
  | 'start'
  | 'cluster-version'
  | 'downgrade'
  /** A request that only newer versions support. */
  | 'newer-entry'
  | 'v2-request'
  /** A user or role name in the database that is not UTF-8. */
  | 'non-utf8-name'
  /** A WAL entry with a string that is not UTF-8. */
  | 'non-utf8-entry'
  /** Data of the v2 API, which would become inaccessible. */
  | 'v2-content'
  | 'membership'
  /** A current member that is also marked as removed. */
  | 'marked-removed'
  | 'learners'
  | 'storage-version';

export interface Obstacle {
  kind: ObstacleKind;
  /**
   * `fatal`: the server exits or never serves. `lossy`: it starts, but some data is lost or wrong. `note`: a setting
   * accepts the loss.
   */
  severity: Severity;
  message: string;
  /** Index of the WAL entry concerned, if any. */
  index?: number;
  /** First patch release of the target that starts anyway, such as `3.7.4`. */
  liftedIn?: string;
}

const UTF8_SINCE = parseVersion(VERSIONS.find((version) => TRAITS[version].requiresUtf8)!)!;
/** The first etcd version that supports the version test request, which only etcd's own tests write. */
const VERSION_TEST_SINCE = parseVersion('3.6')!;

/** The first release that skips the v2 requests which etcd writes itself. Source: etcd v3.7.4 server/internal/legacyv2. */
const SKIPS_V2_REQUESTS_SINCE = '3.7.4';
/** The setting with which etcd 3.6 starts on v2 data. Source: `AssertNoV2StoreContent` in etcd v3.6.13. */
export const V2_CHECK_SKIP = {
  flag: 'v2-deprecation',
  value: 'write-only-skip-check',
  since: '3.6.13',
} as const;

/** The release and the settings of the server that is to start. */
export interface UpgradeLimits {
  /** The full release, such as `3.7.1`. Without it, an obstacle of any patch release counts. */
  release?: string | undefined;
  /** Whether the server has the setting {@link V2_CHECK_SKIP}. */
  skipsV2Check?: boolean | undefined;
  /** Value of `--max-learners`. Defaults to the cluster's number of learners, and at least 1. */
  learnersMax?: number | undefined;
}

/**
 * Returns everything that keeps etcd `target` from starting, or gives it a wrong membership. Assumes that the storage
 * version has been migrated.
 */
export function obstaclesTo(
  target: MinorVersion,
  member: MemberState,
  limits: UpgradeLimits = {},
): Obstacle[] {
  const start = startIndex(traitsOf(target).supportedAs, member);
  if (typeof start === 'string') return [{ kind: 'start', severity: 'fatal', message: start }];
  const obstacles = traitsOf(target).usesV2Store
    ? obstaclesToV2Store(target, start, member)
    : obstaclesToBuckets(target, start, member, limits);
  return [...obstacles, newerEntry(target, start, member), markedMembers(target, start, member)]
    .filter((obstacle) => obstacle !== undefined)
    .filter(({ liftedIn }) => !isLifted(liftedIn, limits.release));
}

/** Returns whether `release` is known to have a change that came with the patch release `liftedIn`. */
function isLifted(liftedIn: string | undefined, release: string | undefined): boolean {
  return liftedIn !== undefined && release !== undefined && !isEarlierPatch(release, liftedIn);
}

/** etcd 3.5 ignores a mark in the database, but 3.6 copies it to the .snap file. */
function markedMembers(target: MinorVersion, start: number, member: MemberState): Obstacle | undefined {
  const store = traitsOf(target).usesV2Store ? snapAt(start, member)?.store : member.schema;
  const ids = store ? findMarkedMembers(member, store) : [];
  if (ids.length === 0) return undefined;
  const message = `current members are marked as removed (${ids.map(formatId).join(', ')}): they exit when they call etcd ${formatMinor(target)} with this mark, which can end the quorum`;
  return { kind: 'marked-removed', severity: 'lossy', message };
}

/** Returns the obstacles that etcd `target` meets if it starts on the files as they are, without a migration. */
export function obstaclesAsIs(target: MinorVersion, member: MemberState, limits?: UpgradeLimits): Obstacle[] {
  const { schema } = member;
  const obstacles = obstaclesTo(target, member, limits);
  if (!traitsOf(target).hasStorageVersion || obstacles.some(({ kind }) => kind === 'start')) return obstacles;
  const unmigrated = [newerStorage(target, schema), missingIndex(target, schema)];
  return [...unmigrated.filter((obstacle) => obstacle !== undefined), ...obstacles];
}

/**
 * Returns an obstacle if the server would apply the WAL to a database that already has its members. It rejects their
 * additions, which leaves etcd 3.6 without a voter. etcd 3.7 takes the voters from the database, and starts.
 */
function missingIndex(target: MinorVersion, { consistentIndex, members }: SchemaState): Obstacle | undefined {
  if (consistentIndex !== undefined || members.length === 0) return undefined;
  const fault = 'the database lists members but has no consistent index';
  if (traitsOf(target).readsSnapFile)
    return { kind: 'start', severity: 'fatal', message: `${fault}, so etcd exits or applies the WAL twice` };
  return { kind: 'start', severity: 'lossy', message: `${fault}, so etcd applies the WAL twice` };
}

/**
 * Returns only the obstacles in the database itself. This suffices for a backup, because a restore creates a new WAL
 * and a new .snap file.
 */
export function obstaclesInDatabase(target: MinorVersion, schema: SchemaState): Obstacle[] {
  const obstacles = traitsOf(target).usesV2Store
    ? [findVersionRefusal(target, schema, undefined)]
    : [newerStorage(target, schema), newerInBucket(target, schema), nonUtf8Name(schema, target)];
  return obstacles.filter((obstacle) => obstacle !== undefined);
}

function newerStorage(target: MinorVersion, { storageVersion }: SchemaState): Obstacle | undefined {
  if (storageVersion === undefined || !isNewer(storageVersion, target)) return undefined;
  return {
    kind: 'storage-version',
    severity: 'fatal',
    message: `the storage version is ${storageVersion}`,
  };
}

function newerInBucket(target: MinorVersion, { clusterVersion }: SchemaState): Obstacle | undefined {
  if (clusterVersion === undefined || !isNewer(clusterVersion, target)) return undefined;
  return {
    kind: 'cluster-version',
    severity: 'fatal',
    message: `the cluster version is ${clusterVersion} in bucket cluster`,
  };
}

/**
 * Returns the obstacles for etcd 3.5, which reads versions and members from the .snap file and the WAL. The only
 * cluster state that it reads from the database is the downgrade status.
 */
function obstaclesToV2Store(
  target: MinorVersion,
  start: number,
  { schema, log, ...member }: MemberState,
): (Obstacle | undefined)[] {
  const snap = snapAt(start, member);
  if (snap && !snap.store) return [unreadable(snap)];
  const version = snap?.store?.clusterVersion;
  let { downgrade } = schema;
  const atStart = findVersionRefusal(target, { downgrade }, version);
  if (atStart) {
    const source = atStart.kind === 'downgrade' ? 'bucket cluster' : snap!.name;
    return [{ ...atStart, message: `${atStart.message} in ${source}` }];
  }
  for (const event of log.events) {
    if (event.index <= start) continue;
    if (event.kind === 'downgrade') downgrade = event;
    if (event.kind !== 'version') continue;
    const found = findVersionRefusal(target, { downgrade }, event.version);
    if (found) return [{ ...found, index: event.index, message: played(found.message, event.index, target) }];
  }
  return [];
}

/**
 * Returns the obstacle that makes etcd 3.5 exit when it reads the cluster version `cluster`, if any. While a downgrade
 * is enabled, etcd checks only the target version of the downgrade.
 */
function findVersionRefusal(
  target: MinorVersion,
  { downgrade }: Pick<SchemaState, 'downgrade'>,
  cluster: string | undefined,
): Obstacle | undefined {
  const severity = 'fatal';
  if (downgrade?.isEnabled && downgrade.targetVersion !== '') {
    const downgradeTo = parseVersion(downgrade.targetVersion);
    if (downgradeTo && compareMinor(downgradeTo, target) === 0) return undefined;
    return { kind: 'downgrade', severity, message: `a downgrade to ${downgrade.targetVersion} is enabled` };
  }
  if (cluster === undefined || !isNewer(cluster, target)) return undefined;
  return { kind: 'cluster-version', severity, message: `the cluster version is ${cluster}` };
}

function played(message: string, index: number, target: MinorVersion): string {
  return `${message} in entry ${index} of the WAL, which etcd ${formatMinor(target)} replays`;
}

function unreadable(snap: Snap): Obstacle {
  return { kind: 'start', severity: 'fatal', message: `the v2 store in ${snap.name} does not decode` };
}

/**
 * Returns an obstacle, with etcdutl's message, if the WAL has an entry that requires a newer version than `target`.
 * etcd 3.5 exits on such an entry. etcd 3.6 and later would start, but etcdutl still refuses to migrate the data.
 */
function newerEntry(target: MinorVersion, start: number, { schema, log }: MemberState): Obstacle | undefined {
  const current =
    (schema.storageVersion === undefined ? undefined : parseVersion(schema.storageVersion)) ?? target;
  if (compareMinor(target, current) >= 0 && traitsOf(target).hasStorageVersion) return undefined;
  let newest = target;
  let index = 0;
  for (const event of log.events) {
    if (event.kind !== 'version-test' || event.index <= start) continue;
    for (const version of [VERSION_TEST_SINCE, parseVersion(event.version) ?? VERSION_TEST_SINCE]) {
      if (compareMinor(version, newest) <= 0) continue;
      newest = version;
      index = event.index;
    }
  }
  if (index === 0) return undefined;
  const versions = `the target version (${formatFull(target)}) is lower than the version (${formatFull(newest)}) detected from WAL logs`;
  return {
    kind: 'newer-entry',
    severity: traitsOf(target).hasStorageVersion ? 'lossy' : 'fatal',
    index,
    message: `cannot downgrade storage, WAL contains newer entries, as ${versions}`,
  };
}

/**
 * Returns the obstacles for etcd 3.6 and later, which read versions and members from the database. etcd 3.6 also reads
 * the .snap file, but 3.7 does not.
 */
function obstaclesToBuckets(
  target: MinorVersion,
  start: number,
  member: MemberState,
  limits: UpgradeLimits,
): (Obstacle | undefined)[] {
  const { schema, log } = member;
  const readsSnap = traitsOf(target).readsSnapFile;
  const snap = snapAt(start, member);
  if (readsSnap && snap && !snap.store) return [unreadable(snap)];
  return [
    newerInBucket(target, schema),
    newerInLog(target, start, log.events),
    v2Content(snap, readsSnap, limits),
    customRequests(target, start, log),
    readsSnap ? undefined : v2Requests(target, start, log),
    nonUtf8Name(schema, target),
    readsSnap ? undefined : nonUtf8Entry(target, start, log),
    ...membershipObstacles(target, member, { ...limits, snap: readsSnap ? snap : undefined }),
  ];
}

function newerInLog(
  target: MinorVersion,
  start: number,
  events: readonly ClusterEvent[],
): Obstacle | undefined {
  const event = events.find(
    ({ index, ...change }) => index > start && change.kind === 'version' && isNewer(change.version, target),
  );
  if (event?.kind !== 'version') return undefined;
  const message = played(`the cluster version is ${event.version}`, event.index, target);
  return { kind: 'cluster-version', severity: 'fatal', index: event.index, message };
}

/**
 * Returns an obstacle if the .snap file holds data of the v2 API. The obstacle is fatal if the server reads the v2
 * store (`isRead`). etcd 3.7 ignores the v2 store, and 3.6 its hidden keys, but the data becomes inaccessible.
 */
function v2Content(
  snap: Snap | undefined,
  isRead: boolean,
  { release, skipsV2Check }: UpgradeLimits,
): Obstacle | undefined {
  const [visible] = snap?.store?.customPaths ?? [];
  const path = visible ?? snap?.store?.examplePath;
  if (path === undefined) return undefined;
  const kind = 'v2-content';
  const severity = isRead && visible ? 'fatal' : 'lossy';
  const message = `${snap!.name} holds data of the v2 API (${path}), which no etcd since 3.6 serves`;
  if (!skipsV2Check) return { kind, severity, message };
  const { flag, value, since } = V2_CHECK_SKIP;
  const accepted = `${message}; with --${flag}=${value}, etcd ${since} and later start without it`;
  const isTooEarly = isRead && release !== undefined && isEarlierPatch(release, since);
  if (isTooEarly) return { kind, severity, message: accepted, liftedIn: since };
  return { kind, severity: 'note', message: accepted };
}

/**
 * Returns an obstacle for the v2 requests that the server does not convert. etcd 3.7 skips those without a path, such as
 * a health check, because they decode as an empty range. Source: etcd v3.7.5 server/etcdserver/apply/apply.go.
 */
function customRequests(target: MinorVersion, start: number, log: ClusterLog): Obstacle | undefined {
  const skipsPathless = !traitsOf(target).readsSnapFile;
  const replayed = log.customRequests.filter(({ index }) => index > start);
  const requests = skipsPathless ? replayed.filter(({ path }) => path !== '') : replayed;
  if (requests.length === 0) return undefined;
  const { index } = requests.at(-1)!;
  const message = `the WAL holds requests of the v2 API (${formatRequest(requests[0]!)}) up to entry ${index}, which no etcd since 3.6 serves`;
  return { kind: 'v2-content', severity: 'fatal', index, message };
}

function v2Requests(target: MinorVersion, start: number, log: ClusterLog): Obstacle | undefined {
  const index = log.v2Indexes.findLast((at) => at > start);
  if (index === undefined) return undefined;
  const hasCustom = customRequests(target, start, log) !== undefined;
  const releases = hasCustom ? '' : ` before ${SKIPS_V2_REQUESTS_SINCE}`;
  const message = `the WAL holds v2 requests up to entry ${index}; etcd ${formatMinor(target)}${releases} cannot read them, and replays everything after entry ${start}`;
  const obstacle: Obstacle = { kind: 'v2-request', severity: 'fatal', index, message };
  return hasCustom ? obstacle : { ...obstacle, liftedIn: SKIPS_V2_REQUESTS_SINCE };
}

/**
 * Returns an obstacle for etcd 3.7 and later if a user or role name is not valid UTF-8. The server decodes the role
 * names of every user at startup. Other names are stored as bytes, and cause errors only in requests and responses.
 */
export function nonUtf8Name({ users, roles }: SchemaState, target = UTF8_SINCE): Obstacle | undefined {
  if (!traitsOf(target).requiresUtf8) return undefined;
  const kind = 'non-utf8-name';
  const etcd = `etcd ${formatMinor(target)}`;
  for (const user of users) {
    const role = user.roles.find(hasRawBytes);
    if (role === undefined) continue;
    const message = `role ${quote(encodeString(role))} of user ${quote(user.name)} is not UTF-8: ${etcd} panics at startup`;
    return { kind, severity: 'fatal', message };
  }
  const found = [...users, ...roles].find(({ name }) => !isUtf8(name));
  if (!found) return undefined;
  const message = `${'roles' in found ? 'user' : 'role'} name ${quote(found.name)} is not UTF-8: ${etcd} cannot list, change or delete it`;
  return { kind, severity: 'lossy', message };
}

/**
 * Returns an obstacle for the last WAL entry after `start` that has a string which is not valid UTF-8. Entries that are
 * already applied count too, because etcd 3.7 decodes them at startup.
 */
function nonUtf8Entry(target: MinorVersion, start: number, log: ClusterLog): Obstacle | undefined {
  const index = log.nonUtf8Indexes.findLast((at) => at > start);
  if (index === undefined) return undefined;
  const message = `entry ${index} of the WAL holds a string that is not UTF-8: etcd ${formatMinor(target)} panics at startup`;
  return { kind: 'non-utf8-entry', severity: 'fatal', index, message };
}

/**
 * Returns the obstacles caused by the member list in the database. `snap` is the .snap file that a server up to etcd
 * 3.6 starts from.
 */
function membershipObstacles(
  target: MinorVersion,
  member: MemberState,
  { learnersMax, snap }: UpgradeLimits & { snap: Snap | undefined },
): Obstacle[] {
  const obstacles: Obstacle[] = [];
  const etcd = `etcd ${formatMinor(target)}`;
  const isVoting = !traitsOf(target).readsSnapFile;
  // etcd 3.6 first promotes the learners that its .snap file lists as voters, and then counts the remaining learners.
  // It applies promotions from the WAL only after that count.
  const isKnownVoter = (id: bigint): boolean =>
    snap?.store?.members.some((listed) => listed.id === id && !listed.isLearner) ?? false;
  const learners = listLearners(member.schema.members).filter(({ id }) => !isKnownVoter(id));
  const max = learnersMax ?? Math.max(1, listLearners(currentCluster(member).members).length);
  const isTooMany = learners.length > max;
  if (isTooMany) {
    const ids = learners.map(({ id }) => formatId(id)).join(', ');
    const message = `the database lists ${learners.length} learners (${ids}), but ${etcd} allows at most ${max}`;
    obstacles.push({ kind: 'learners', severity: 'fatal', message });
  }
  const differences = membershipDifferences(member).filter(
    ({ is }) => isVoting || isTooMany || is !== 'a voter',
  );
  if (differences.length === 0) return obstacles;
  // Each member publishes its attributes at startup. A server exits on that request if it has no row for the member.
  const { removedMembers } = member.schema;
  const hasUnknownMember = differences.some(({ id, is }) => is === 'missing' && !removedMembers.includes(id));
  const effect = isVoting ? 'reads the voters from the database' : 'reads the members from the database';
  obstacles.push({
    kind: 'membership',
    severity: hasUnknownMember || (isVoting && !hasQuorum(member)) ? 'fatal' : 'lossy',
    message: `${etcd} ${effect}, but the member list there is wrong: ${describeDifferences(differences)}`,
  });
  return obstacles;
}

/** Returns whether a majority of the voters in the database are still members. */
function hasQuorum(member: MemberState): boolean {
  const voters = member.schema.members.filter((row) => !row.isLearner);
  const { members } = currentCluster(member);
  const present = voters.filter(({ id }) => members.some((listed) => listed.id === id));
  return present.length > voters.length / 2;
}

/** Returns whether `text` is newer than a minor version. An invalid version counts as newer. */
export function isNewer(text: string, than: MinorVersion): boolean {
  const version = parseVersion(text);
  return !version || compareMinor(version, than) > 0;
}

/** Returns the cluster version that lets `target` start: the current one, or `target` if that is older. */
export function clusterVersionFor(target: MinorVersion, version: string | undefined): string | undefined {
  return version !== undefined && isNewer(version, target) ? formatFull(target) : version;
}
