/** The schema layer of verify: required buckets, fields of `meta`, membership, alarms, users, versions. */
import { compareBytes, latin1 } from '../base/bytes/order.ts';
import { decodeString } from '../base/text/go-text.ts';
import {
  type ErrorCode,
  type Finding,
  type FindingSink,
  ignoreDamage,
  type Severity,
  type Where,
} from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { role, user } from '../format/proto/authpb.ts';
import { decodeObject } from '../format/proto/member-json.ts';
import { ALARM_TYPE, type AlarmMember, alarmName } from '../format/proto/rpcpb.ts';
import { findPeerUrlProblem } from '../format/urls.ts';
import { findUnsupportedVersion, newerVersionFinding } from '../datadir/data-version.ts';
import { nonUtf8Name } from '../datadir/upgrade.ts';
import { checkBucketsExist } from '../store/database.ts';
import { SCHEDULED_KEY } from '../store/mvcc/marks.ts';
import { lastRecordRevision } from '../store/mvcc/newest-revision.ts';
import {
  type BucketName,
  BUCKETS,
  CLUSTER_VERSION,
  DOWNGRADE,
  META_FIELDS,
} from '../store/schema/buckets.ts';
import { findPartPrefix, ORIGIN_KEY } from '../store/schema/origin.ts';
import { placeOf } from '../store/schema/rows.ts';
import {
  decodeSchema,
  isSemanticVersion,
  type SchemaState,
  schemaTraitsOf,
  schemaVersionOf,
} from '../store/schema/state.ts';
import { NEWEST_VERSION, parseVersion, traitsOf } from '../store/versions.ts';
import { hinted, step } from '../base/text/step.ts';
import { sh } from '../base/text/shell.ts';
import { isCanonical } from './canonical.ts';
import type { DatabaseWalk } from './database.ts';

const AUTH_FIELDS = ['authEnabled', 'authRevision'];
const CLUSTER_FIELDS: string[] = [CLUSTER_VERSION, DOWNGRADE];

/** Reports a schema finding. `at` is either the name of a bucket and key, or a full location. */
type Report = (
  code: ErrorCode,
  severity: Severity,
  message: string,
  at?: BucketName | Where,
  hint?: string,
) => void;

/** Checks the rows that the walk collected, and returns the decoded state. */
export function checkSchema(walk: DatabaseWalk, sink: FindingSink): SchemaState {
  const file = walk.bolt.source.name;
  const malformed: Finding[] = [];
  const state = decodeSchema(walk.rows, { file, report: (finding) => malformed.push(finding) });
  const unsupported = newerVersionFinding(state, undefined, file);
  if (unsupported) {
    sink(unsupported);
    return state;
  }
  for (const finding of malformed) sink(finding);
  const report: Report = (code, severity, message, at, hint) => {
    const where = { file, ...(typeof at === 'string' ? { bucket: at } : at) };
    sink({ code, severity, where, message, ...(hint ? { hint } : {}) });
  };

  // Without the root page every bucket is missing. The pages layer has already reported the cause.
  if (walk.bolt.isRootLost) return state;
  const older = findUnsupportedVersion(state, undefined);
  if (older !== undefined && !walk.incomplete.has('schema')) sink(olderVersionFinding(older, file));
  checkBuckets(walk, report);
  // A row that was not read must not be reported as one that does not exist.
  const isRead = (...buckets: BucketName[]): boolean => buckets.every((name) => !walk.lostBuckets.has(name));
  if (isRead('meta')) checkMeta(walk, state, report);
  // A part has no members, and lacks the records of other prefixes.
  const isPart = findPartPrefix(state) !== undefined;
  if (isRead('members') && !isPart) checkMembership(state, report);
  if (isRead('members')) checkVoters(state, report);
  if (isRead('meta', 'cluster')) checkVersions(state, report);
  checkCluster(state, report);
  if (isRead('authUsers', 'authRoles')) checkAuth(walk, state, report);
  checkMessages(walk, report);
  checkMarks(walk, report, { isPart });
  if (isRead('lease')) checkKeyLeases(walk, report);
  return state;
}

/** Returns the finding for data that is older than all known versions. It is a note, because it can be restored. */
export function olderVersionFinding(version: string, file: string): Finding {
  return {
    code: 'schema.unsupported',
    severity: 'note',
    where: { file },
    message: `written by etcd ${version}, which is older than etcdkit supports`,
    hint: `check it with the tools of etcd ${version}`,
  };
}

