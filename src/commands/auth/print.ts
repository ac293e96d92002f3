/** Prints users and roles as `etcdctl auth status`, `user get` and `role get` do, or as a table. */
import { ROOT } from '../../store/apply/users.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import type { AuthLsResult, AuthPermission } from './ls.ts';
import { EVERYTHING, rangeText } from '../../inspect/permission-text.ts';

export function authText({ enabled, authRevision, users, roles }: AuthLsResult): string {
  const status = `Authentication Status: ${enabled ?? 'unknown'}\nAuthRevision: ${authRevision ?? 'unknown'}\n`;
  const userTexts = users.map((user) => {
    const secret = user.password === null ? '' : `Password: ${user.password}\n`;
    return `\nUser: ${user.name}\nRoles:${user.roleNames.map((role) => ` ${role}`).join('')}\n${secret}`;
  });
  const roleTexts = roles.map(({ name, permissions }) => {
    const linesWithout = (excluded: string): string => {
      const ranges = permissions.filter(({ type }) => type !== excluded).map(permissionText);
      return (name === ROOT ? [EVERYTHING] : ranges).map((range) => `\t${range}\n`).join('');
    };
    return `\nRole ${name}\nKV Read:\n${linesWithout('WRITE')}KV Write:\n${linesWithout('READ')}`;
  });
  return [status, ...userTexts, ...roleTexts].join('');
}

function permissionText({ key, rangeEnd }: AuthPermission): string {
  return rangeText({ key: Buffer.from(key, 'base64'), rangeEnd: Buffer.from(rangeEnd ?? '', 'base64') });
}

/** Returns the JSON with etcd's names, and without empty fields. */
export function goDocument({ users, roles, ...status }: AuthLsResult): object {
  return {
    ...status,
    users: users.map((user) => ({
      name: user.name,
      roles: user.roleNames,
      noPassword: user.noPassword || undefined,
      password: user.password ?? undefined,
    })),
    roles: roles.map(({ name, permissions }) => ({
      name,
      keyPermission: permissions.map(({ type, key, rangeEnd }) => ({
        permType: type,
        key,
        range_end: rangeEnd ?? undefined,
      })),
    })),
  };
}

/** Returns one table row per grant. */
export function authRows({ enabled, authRevision, users, roles }: AuthLsResult): ReportEntry[] {
  const row = (kind: string, name: string, what: string): ReportEntry => [
    { field: 'Kind', column: 'kind', value: kind },
    { field: 'Name', column: 'name', value: name },
    { field: 'What', column: 'what', value: what },
  ];
  return [
    row('auth', 'enabled', String(enabled ?? 'unknown')),
    row('auth', 'revision', String(authRevision ?? 'unknown')),
    ...users.flatMap((user) => [
      row('user', user.name, `roles ${user.roleNames.join(' ')}`),
      ...(user.password === null ? [] : [row('user', user.name, `password ${user.password}`)]),
    ]),
    ...roles.flatMap(({ name, permissions }) =>
      name === ROOT
        ? [row('role', name, `READWRITE ${EVERYTHING}`)]
        : permissions.map((permission) =>
            row('role', name, `${permission.type} ${permissionText(permission)}`),
          ),
    ),
  ];
}
