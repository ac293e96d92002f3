/**
 * Compares the leases, alarms, users and roles with the entries that changed them last, in any part of a WAL.
 *
 * Each such request is idempotent: whether it succeeds or finds its work done, the same fact holds afterwards. The
 * database must show that fact, unless a later entry changes it, or the request may have been refused.
 *
 * Memory grows with the users, roles and live leases, and not with the WAL.
 */
import { isUtf8 } from 'node:buffer';
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import { formatId } from '../../format/ids.ts';
import type { Permission } from '../../format/proto/authpb.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import {
  ALARM_ACTION,
  ALARM_TYPE,
  type AlarmMember,
  alarmName,
  type InternalRaftRequest,
} from '../../format/proto/rpcpb.ts';
import { leaseKey, TTL_MAX } from '../../store/apply/leases.ts';
import { isBase64, isPermissible, ROOT, Users } from '../../store/apply/users.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import type { BucketName } from '../../store/schema/buckets.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { mayHaveSeenOldUser } from './restrictions.ts';
import type { Subject } from './subject.ts';
import { damageBetween, decodeV3Request } from './writes.ts';

/** The outcome of a request that is not refused. */
interface Effect {
  /** Name of the changed item in messages. It also identifies the item. */
  item: string;
  /** Whether the database shows the outcome, or explains why the request failed. */
  isShown: boolean;
  /** Whether the request adds a user or a role, and so changes nothing if that exists. */
  isAddition?: boolean;
  /** The items that decide whether the request fails. */
  needs?: string[];
  /** The users that may make the request while authentication is enabled. Defaults to `admin`. */
  permits?: 'anyone' | 'admin' | 'current admin' | 'no one';
}

/** The entries between two requests that enable or disable authentication. */
interface Period {
  isAuthOff: boolean;
}

/** An effect that the database lacks. */
interface Suspect extends Effect {
  index: number;
  header: InternalRaftRequest['header'];
  period: Period;
}

const ALARMS = 'the alarms';
const VERSION = 'the cluster version';
const AUTHENTICATION = 'authentication';
const userItem = (name: string): string => `user ${JSON.stringify(name)}`;
const roleItem = (name: string): string => `role ${JSON.stringify(name)}`;
const grantItem = (user: string, role: string): string => `${roleItem(role)} of ${userItem(user)}`;
const leaseItem = (id: bigint): string => `lease ${formatId(BigInt.asUintN(64, id))}`;
const alarmItem = ({ alarm, memberId }: AlarmMember): string =>
  `alarm ${alarmName(alarm)} of member ${formatId(memberId)}`;
const adminItems = (name: string): string[] => [userItem(name), grantItem(name, ROOT), roleItem(ROOT)];

/** The last changes of the leases, alarms, users and roles in a WAL. */
interface AccessLog {
  /** The effects that the database lacks, by item. */
  suspects: Map<string, Suspect>;
  /** Index of the last entry that can have changed each item. */
  changedAt: Map<string, number>;
  /** The items of the database that a complete WAL lacks. */
  withoutEntry: Set<string>;
  wasAuthOff: (at: Pick<Suspect, 'index' | 'period'>) => boolean;
}

/** Reports each lease, user and role that contradicts its last entry. Throws `CorruptError` if a row does not decode. */
export async function compareAccess(subject: Subject): Promise<void> {
  const { file, rows, schema, sink, onAbsentWrite } = subject;
  const users = new Users(new Overlay(rows));
  const { suspects, changedAt, withoutEntry, wasAuthOff } = await readAccessLog(subject, users);
  const report = (message: string): void =>
    sink({ code: 'agreement.state', severity: 'lossy', where: { file }, message });
  for (const item of withoutEntry) report(`no entry of the complete WAL creates ${item}`);
  for (const suspect of suspects.values()) {
    const { item, index, header, needs = [], permits = 'admin' } = suspect;
    const isUnchanged = (name: string): boolean => (changedAt.get(name) ?? 0) <= index;
    const { username = '', authRevision: seenRevision = 0 } = header ?? {};
    const isAdmin =
      username === ROOT ||
      (users.rightsOf(username)?.isRoot === true &&
        adminItems(username).every(isUnchanged) &&
        !mayHaveSeenOldUser(subject, suspect));
    // The keys of a lease decide whether another user may revoke it.
    if (permits === 'current admin' && username !== '')
      onAbsentWrite?.({ index, key: '', needsRefusal: true });
    const isPermitted = {
      anyone: true,
      admin: isAdmin,
      'current admin': isAdmin && seenRevision >= (schema.authRevision ?? 0),
      'no one': false,
    }[permits];
    if (needs.every(isUnchanged) && (wasAuthOff(suspect) || isPermitted))
      report(`the state of ${item} contradicts entry ${index} of the WAL`);
  }
}

