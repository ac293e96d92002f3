/** The `role` commands of `ctl`. */
import { prefixEnd } from '../../base/bytes/order.ts';
import { decodeString, encodeString } from '../../base/text/go-text.ts';
import { authChangeResponse } from '../../format/proto/auth-service.ts';
import { type Permission, PERMISSION_TYPE } from '../../format/proto/authpb.ts';
import { API, type RequestOf, type ResponseOf, type UnaryMethod } from '../../rpc/api.ts';
import type { FlagValues } from '../../ui/flags.ts';
import { EVERYTHING, rangeText, TYPE_NAMES } from '../../inspect/permission-text.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import type { Display } from './display.ts';
import { CtlError } from './exit.ts';
import { fieldLines, lines, quoted } from './lines.ts';

const RANGE_FLAGS = {
  prefix: { kind: 'boolean', text: 'Cover all keys that start with the key' },
  'from-key': { kind: 'boolean', text: 'Cover all keys from the key onwards' },
} as const;

const NO_END = Uint8Array.of(0);

/** Changes a user or a role, and prints the confirmation. */
export async function change<M extends UnaryMethod & `${'User' | 'Role'}${string}`>(
  call: CtlCall,
  method: M,
  request: RequestOf<M>,
  confirmation: string,
): Promise<void> {
  const { display } = call;
  const { header } = await call.request(method, request);
  display.response(authChangeResponse, header ? { header } : {}, {
    simple: () => lines(confirmation),
    fields: () => display.header(header),
  });
}

export function showRole(display: Display, name: string, response: ResponseOf<'RoleGet'>): void {
  const { header, perm } = response;
  const rangesWithout = (type: number): string[] =>
    name === 'root' && perm.length === 0
      ? [`\t${EVERYTHING}`]
      : perm
          .filter(({ permType }) => permType !== type)
          .map((permission) => `\t${rangeText(permission, decodeString)}`);
  const formatFields = ({ permType, key, rangeEnd }: Permission): string =>
    fieldLines({
      PermType: ` ${TYPE_NAMES[permType] ?? permType}`,
      Key: quoted(key),
      RangeEnd: quoted(rangeEnd),
    });
  display.response(API.RoleGet.response, response, {
    simple: () =>
      lines(
        `Role ${name}`,
        'KV Read:',
        rangesWithout(PERMISSION_TYPE.write),
        'KV Write:',
        rangesWithout(PERMISSION_TYPE.read),
      ),
    fields: () => display.header(header) + perm.map(formatFields).join(''),
  });
}

/** Returns the keys of a permission. The empty key stands for the lowest key, and its end operand is ignored. */
function readRange(
  [start, end]: readonly string[],
  flags: FlagValues<typeof RANGE_FLAGS>,
): Omit<Permission, 'permType'> {
  const flag = flags.prefix ? 'prefix' : flags['from-key'] ? 'from-key' : undefined;
  if (flag && start && end !== undefined)
    throw new CtlError('badArguments', `unexpected endkey argument with --${flag} flag`);
  if (flags.prefix && flags['from-key'])
    throw new CtlError('badArguments', '--from-key and --prefix flags are mutually exclusive');
  if (!start) return { key: NO_END, rangeEnd: flag ? NO_END : new Uint8Array() };
  const key = encodeString(start);
  return { key, rangeEnd: flags.prefix ? prefixEnd(key) : flag ? NO_END : encodeString(end ?? '') };
}

export const ROLE_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'role add',
    summary: 'Add a role',
    operands: {
      usage: '<role>',
      min: 1,
      max: 1,
      problem: 'role add command requires role name as its argument',
    },
    flags: {},
    examples: [['role add reader', 'add a role without permissions']],
    run(call) {
      const name = call.operands[0]!;
      return change(call, 'RoleAdd', { name }, `Role ${name} created`);
    },
  }),
  defineCommand({
    name: 'role delete',
    summary: 'Delete a role',
    operands: {
      usage: '<role>',
      min: 1,
      max: 1,
      problem: 'role delete command requires role name as its argument',
    },
    flags: {},
    examples: [['role delete reader', 'delete the role reader']],
    run(call) {
      const role = call.operands[0]!;
      return change(call, 'RoleDelete', { role }, `Role ${role} deleted`);
    },
  }),
  defineCommand({
    name: 'role get',
    summary: 'Show the permissions of a role',
    operands: {
      usage: '<role>',
      min: 1,
      max: 1,
      problem: 'role get command requires role name as its argument',
    },
    flags: {},
    examples: [['role get reader', 'print the ranges of a role']],
    async run(call) {
      const role = call.operands[0]!;
      showRole(call.display, role, await call.request('RoleGet', { role }));
    },
  }),
  defineCommand({
    name: 'role list',
    summary: 'List the roles',
    operands: { usage: '', min: 0, max: 0, problem: 'role list command requires no arguments' },
    flags: {},
    examples: [['role list', 'print each role name']],
    async run(call) {
      const response = await call.request('RoleList', {});
      call.display.response(API.RoleList.response, response, {
        simple: () => lines(response.roles),
        fields: () =>
          `${call.display.header(response.header)}${['"Roles" :', ...response.roles.map(quoted)].join(' ')}\n`,
      });
    },
  }),
  defineCommand({
    name: 'role grant-permission',
    summary: 'Let a role read or write a key or a range',
    operands: {
      usage: '<role> <read|write|readwrite> <key> [end]',
      min: 3,
      max: Infinity,
      problem: 'role grant command requires role name, permission type, and key [endkey] as its argument',
    },
    flags: RANGE_FLAGS,
    examples: [['role grant-permission reader read /app/ --prefix', 'allow reads under /app/']],
    run(call) {
      const [name = '', type = '', ...keys] = call.operands;
      const permType = TYPE_NAMES.indexOf(type.toUpperCase());
      if (permType < 0) throw new CtlError('badArguments', `invalid permission type: ${type}`);
      return change(
        call,
        'RoleGrantPermission',
        { name, perm: { permType, ...readRange(keys, call.flags) } },
        `Role ${name} updated`,
      );
    },
  }),
  defineCommand({
    name: 'role revoke-permission',
    summary: 'Take the permission for a key or a range from a role',
    operands: {
      usage: '<role> <key> [end]',
      min: 2,
      max: Infinity,
      problem: 'role revoke-permission command requires role name and key [endkey] as its argument',
    },
    flags: RANGE_FLAGS,
    examples: [['role revoke-permission reader /app/ --prefix', 'withdraw the access to /app/']],
    run(call) {
      const [role = '', ...keys] = call.operands;
      const range = readRange(keys, call.flags);
      const end = decodeString(range.rangeEnd);
      const what =
        end === '' ? `key ${keys[0]}` : `range [${keys[0]}, ${end === '\0' ? '<open ended>' : `${end})`}`;
      return change(
        call,
        'RoleRevokePermission',
        { role, ...range },
        `Permission of ${what} is revoked from role ${role}`,
      );
    },
  }),
];
