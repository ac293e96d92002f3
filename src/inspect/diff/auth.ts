/** Compares the users, the roles and the switch of authentication of two states. No password hash leaves this file. */
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import { encodeString } from '../../base/text/go-text.ts';
import type { Role, User } from '../../format/proto/authpb.ts';
import type { State } from '../../state/state.ts';
import { schemaRows } from '../../store/backend/stored-rows.ts';
import { decodeSchema, type SchemaState } from '../../store/schema/state.ts';
import { shownText } from '../../base/text/shown-text.ts';
import { rangeText, TYPE_NAMES } from '../permission-text.ts';

/** A user or a role that differs, or the switch of authentication. */
export interface DiffAuthChange {
  /** The thing that differs. */
  subject: 'authentication' | 'user' | 'role';
  /** Name of the user or the role, escaped as in Go if it is not printable. Null for authentication. */
  name: string | null;
  /** Whether only the second state has it, only the first, or both. Authentication is enabled or disabled. */
  change: 'added' | 'removed' | 'changed' | 'enabled' | 'disabled';
  /** The roles of a user, or the permissions of a role, that only the second state has. */
  granted: string[];
  /** The roles or the permissions that only the first state has. */
  revoked: string[];
  /** Whether the password of a user was set again. */
  hasNewPassword: boolean;
}

/** A user with its roles, or a role with its permissions. */
interface Grantee {
  name: Uint8Array;
  grants: string[];
  password?: Uint8Array;
}

/** Returns the switch, then the users, then the roles, each by name. */
export function compareAuth(before: State, after: State): DiffAuthChange[] {
  const [old, now] = [readAuth(before), readAuth(after)];
  const switched: DiffAuthChange = {
    subject: 'authentication',
    name: null,
    change: now.isAuthEnabled ? 'enabled' : 'disabled',
    granted: [],
    revoked: [],
    hasNewPassword: false,
  };
  return [
    ...(old.isAuthEnabled === now.isAuthEnabled ? [] : [switched]),
    ...compareGrantees('user', { before: old.users.map(fromUser), after: now.users.map(fromUser) }),
    ...compareGrantees('role', { before: old.roles.map(fromRole), after: now.roles.map(fromRole) }),
  ];
}

function readAuth({ rows, databaseName, report }: State): SchemaState {
  return decodeSchema(schemaRows(rows, ['auth', 'authUsers', 'authRoles']), { file: databaseName, report });
}

function fromUser({ name, roles, password }: User): Grantee {
  return { name, password, grants: roles.map((role) => shownText(encodeString(role))) };
}

function fromRole({ name, keyPermission }: Role): Grantee {
  const grants = keyPermission.map(
    (permission) => `${TYPE_NAMES[permission.permType] ?? permission.permType} ${rangeText(permission)}`,
  );
  return { name, grants };
}

function compareGrantees(
  subject: 'user' | 'role',
  { before, after }: Record<'before' | 'after', Grantee[]>,
): DiffAuthChange[] {
  const [olds, nows] = [indexByName(before), indexByName(after)];
  const names = [...new Set([...olds.keys(), ...nows.keys()])].sort();
  return names.flatMap((key): DiffAuthChange[] => {
    const [old, now] = [olds.get(key), nows.get(key)];
    const granted = listOwnGrants(now, old);
    const revoked = listOwnGrants(old, now);
    const hasNewPassword =
      old?.password !== undefined &&
      now?.password !== undefined &&
      compareBytes(old.password, now.password) !== 0;
    const change = old && now ? 'changed' : old ? 'removed' : 'added';
    if (change === 'changed' && !hasNewPassword && granted.length + revoked.length === 0) return [];
    return [{ subject, name: shownText((old ?? now)!.name), change, granted, revoked, hasNewPassword }];
  });
}

function indexByName(grantees: readonly Grantee[]): Map<string, Grantee> {
  return new Map(grantees.map((grantee) => [latin1(grantee.name), grantee]));
}

/** Returns the grants that `other` lacks. */
function listOwnGrants(grantee: Grantee | undefined, other: Grantee | undefined): string[] {
  const others = new Set(other?.grants);
  return (grantee?.grants ?? []).filter((grant) => !others.has(grant));
}
