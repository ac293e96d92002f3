/** The changes that `edit` can make. The same input and the same changes give the same backup. */
import { createHash } from 'node:crypto';
import { fromLatin1, latin1, prefixEnd, showBytes } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { ToolError } from '../../errors.ts';
import { encodeBase64, hashSync } from '../../format/bcrypt.ts';
import { formatId } from '../../format/ids.ts';
import { alarmName, alarmMember } from '../../format/proto/rpcpb.ts';
import type { Applier } from '../../store/apply/applier.ts';
import { isRejection } from '../../store/apply/rejected.ts';
import type { Backend } from '../../store/backend/backend.ts';
import { assertHeldRevision } from '../../store/mvcc/held-revision.ts';
import type { KeyChange } from '../../store/mvcc/key-change.ts';

/** The changes to make. They are made in this order, so that a compaction includes the deletions. */
export interface EditChanges {
  /** Leases to revoke with their keys. `expired` means those whose TTL has passed since the last write to the file. */
  revokeLeases?: ReadonlyArray<bigint | 'expired'>;
  deleteKeys?: readonly Uint8Array[];
  deletePrefixes?: readonly Uint8Array[];
  compact?: number | 'latest' | undefined;
  /** Clears all alarms. */
  disarm?: boolean;
  disableAuth?: boolean;
  password?: { user: string; password: string } | undefined;
  /** Selects the rows of the result, in place of any other change. `part.ts` does that. */
  keepPrefix?: string | undefined;
}

export interface EditedState {
  applier: Applier;
  rows: Backend;
  /** Seconds since the last write to the input. Undefined if that time is unknown. */
  ageSeconds: number | undefined;
}

interface Deletion extends EditedState {
  change: KeyChange;
}

/** etcd's default for `--bcrypt-cost`, as bcrypt writes it. */
const BCRYPT_PREFIX = '$2a$10$';
const SALT_SIZE = 16;
const PASSWORD_SIZE_MAX = 72;

/** Makes the changes and returns one line for each. Throws `edit.rejected` if one is not possible. */
export function makeChanges(changes: EditChanges, state: EditedState): string[] {
  const { compact, password } = changes;
  return [
    ...makeDeletions(changes, state),
    ...(compact === undefined ? [] : [compactTo(compact, state)]),
    ...(changes.disarm ? disarm(state) : []),
    ...(changes.disableAuth ? [disableAuth(state)] : []),
    ...(password ? [setPassword(password, state)] : []),
  ];
}

/** Deletes all keys in one revision, so that no point of the history has only a part of the edit. */
function makeDeletions(
  { revokeLeases = [], deleteKeys = [], deletePrefixes = [] }: EditChanges,
  state: EditedState,
): string[] {
  const distinctKeys = Array.from(new Set(deleteKeys.map((key) => latin1(key))), fromLatin1);
  let lines: string[] = [];
  state.applier.keys.change((change) => {
    const deletion = { ...state, change };
    lines = [
      ...revokeLeases.flatMap((id) => (id === 'expired' ? revokeExpired(deletion) : revoke(id, deletion))),
      ...distinctKeys.map((key) => deleteKey(key, deletion)),
      ...deletePrefixes.map((prefix) => deletePrefix(prefix, deletion)),
    ];
  });
  return lines;
}

function attempt(doing: string, run: () => void, hint: string): void {
  try {
    run();
  } catch (error) {
    if (!isRejection(error)) throw error;
    throw new ToolError('edit.rejected', `cannot ${doing}: ${error.message.replace(/^etcdserver: /, '')}`, {
      hint,
    });
  }
}

function revoke(id: bigint, { applier: { leases }, change }: Deletion): string {
  const name = `lease ${BigInt.asUintN(64, id).toString(16).padStart(16, '0')}`;
  const keyCount = leases.get(id)?.keyCount ?? 0;
  attempt(`revoke ${name}`, () => leases.revoke(id, change), 'list the leases with etcdkit lease ls');
  return `revoked ${name}${keyCount > 0 ? ` and deleted ${plural(keyCount, 'key')} at revision ${change.revision}` : ''}`;
}

