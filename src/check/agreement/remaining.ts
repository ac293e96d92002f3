/** Checks that etcd can apply the entries after the consistent index, by applying them in memory. */
import { CorruptError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { decodeMemberChange } from '../../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import {
  ALARM_ACTION,
  ALARM_NAMES,
  type InternalRaftRequest,
  type RequestOp,
  type AlarmMember,
} from '../../format/proto/rpcpb.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import { entriesToApply } from '../../datadir/replay.ts';
import { Applier } from '../../store/apply/applier.ts';
import { PanicError, RestrictedError } from '../../store/apply/rejected.ts';
import { REPLAY_RULES, type ReplayRules } from '../../store/apply/replay-rules.ts';
import { hasUnknownSortTarget, needsDeletedKey } from '../../store/apply/txn.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { isSemanticVersion, schemaTraitsOf } from '../../store/schema/state.ts';
import type { Subject } from './subject.ts';
import { flatten, decodeV3Request, toWriteOp } from './writes.ts';

/** The state to which the entries are applied. */
interface Trial {
  applier: Applier;
  memberIds: MemberIds;
  ownId: bigint | undefined;
  rules: ReplayRules;
  /** Whether writes are applied too, which requires the key index. Otherwise they are only decoded. */
  appliesWrites: boolean;
}

