/**
 * Finds problems that would persist after an upgrade: alarms, a full database, an unfinished downgrade, and the
 * directory of a removed member.
 */
import { type Finding, ToolError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { ALARM_NAMES, type AlarmMember } from '../../format/proto/rpcpb.ts';
import { CONF_CHANGE_TYPE } from '../../format/proto/raftpb.ts';
import type { ClusterEvent } from '../../datadir/cluster-log.ts';
import { assertNotNewer } from '../../datadir/data-version.ts';
import { currentCluster } from '../../datadir/membership.ts';
import type { Downgrade } from '../../store/schema/state.ts';
import { compareMinor, parseVersion, TRAITS, traitsOf, type Version } from '../../store/versions.ts';
import type { UpgradeInput } from '../../inspect/upgrade-input.ts';
import { hinted } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import { DEFAULT_QUOTA } from '../../datadir/start.ts';
import type { CtlStep } from './ctl-step.ts';

interface Goal {
  to: Version;
  /** Backend quota. A negative value disables it. */
  quotaBytes: number;
  ctl: CtlStep;
}

/**
 * Returns a finding for each problem that would persist. The caller sets the `where` field of the findings. Throws
 * `schema.unsupported` for the data of an etcd that is newer than this build.
 */
export function judgeState(
  input: UpgradeInput,
  alarms: readonly AlarmMember[],
  { to, quotaBytes, ctl }: Goal,
): Finding[] {
  const { member, schema } = input;
  const wal = member === undefined || member instanceof ToolError ? undefined : { cluster: member.state.log };
  assertNotNewer(schema, wal, input.input.database);
  return [
    ...judgeOwner(input),
    ...judgeReplayedJoins(input, to),
    ...judgeDowngrade(input, to, ctl),
    ...judgeAlarms(alarms, to, ctl),
    ...judgeSize(input, quotaBytes),
  ];
}

/**
 * Checks whether the data directory belongs to a member that was removed from the cluster. A server started from that
 * directory would read the removal from its WAL and exit.
 */
function judgeOwner({ member }: UpgradeInput): Finding[] {
  if (member === undefined || member instanceof ToolError) return [];
  const { members, removedMembers } = currentCluster(member.state);
  // A new member is not listed until it has applied its own addition.
  if (!removedMembers.includes(member.nodeId) || members.some(({ id }) => id === member.nodeId)) return [];
  return [
    {
      code: 'upgrade.membership',
      severity: 'fatal',
      where: {},
      message: `this is the directory of member ${formatId(member.nodeId)}, which the cluster has removed: a server started on it exits`,
      hint: 'skip this directory; if you need the member, add it again with an empty directory',
    },
  ];
}

/**
 * etcd 3.4 stores a new member without advancing its consistent index. etcd 3.5 applies the entries after that index again,
 * and after each marks the rows that it does not know yet as removed. Source: etcd v3.5.35 CleanupZombieMembersIfNeeded.
 */
function judgeReplayedJoins({ member, schema }: UpgradeInput, to: Version): Finding[] {
  if (member === undefined || member instanceof ToolError) return [];
  if (!TRAITS[to].usesV2Store || !TRAITS[to].storesTerm) return [];
  const known = currentCluster(member.state).members;
  const [, ...later] = member.state.log.events.filter(
    (event) =>
      event.index > (schema.consistentIndex ?? 0) &&
      (event.kind === 'change' || (event.kind === 'attributes' && event.id === member.nodeId)),
  );
  const joined = schema.members.filter(
    ({ id }) =>
      (!schema.consistentIndex || known.every((other) => other.id !== id)) &&
      later.some((event) => addsMember(id, event)),
  );
  if (joined.length === 0) return [];
  return [
    {
      code: 'upgrade.marked-removed',
      severity: 'lossy',
      where: {},
      message: `no key was written since members joined (${joined.map(({ id }) => formatId(id)).join(', ')}): etcd ${to} can mark them as removed, and they exit after the next upgrade`,
      hint: 'write any key while the old version runs, then check again',
    },
  ];
}

const addsMember = (id: bigint, event: ClusterEvent): boolean =>
  event.kind === 'change' &&
  event.change.nodeId === id &&
  (event.change.type === CONF_CHANGE_TYPE.addNode || event.change.type === CONF_CHANGE_TYPE.addLearnerNode);

/**
 * Checks for an unfinished downgrade. etcd 3.6 and later can start in that state, but they do not raise the cluster
 * version until the downgrade is cancelled.
 */
function judgeDowngrade(input: UpgradeInput, to: Version, ctl: CtlStep): Finding[] {
  const downgrade = newestDowngrade(input);
  const target = downgrade?.isEnabled ? parseVersion(downgrade.targetVersion) : undefined;
  const goal = parseVersion(to)!;
  if (!target || !traitsOf(goal).hasStorageVersion || compareMinor(target, goal) >= 0) return [];
  return [
    {
      code: 'upgrade.downgrade',
      severity: 'lossy',
      where: {},
      message: `a downgrade to ${downgrade!.targetVersion} is still enabled: under etcd ${to} the cluster version would not rise above it`,
      ...hinted(ctl('before the upgrade or after it', sh`downgrade cancel`)),
    },
  ];
}

/** Returns the latest downgrade state. The WAL may have a newer one than the database. */
function newestDowngrade({ schema, member }: UpgradeInput): Downgrade | undefined {
  const events = member === undefined || member instanceof ToolError ? [] : member.state.log.events;
  const { consistentIndex = 0 } = schema;
  const later = events.filter((event) => event.kind === 'downgrade');
  return later.findLast(({ index }) => index > consistentIndex) ?? schema.downgrade;
}

function judgeAlarms(alarms: readonly AlarmMember[], to: Version, ctl: CtlStep): Finding[] {
  // An alarm of another type has no effect on requests.
  const effective = alarms.filter(({ alarm }) => alarm in ALARM_NAMES);
  return effective.map(({ memberId, alarm }) => {
    const name = ALARM_NAMES[alarm];
    const refused = name === 'CORRUPT' ? 'every request' : 'every write';
    return {
      code: 'upgrade.alarm',
      severity: 'lossy',
      where: {},
      message: `alarm ${name} of member ${formatId(memberId)} is active: etcd ${to} refuses ${refused} too`,
      ...hinted(ctl('once its cause is gone', sh`alarm disarm`)),
    };
  });
}

function judgeSize({ sizeBytes }: UpgradeInput, quotaBytes: number): Finding[] {
  if (quotaBytes < 0 || sizeBytes < quotaBytes) return [];
  const quota = quotaBytes === DEFAULT_QUOTA ? 'the default quota' : 'the quota';
  return [
    {
      code: 'upgrade.size',
      severity: 'lossy',
      where: {},
      message: `the database has ${sizeBytes} bytes, and ${quota} is ${quotaBytes}: the first write raises the alarm NOSPACE`,
      hint: 'compact and defragment, or raise --quota-backend-bytes; if etcd has a higher one, pass it to this check',
    },
  ];
}