function checkBuckets(walk: DatabaseWalk, report: Report): void {
  checkBucketsExist(walk.bolt, ({ code, severity, message, where }) =>
    report(code, severity, message, where),
  );
  for (const { label, pageId } of walk.bolt.buckets()) {
    if ((BUCKETS as readonly string[]).includes(label)) continue;
    const where = { page: pageId, bucket: label };
    report('schema.bucket', 'lossy', `bucket ${JSON.stringify(label)} is not an etcd bucket`, where);
  }
  const known: Array<[string, readonly string[]]> = [
    ['meta', [...META_FIELDS, ORIGIN_KEY]],
    ['auth', AUTH_FIELDS],
    ['cluster', CLUSTER_FIELDS],
  ];
  for (const [bucket, fields] of known) {
    for (const row of walk.rows.get(bucket) ?? []) {
      const name = Buffer.from(row.key).toString('latin1');
      if (fields.includes(name)) continue;
      const message = `bucket ${bucket} holds ${JSON.stringify(name)}, which no known version writes`;
      report('schema.meta', 'lossy', message, { ...placeOf(row), bucket });
    }
  }
}

function checkMeta(walk: DatabaseWalk, state: SchemaState, report: Report): void {
  const version = schemaVersionOf(state);
  const has = (key: string): boolean =>
    (walk.rows.get('meta') ?? []).some((row) => Buffer.from(row.key).toString('latin1') === key);
  if (!has('consistent_index')) {
    // A new database can lack the index: its first commit only creates the buckets, and etcd 3.4 and earlier store the
    // index only when keys or users change.
    const isEmpty = lastRecordRevision(new BoltFile(walk.bolt.source, { report() {} })) === 0;
    const isNew = isEmpty && (state.authRevision ?? 1) === 1;
    const message = isNew ? 'no entry was applied yet' : 'a server would apply its whole WAL again';
    report('schema.meta', isNew ? 'note' : 'lossy', `consistent_index is missing: ${message}`, 'meta');
  }
  if (state.storageVersion !== undefined) {
    if (!version)
      report(
        'schema.version',
        'lossy',
        `storage version ${state.storageVersion} is not known to this build`,
        'meta',
      );
    // A server that is killed before it applies its first entry has written the version, but no term.
    if (!has('term') && has('consistent_index'))
      report('schema.meta', 'lossy', 'term is missing although the storage version is written', 'meta');
  } else if (!schemaTraitsOf(state).storesTerm) {
    if (findUnsupportedVersion(state, undefined) === undefined)
      report('schema.version', 'note', 'probably written by etcd 3.4: no term is stored', 'meta');
  }
  if (state.term !== undefined && state.term < 1)
    report('schema.meta', 'lossy', `term is ${state.term}`, 'meta');
}

const hex = (id: bigint): string => id.toString(16);

function checkMembership(state: SchemaState, report: Report): void {
  const { members, removedMembers, confState } = state;
  const ids = members.map((member) => member.id);
  if (ids.length === 0)
    report(
      'schema.membership',
      'note',
      'no members are stored: before 3.5, etcd keeps them in the WAL and the .snap files',
      'members',
    );
  for (const id of removedMembers) {
    if (!ids.includes(id)) continue;
    report(
      'schema.membership',
      'note',
      `member ${hex(id)} is listed and also marked as removed (a zombie member)`,
      'members_removed',
    );
  }
  const seen = new Map<string, bigint>();
  for (const member of members) {
    const problem = members.length > 1 && findPeerUrlProblem(member);
    if (problem) report('schema.membership', 'lossy', problem, 'members');
    for (const url of member.peerUrls) {
      const other = seen.get(url);
      if (other !== undefined)
        report(
          'schema.membership',
          'note',
          `members ${hex(other)} and ${hex(member.id)} share the peer URL ${url}`,
          'members',
        );
      seen.set(url, member.id);
    }
  }
  if (!confState || ids.length === 0) return;
  const voters = [...confState.voters, ...confState.learners];
  const isEqual = voters.length === ids.length && voters.every((id) => ids.includes(id));
  // etcdutl's restore gives all members new ids, and leaves the old confState.
  const isRestored = voters.length > 0 && !voters.some((id) => ids.includes(id));
  if (isEqual || isRestored) return;
  const message = `confState lists ${voters.map(hex).join(', ') || 'no members'}, but the members are ${ids.map(hex).join(', ')}`;
  report('schema.conf-state', 'note', message, { bucket: 'meta', field: 'key confState' });
}