async function readAccessLog(subject: Subject, users: Users): Promise<AccessLog> {
  const { rows, schema, wal, pacer } = subject;
  const { consistentIndex = 0, isAuthEnabled, alarms } = schema;
  const suspects = new Map<string, Suspect>();
  /** The first addition of each user and role since its last deletion, and the index of the last one. */
  const additions = new Map<string, Pick<Suspect, 'index' | 'header' | 'period'> & { repeatedAt: number }>();
  const { events, lastAccessEntry } = wal.cluster;
  const changedAt = new Map([
    [ALARMS, alarms.length > 0 ? Infinity : 0],
    [VERSION, events.findLast(({ kind }) => kind === 'version')?.index ?? 0],
  ]);
  const isComplete = wal.whyIncomplete === undefined && wal.lastForcedIndex === 0;
  let period: Period = { isAuthOff: isComplete };
  let lastDisable = 0;
  const withoutEntry = new Set(isComplete ? storedItems(subject) : []);
  // etcd 3.4 can have applied entries beyond its consistent index.
  const upTo = schemaTraitsOf(schema).keepsBucketsCurrent ? consistentIndex : wal.lastIndex;
  const range = { after: wal.lastForcedIndex, upTo: Math.min(upTo, lastAccessEntry), skipsKeys: true };
  for (const entry of wal.entries(range)) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const { index } = entry;
    const request = decodeV3Request(entry);
    if (!request) continue;
    const { header, alarm, authEnable, authDisable, leaseGrant, leaseRevoke } = request;
    if (alarm && alarm.action !== ALARM_ACTION.get && alarms.length === 0) changedAt.set(ALARMS, index);
    if (!header?.username && hasSetPassword(request, users)) period.isAuthOff = true;
    for (const effect of [...listEffects(request, users, rows), ...listAlarmEffects(request, alarms)]) {
      withoutEntry.delete(effect.item);
      const isRepeated = effect.isAddition && additions.has(effect.item);
      if (isRepeated) additions.get(effect.item)!.repeatedAt = index;
      else if (!leaseGrant && !leaseRevoke) changedAt.set(effect.item, index);
      if (!effect.isAddition) additions.delete(effect.item);
      else if (!isRepeated) additions.set(effect.item, { index, header, period, repeatedAt: 0 });
      if (effect.isShown || index > consistentIndex) suspects.delete(effect.item);
      else suspects.set(effect.item, { ...effect, index, header, period });
    }
    if (authEnable) period = { isAuthOff: false };
    if (authDisable)
      [period, lastDisable] = [{ isAuthOff: period.isAuthOff || header?.username === ROOT }, index];
  }

  const wasAuthOff = (at: Pick<Suspect, 'index' | 'period'>): boolean =>
    at.period.isAuthOff || (!isAuthEnabled && at.index > lastDisable);
  // A repeated addition has an effect only if the first one was refused.
  for (const [item, first] of additions)
    if (first.repeatedAt > 0 && !wasAuthOff(first) && first.header?.username !== ROOT)
      changedAt.set(item, first.repeatedAt);
  return { suspects, changedAt, withoutEntry, wasAuthOff };
}

/**
 * Returns the items of the database that must have an entry in a complete WAL. Leases count only in etcd 3.4, where the
 * consistent index does not show that they are later than the WAL.
 */
function storedItems({ rows, schema }: Subject): string[] {
  const namesIn = (bucket: BucketName): string[] =>
    Array.from(rows.scan(bucket), ({ key }) => (isUtf8(key) ? Buffer.from(key).toString() : [])).flat();
  const leases = schemaTraitsOf(schema).keepsBucketsCurrent ? [] : rows.scan('lease');
  return [
    ...Array.from(leases, ({ value }) => leaseItem(leaseMessage.decode(value).id)),
    ...schema.alarms.filter(({ alarm }) => alarm !== ALARM_TYPE.none).map(alarmItem),
    ...namesIn('authUsers').map(userItem),
    ...namesIn('authRoles').map(roleItem),
  ];
}

/** Returns whether the database has the salted hash of the request, which proves that it was not refused. */
function hasSetPassword({ authUserAdd, authUserChangePassword }: InternalRaftRequest, users: Users): boolean {
  const { name = '', hashedPassword = '' } = authUserAdd ?? authUserChangePassword ?? {};
  const stored = hashedPassword === '' ? undefined : users.user(name)?.password;
  return stored !== undefined && compareBytes(stored, Buffer.from(hashedPassword, 'base64')) === 0;
}