function revokeExpired(state: Deletion): string[] {
  const { applier, ageSeconds } = state;
  if (ageSeconds === undefined)
    throw new ToolError(
      'edit.rejected',
      'cannot find the expired leases: the time of the last write is unknown',
      {
        hint: 'pass the ids of the leases; etcdkit lease ls lists them',
      },
    );
  const { leases } = applier;
  const expired = leases
    .list()
    .filter((id) => (leases.get(id)!.remainingTtl || leases.get(id)!.ttl) <= ageSeconds);
  return expired.length > 0
    ? expired.map((id) => revoke(id, state))
    : ['no lease has expired since the last write'];
}

function deleteKey(key: Uint8Array, { applier: { keys }, change }: Deletion): string {
  const name = showBytes(key);
  if (change.delete({ key, end: undefined }) > 0)
    return `deleted the key ${name} at revision ${change.revision}`;
  const count = keys.count({ key, end: prefixEnd(key) });
  if (count === 0) return `the key ${name} does not exist`;
  throw new ToolError(
    'edit.rejected',
    `cannot delete ${name}: it is not a key, but the prefix of ${plural(count, 'key')}`,
    { hint: 'to delete all of them, use --delete-prefix' },
  );
}

function deletePrefix(prefix: Uint8Array, { change }: Deletion): string {
  const count = change.delete({ key: prefix, end: prefixEnd(prefix) });
  if (count === 0) return `no key begins with ${showBytes(prefix)}`;
  return `deleted ${plural(count, 'key')} with the prefix ${showBytes(prefix)} at revision ${change.revision}`;
}

function compactTo(wanted: number | 'latest', { applier: { keys } }: EditedState): string {
  const revision = wanted === 'latest' ? keys.revision : wanted;
  if (revision <= keys.compactRevision)
    return `the history is already compacted at revision ${keys.compactRevision}`;
  assertHeldRevision(revision, {
    current: keys.revision,
    compactRevision: keys.compactRevision,
    flag: '--compact',
  });
  keys.compact(revision).finish();
  return `compacted the history at revision ${revision}`;
}

function disarm({ applier, rows }: EditedState): string[] {
  const lines = applier.alarms().map((alarm) => {
    rows.delete('alarm', alarmMember.encode(alarm));
    return `disarmed the alarm ${alarmName(alarm.alarm)} of member ${formatId(alarm.memberId)}`;
  });
  return lines.length > 0 ? lines : ['no alarm is active'];
}

function disableAuth({ applier: { users } }: EditedState): string {
  if (!users.isEnabled) return 'authentication is already disabled';
  users.disable();
  return 'disabled authentication';
}

function setPassword(
  { user: name, password }: { user: string; password: string },
  { applier: { users } }: EditedState,
): string {
  const doing = `set the password of user ${JSON.stringify(name)}`;
  const size = Buffer.byteLength(password);
  if (size === 0 || size > PASSWORD_SIZE_MAX)
    throw new ToolError(
      'edit.rejected',
      `cannot ${doing}: it has ${size} bytes, expected 1 to ${PASSWORD_SIZE_MAX}`,
      { hint: 'the command reads the password from the first line of standard input' },
    );
  // The replacement character shows that the bytes were not UTF-8, and that the hash would be of other bytes.
  if (password.includes('\ufffd')) throw new ToolError('edit.rejected', `cannot ${doing}: it is not UTF-8`);
  const user = users.user(name);
  if (user?.options?.noPassword)
    throw new ToolError('edit.rejected', `cannot ${doing}: the user was created without one`, {
      hint: 'use --auth disable, and create the user again after the restore',
    });
  // The old hash holds a random salt. A salt derived from it is unpredictable too, and equal in every run.
  const salt = createHash('sha256')
    .update(user?.password ?? '')
    .update(name)
    .digest();
  const hash = hashSync(password, BCRYPT_PREFIX + encodeBase64(salt, SALT_SIZE));
  const request = { name, password: '', hashedPassword: Buffer.from(hash).toString('base64') };
  attempt(doing, () => users.changePassword(request), 'list the users with etcdkit auth ls');
  return `changed the password of user ${JSON.stringify(name)}`;
}