/** Checks that at least one member is a voter. */
function checkVoters({ members, storageVersion }: SchemaState, report: Report): void {
  if (members.length === 0 || members.some(({ isLearner }) => !isLearner)) return;
  // Before 3.6 this is only a note. etcd 3.5.1 to 3.5.19 do not store the promotion of a learner, and etcd 3.5 does not
  // read the member rows.
  const severity = storageVersion === undefined ? 'note' : 'lossy';
  const message = `every member (${members.map(({ id }) => hex(id)).join(', ')}) is marked as a learner: etcd 3.6 and later find no voter in the database`;
  report('schema.membership', severity, message, 'members');
}

/** Reports storage and cluster versions that are well-formed, but that etcd would never store. */
function checkVersions({ storageVersion, clusterVersion }: SchemaState, report: Report): void {
  const storage = parseVersion(storageVersion ?? '');
  if (storage && !traitsOf(storage).hasStorageVersion) {
    const message = `storage version ${storageVersion} is impossible: the field exists only since 3.6`;
    report('schema.version', 'lossy', message, 'meta');
  }
  if (clusterVersion === undefined) return;
  const minorMax = parseVersion(NEWEST_VERSION)!.minor;
  const minor = /^3\.(\d+)\.0$/.exec(clusterVersion)?.[1];
  if (minor !== undefined && Number(minor) <= minorMax) return;
  const message = `cluster version ${clusterVersion} is impossible: expected 3.N.0, at most 3.${minorMax}.0`;
  report('schema.cluster-version', 'lossy', message, 'cluster');
}

function checkCluster(state: SchemaState, report: Report): void {
  if (state.clusterVersion === undefined && schemaTraitsOf(state).keepsBucketsCurrent) {
    report('schema.cluster-version', 'note', 'no cluster version is stored yet', 'cluster');
  }
  if (state.downgrade?.isEnabled && !isSemanticVersion(state.downgrade.targetVersion)) {
    const message = `a downgrade is enabled with the invalid target ${JSON.stringify(state.downgrade.targetVersion)}: etcd panics at startup`;
    report('schema.downgrade', 'fatal', message, 'cluster');
  } else if (state.downgrade?.isEnabled) {
    report(
      'schema.downgrade',
      'note',
      `a downgrade to ${state.downgrade.targetVersion} is enabled`,
      'cluster',
    );
  }
}

/** Returns the note on an active alarm. */
export function alarmNote({ memberId, alarm }: AlarmMember): Finding {
  return {
    code: alarm === ALARM_TYPE.corrupt ? 'schema.corrupt' : 'schema.alarm',
    severity: 'note',
    where: { bucket: 'alarm' },
    message: `alarm ${alarmName(alarm)} of member ${hex(memberId)} is active, and survives a restore`,
    ...hinted(
      step('on the host of a running member, this prints the commands that clear it', sh`etcdkit doctor`),
    ),
  };
}

function checkAuth(walk: DatabaseWalk, state: SchemaState, report: Report): void {
  const roles = new Set(state.roles.map((role) => decodeString(role.name)));
  const users = state.users.map((user) => decodeString(user.name));
  const obstacle = nonUtf8Name(state);
  if (obstacle) report('upgrade.non-utf8-name', 'note', obstacle.message);
  if (state.isAuthEnabled && !users.includes('root')) {
    report('schema.auth', 'note', 'authentication is enabled, but there is no user root', 'authUsers');
  }
  for (const [index, user] of state.users.entries()) {
    for (const role of user.roles) {
      if (role === 'root' || roles.has(role)) continue;
      const row = walk.rows.get('authUsers')?.find(({ key }) => compareBytes(key, user.name) === 0);
      const where = { ...(row ? placeOf(row) : {}), bucket: 'authUsers' };
      report('schema.auth', 'lossy', `user ${users[index]} has role ${role}, which does not exist`, where);
    }
  }
}

/** Returns a test for the field names of a JSON row. Go ignores an unknown field, and takes the intended one as absent. */
const hasOnlyFields =
  (...names: string[]) =>
  (value: Uint8Array): boolean => {
    try {
      return Object.keys(decodeObject(value, {})).every((name) => names.includes(name));
    } catch (error) {
      return ignoreDamage(error) ?? true;
    }
  };