/** Reports the first entry on which etcd would panic. Returns the alarms that are active after the entries before it. */
export async function checkRemaining(
  subject: Subject,
  appliesWrites = false,
): Promise<readonly AlarmMember[]> {
  const { rows, schema, wal, sink, pacer } = subject;
  if (wal.lastIndex <= (schema.consistentIndex ?? 0)) return schema.alarms;
  const backend = new Overlay(rows);
  const keys = appliesWrites ? await MvccStore.open(backend, pacer) : new MvccStore(backend);
  const applier = new Applier(backend, keys, { hasTerm: false, passwordCost: THROWAWAY_PASSWORD_COST });
  const rules = REPLAY_RULES[detectDataVersion(schema, wal)];
  const trial = {
    applier,
    memberIds: knownMemberIds(subject),
    ownId: wal.reader.metadata?.nodeId,
    rules,
    appliesWrites,
  };
  for (const entry of entriesToApply(wal, applier)) {
    const problem = tryApply(entry, trial);
    if (problem === DEPENDS_ON_KEYS) return await checkRemaining(subject, true);
    if (problem !== undefined) {
      const isOfVersion = typeof problem !== 'string';
      const code = isOfVersion ? 'agreement.entry-version' : 'agreement.entry';
      const message = `etcd cannot apply entry ${entry.index}: ${isOfVersion ? problem.ofVersion : problem}`;
      sink({ code, severity: 'fatal', where: entry.at, message });
      break;
    }
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return applier.alarms();
}

/** The reason why etcd panics on an entry. `ofVersion` holds one that other etcd versions may not have. */
type Problem = string | { ofVersion: string };

const DEPENDS_ON_KEYS = Symbol('depends on the keys');

/** Ids of all members, past and present. Undefined if the files may lack some. */
type MemberIds = ReadonlySet<bigint> | undefined;

function knownMemberIds({ schema, wal }: Pick<Subject, 'schema' | 'wal'>): MemberIds {
  const { members, removedMembers, confState } = schema;
  if (!schemaTraitsOf(schema).keepsBucketsCurrent) return undefined;
  const changed = wal.cluster.events.flatMap((event) => (event.kind === 'change' ? event.change.nodeId : []));
  const inRaft = confState ? [...confState.voters, ...confState.learners] : [];
  return new Set([...members.map(({ id }) => id), ...removedMembers, ...inRaft, ...changed]);
}

/** Returns the reason why an etcd version with these rules panics on an alarm, if it does. */
export function faultOfAlarm({ alarm }: InternalRaftRequest, rules: ReplayRules): string | undefined {
  if (alarm?.action !== ALARM_ACTION.activate) return undefined;
  if (rules.panicsOnUnknownAlarm && !(alarm.alarm in ALARM_NAMES))
    return `it raises an alarm of the unknown type ${alarm.alarm}`;
  const isEmpty = !alarm.alarm && !alarm.memberId;
  return rules.panicsOnEmptyRequests && isEmpty
    ? 'it raises an alarm without a type and a member'
    : undefined;
}

/**
 * Returns the fault of a request that etcd applies without a check. Source:
 * etcd v3.6 server/etcdserver/apply/apply.go, server/etcdserver/txn/txn.go.
 */
function findFault(request: InternalRaftRequest, { applier, memberIds, rules }: Trial): Problem | undefined {
  const { txn, clusterMemberAttrSet: attributes, clusterVersionSet, downgradeInfoSet } = request;
  const isEmpty = (op: RequestOp): boolean => !op.requestPut && !op.requestRange && !op.requestDeleteRange;
  if (txn && flatten({ requestTxn: txn }).some(isEmpty)) return 'its transaction has an empty operation';
  const ofVersion = faultOfAlarm(request, rules);
  if (ofVersion !== undefined) return { ofVersion };
  const { authRoleGrantPermission: grant } = request;
  if (rules.panicsOnEmptyRequests && grant && !grant.perm && applier.users.role(grant.name))
    return { ofVersion: 'it grants no permission' };
  if (attributes) {
    const member = `member ${formatId(attributes.memberId)}`;
    if (!attributes.memberAttributes) return `the attributes of ${member} have no content`;
    if (memberIds?.has(attributes.memberId) === false) return `it sets attributes of the unknown ${member}`;
  }
  const version = downgradeInfoSet?.enabled ? downgradeInfoSet.ver : clusterVersionSet?.ver;
  const isValid = version === undefined || isSemanticVersion(version);
  return isValid ? undefined : `${JSON.stringify(version)} is not a version`;
}

/**
 * Applies an entry in memory. Returns the reason why etcd could not apply it, or undefined if etcd would apply it or
 * reject it with an ordinary error.
 */
function tryApply(entry: WalEntry, trial: Trial): Problem | typeof DEPENDS_ON_KEYS | undefined {
  const { applier, appliesWrites, rules } = trial;
  try {
    if (entry.type === ENTRY_TYPE.confChange) return tryChange(entry, trial);
    const request = decodeV3Request(entry);
    const write = appliesWrites ? undefined : toWriteOp(request);
    if (write && mayPanic(write)) return DEPENDS_ON_KEYS;
    const applied = write ? undefined : applier.apply(entry, entry.at, rules);
    if (applied?.rejection instanceof PanicError) return applied.rejection.fault;
    if (applied?.rejection instanceof RestrictedError) return undefined;
    return request && findFault(request, trial);
  } catch (error) {
    if (error instanceof CorruptError) return error.message;
    throw error;
  }
}

/** Returns whether etcd panics on some branch of a transaction. */
function mayPanic(write: RequestOp): boolean {
  if (!write.requestTxn) return false;
  const ops = flatten(write);
  if (ops.some(({ requestRange }) => requestRange && hasUnknownSortTarget(requestRange))) return true;
  const deletions = ops.flatMap(({ requestDeleteRange }) => requestDeleteRange ?? []);
  return ops.some(({ requestPut }) => requestPut && needsDeletedKey(requestPut, deletions));
}

/**
 * Applies a membership change in memory, and returns the reason why etcd could not apply it, if there is one. Source:
 * `applyConfChange` in etcd v3.6 server/etcdserver/server.go; raft v3.6 confchange/confchange.go.
 */
function tryChange(entry: WalEntry, { applier, ownId }: Trial): string | undefined {
  const { type, nodeId, context } = confChange.decode(entry.data, entry.at);
  const member = `member ${formatId(nodeId)}`;
  if (!Object.values<number>(CONF_CHANGE_TYPE).includes(type))
    return `${type} is not a type of membership change`;
  const { rejection } = applier.apply(entry, entry.at);
  if (type === CONF_CHANGE_TYPE.removeNode)
    return !rejection && applier.cluster.members().length === 0
      ? `it removes ${member}, the last voter`
      : undefined;
  if (!context?.length) return `the change of ${member} has no member data`;
  const { id } = decodeMemberChange(context);
  // A member does not connect to itself.
  if (rejection) return rejection instanceof PanicError && id !== ownId ? rejection.fault : undefined;
  return id === nodeId ? undefined : `the change of ${member} holds the data of member ${formatId(id)}`;
}
