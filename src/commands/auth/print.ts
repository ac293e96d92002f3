/** Prints users and roles as `etcdctl auth status`, `user get` and `role get` do, as JSON, or as a table. */
import { compareBytes, prefixEnd } from '../../base/bytes/order.ts';
import { encodeString } from '../../base/text/go-text.ts';
import { type Permission, PERMISSION_TYPE, type Role, type User } from '../../format/proto/authpb.ts';
import { ROOT } from '../../store/apply/users.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import { shownText } from '../../ui/print/go-text.ts';
import type { ReportEntry, Item, ReportValue } from '../../ui/report-entry.ts';

export interface AccessTextOptions {
  /** Whether to print password hashes. */
  showSecrets: boolean;
  /** Whether bucket `auth` is unreadable. */
  isStatusUnknown: boolean;
}

export const TYPE_NAMES = ['READ', 'WRITE', 'READWRITE'];
const NO_END = Uint8Array.of(0);
/** Key range shown for the root role, which can access all keys regardless of its stored permissions. */
export const EVERYTHING = '[, <open ended>';

const shownRole = (role: string): string => shownText(encodeString(role));

function statusOf(
  state: SchemaState,
  { isStatusUnknown }: AccessTextOptions,
): { enabled?: boolean; revision?: number } {
  return isStatusUnknown ? {} : { enabled: state.isAuthEnabled, revision: state.authRevision ?? 0 };
}

export function accessText(state: SchemaState, options: AccessTextOptions): string {
  const { showSecrets } = options;
  const { enabled = 'unknown', revision = 'unknown' } = statusOf(state, options);
  const status = `Authentication Status: ${enabled}\nAuthRevision: ${revision}\n`;
  const users = state.users.map(({ name, password, roles }) => {
    const secret = showSecrets ? `Password: ${shownText(password)}\n` : '';
    return `\nUser: ${shownText(name)}\nRoles:${roles.map((role) => ` ${shownRole(role)}`).join('')}\n${secret}`;
  });
  const roles = state.roles.map((role) => {
    const { read, write } = PERMISSION_TYPE;
    const lines = (without: number): string =>
      rangesOf(role, without)
        .map((range) => `\t${range}\n`)
        .join('');
    return `\nRole ${shownText(role.name)}\nKV Read:\n${lines(write)}KV Write:\n${lines(read)}`;
  });
  return [status, ...users, ...roles].join('');
}

/** Returns the key ranges of all permissions except those of type `without`. */
function rangesOf({ name, keyPermission }: Role, without: number): string[] {
  if (shownText(name) === ROOT) return [EVERYTHING];
  return keyPermission.filter(({ permType }) => permType !== without).map((each) => rangeText(each));
}

/** Formats a range as etcdctl does: `a`, `[a, c)`, `[a, b) (prefix a)`, `[a, <open ended>`. */
export function rangeText({ key, rangeEnd }: Permission, textOf = shownText): string {
  const from = textOf(key);
  if (rangeEnd.length === 0) return from;
  if (compareBytes(rangeEnd, NO_END) === 0) return `[${from}, <open ended>`;
  const isPrefix = key.length > 0 && compareBytes(prefixEnd(key), rangeEnd) === 0;
  return `[${from}, ${textOf(rangeEnd)})${isPrefix ? ` (prefix ${from})` : ''}`;
}

/** Returns the JSON document. Keys are base64, as in etcd's JSON. */
export function accessDocument(state: SchemaState, options: AccessTextOptions): ReportEntry {
  const { showSecrets } = options;
  const { enabled, revision } = statusOf(state, options);
  const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
  const userOf = ({ name, password, roles, options: userOptions }: User): ReportValue => ({
    name: shownText(name),
    roles: roles.map(shownRole),
    noPassword: userOptions?.noPassword || undefined,
    password: showSecrets ? shownText(password) : undefined,
  });
  const permissionOf = ({ permType, key, rangeEnd }: Permission): ReportValue => ({
    permType: TYPE_NAMES[permType] ?? permType,
    key: base64(key),
    range_end: rangeEnd.length > 0 ? base64(rangeEnd) : undefined,
  });
  const roleOf = ({ name, keyPermission }: Role): ReportValue => ({
    name: shownText(name),
    keyPermission: keyPermission.map(permissionOf),
  });
  return [
    { json: 'enabled', value: enabled ?? null },
    { json: 'authRevision', value: revision ?? null },
    { json: 'users', value: state.users.map(userOf) },
    { json: 'roles', value: state.roles.map(roleOf) },
  ];
}

/** Returns one table row per grant. */
export function accessTable(state: SchemaState, options: AccessTextOptions): ReportEntry[] {
  const { showSecrets } = options;
  const { enabled = 'unknown', revision = 'unknown' } = statusOf(state, options);
  const row = (kind: string, name: string, what: string): Item[] => [
    { field: 'Kind', column: 'kind', value: kind },
    { field: 'Name', column: 'name', value: name },
    { field: 'What', column: 'what', value: what },
  ];
  const users = state.users.flatMap(({ name, password, roles }) => [
    row('user', shownText(name), `roles ${roles.map(shownRole).join(' ')}`),
    ...(showSecrets ? [row('user', shownText(name), `password ${shownText(password)}`)] : []),
  ]);
  const roles = state.roles.flatMap((role) => {
    const name = shownText(role.name);
    if (name === ROOT) return [row('role', name, `READWRITE ${EVERYTHING}`)];
    return role.keyPermission.map((permission) =>
      row('role', name, `${TYPE_NAMES[permission.permType] ?? permission.permType} ${rangeText(permission)}`),
    );
  });
  return [
    row('auth', 'enabled', String(enabled)),
    row('auth', 'revision', String(revision)),
    ...users,
    ...roles,
  ];
}