/** The rows that can decode although etcd would never write them. Without `key`, a test applies to the whole bucket. */
const ROW_FORMS: Array<{
  bucket: BucketName;
  key?: string;
  code: ErrorCode;
  holds: (value: Uint8Array) => boolean;
}> = [
  { bucket: 'authUsers', code: 'schema.auth', holds: (value) => isCanonical(user, value) },
  { bucket: 'authRoles', code: 'schema.auth', holds: (value) => isCanonical(role, value) },
  {
    bucket: 'members',
    code: 'schema.membership',
    holds: hasOnlyFields('id', 'peerURLs', 'isLearner', 'name', 'clientURLs'),
  },
  {
    bucket: 'meta',
    key: 'confState',
    code: 'schema.conf-state',
    holds: hasOnlyFields('voters', 'learners', 'voters_outgoing', 'learners_next', 'auto_leave'),
  },
  {
    bucket: 'cluster',
    key: DOWNGRADE,
    code: 'schema.downgrade',
    holds: hasOnlyFields('target-version', 'enabled'),
  },
];

/** Reports the rows that etcd would never write. Rows that do not decode are reported by `decodeSchema`. */
function checkMessages(walk: DatabaseWalk, report: Report): void {
  for (const { bucket, key, code, holds } of ROW_FORMS) {
    for (const row of walk.rows.get(bucket) ?? []) {
      if ((key !== undefined && key !== latin1(row.key)) || holds(row.value)) continue;
      const name = JSON.stringify(latin1(row.key));
      const where = { ...placeOf(row), bucket, field: `key ${name}` };
      report(code, 'lossy', `bucket ${bucket}, key ${name}: the row is not one that etcd writes`, where);
    }
  }
}

function checkMarks(walk: DatabaseWalk, report: Report, { isPart }: { isPart: boolean }): void {
  const { scheduled, finished } = walk.marks;
  if (finished !== undefined && (scheduled === undefined || scheduled < finished)) {
    report(
      'mvcc.compaction',
      'lossy',
      `compaction is finished at ${finished}, but scheduled at ${scheduled ?? 'none'}`,
      'meta',
    );
  }
  const { history } = walk;
  const isPending =
    scheduled !== undefined && scheduled !== Number.MAX_SAFE_INTEGER && scheduled > (finished ?? -1);
  if (isPending && history && !history.isIncomplete && !history.isCompactRevisionHeld) {
    const row = walk.rows
      .get('meta')
      ?.find(({ key }) => Buffer.from(key).toString('latin1') === SCHEDULED_KEY);
    const where = { ...(row ? placeOf(row) : {}), bucket: 'meta', field: `key ${SCHEDULED_KEY}` };
    // The missing record is not always damage. Up to etcd 3.5.15, a compaction deletes a tombstone at the compaction
    // revision, and the server may be killed before it marks the compaction as finished.
    if (history.isCompactionDue)
      report(
        'mvcc.compaction',
        'lossy',
        `a compaction is scheduled at ${scheduled}, but no record has that revision`,
        where,
      );
    else
      report(
        'mvcc.compaction',
        'note',
        `a compaction is scheduled at ${scheduled} and almost finished: no record of that revision is left`,
        where,
      );
  }
  if (isPart || !history || history.isIncomplete) return;
  if (history.revision < (finished ?? 0) && history.recordCount > 0) {
    const cause = 'an older etcd compacted at a deletion, or records are lost';
    const message = `the newest record is at revision ${history.revision}, below the compaction at ${finished}: ${cause}`;
    report('mvcc.compaction', 'note', message, 'key');
  }
}

function checkKeyLeases(walk: DatabaseWalk, report: Report): void {
  let count = 0;
  let first = '';
  const where: Where = { bucket: 'key' };
  walk.history?.forEachLostLease(walk.leases, (key, lease, revision) => {
    if (count++ > 0) return;
    where.key = latin1(key);
    first = `${JSON.stringify(Buffer.from(key).toString('utf8'))} (revision ${revision}, lease ${hex(lease)})`;
  });
  if (count > 0)
    report(
      'mvcc.lease',
      'note',
      `${count} key(s) name a lease that does not exist, the first is ${first}`,
      where,
    );
}