function listEffects(request: InternalRaftRequest, users: Users, rows: BackendView): Effect[] {
  const { leaseGrant: grant, leaseRevoke: revoke, authEnable, authDisable } = request;
  const hasLease = (id: bigint): boolean => rows.get('lease', leaseKey(id)) !== undefined;
  if (grant && grant.id !== 0n && grant.ttl <= TTL_MAX)
    return [{ item: leaseItem(grant.id), isShown: hasLease(grant.id), needs: [ALARMS], permits: 'anyone' }];
  // A revocation is checked like a write to the keys of the lease, which fails with an old auth revision.
  if (revoke)
    return [
      {
        item: leaseItem(revoke.id),
        isShown: !hasLease(revoke.id),
        needs: [ALARMS],
        permits: 'current admin',
      },
    ];
  if (authDisable) return [{ item: AUTHENTICATION, isShown: !users.isEnabled }];
  if (!authEnable) return [...listUserEffects(request, users), ...listRoleEffects(request, users)];
  const isShown = users.isEnabled || !users.user(ROOT)?.roles.includes(ROOT);
  return [{ item: AUTHENTICATION, isShown, needs: adminItems(ROOT), permits: 'anyone' }];
}

function listAlarmEffects({ alarm }: InternalRaftRequest, active: readonly AlarmMember[]): Effect[] {
  if (!alarm || alarm.action === ALARM_ACTION.get || alarm.alarm === ALARM_TYPE.none) return [];
  const item = alarmItem(alarm);
  const isActive = active.some((raised) => alarmItem(raised) === item);
  return [{ item, isShown: isActive === (alarm.action === ALARM_ACTION.activate), permits: 'anyone' }];
}

function listUserEffects(request: InternalRaftRequest, users: Users): Effect[] {
  const { authUserAdd: add, authUserDelete: remove, authUserChangePassword: change } = request;
  const { authUserGrantRole: grant, authUserRevokeRole: revoke } = request;
  const name = (add ?? remove ?? change ?? revoke)?.name ?? grant?.user;
  if (!name) return [];
  const user = users.user(name);
  const item = userItem(name);
  if (remove) return [{ item, isShown: !user, permits: name === ROOT ? 'no one' : 'admin' }];
  if (grant) {
    const { role } = grant;
    const isShown = !user || user.roles.includes(role) || (role !== ROOT && !users.role(role));
    return [{ item: grantItem(name, role), isShown, needs: [item, roleItem(role)] }];
  }
  if (revoke) {
    const { role } = revoke;
    const permits = name === ROOT && role === ROOT ? 'no one' : 'admin';
    return [{ item: grantItem(name, role), isShown: !user?.roles.includes(role), permits }];
  }
  // The addition of an existing user keeps the password, so only a hash that is almost equal shows damage.
  const isAltered =
    user && damageBetween(Buffer.from((add ?? change)!.hashedPassword, 'base64'), user.password);
  const password: Effect = { item: `the password of ${item}`, isShown: !isAltered, permits: 'anyone' };
  const passwords = isAltered || hasSetPassword(request, users) ? [password] : [];
  // etcd 3.5 and later refuse a hash that does not decode, but 3.4 ignores it.
  if (!isBase64((add ?? change)!.hashedPassword))
    return [{ item: add ? item : password.item, isShown: true }];
  if (add) return [{ item, isShown: user !== undefined, isAddition: true }, ...passwords];
  const canFail = !user || user.options?.noPassword || change!.hashedPassword === '';
  if (passwords.length > 0 || canFail) return [password];
  // During an upgrade, a member of etcd 3.4 ignores the hash in the entry of a later version.
  return [{ item: password.item, isShown: false, needs: [item, VERSION] }];
}

function listRoleEffects(request: InternalRaftRequest, users: Users): Effect[] {
  const { authRoleAdd: add, authRoleDelete: remove } = request;
  const { authRoleGrantPermission: grant, authRoleRevokePermission: revoke } = request;
  const name = (add ?? grant)?.name ?? (remove ?? revoke)?.role;
  if (!name) return [];
  const role = users.role(name);
  const item = roleItem(name);
  if (add) return [{ item, isShown: role !== undefined, isAddition: true }];
  if (remove) return [{ item, isShown: !role, permits: name === ROOT ? 'no one' : 'admin' }];
  const range = revoke ?? grant!.perm;
  if (!range) return [];
  const formatRange = ({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): string =>
    JSON.stringify([key, rangeEnd].map((bytes) => latin1(bytes)));
  const stored = role?.keyPermission.filter((granted) => formatRange(granted) === formatRange(range)) ?? [];
  const permission = `the permission ${formatRange(range)} of ${item}`;
  if (revoke) return [{ item: permission, isShown: stored.length === 0 }];
  const perm = grant!.perm!;
  const isShown = !role || !isPermissible(perm) || stored.some(({ permType }) => permType === perm.permType);
  return [{ item: permission, isShown, needs: [item] }];
}
