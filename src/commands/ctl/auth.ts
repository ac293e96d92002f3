/** The `auth` and `user` commands of `ctl`. */
import { decodeString } from '../../base/text/go-text.ts';
import type { UserLogin } from '../../client/login.ts';
import { API } from '../../rpc/api.ts';
import { writeOut } from '../../ui/output.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import { CtlError } from './exit.ts';
import { lines } from './lines.ts';
import { change, showRole } from './role.ts';
import { MESSAGE_FORMATS } from './formats.ts';

const INTERACTIVE = {
  kind: 'boolean',
  default: 'true',
  text: 'Ask for the password twice; if false, read one word from stdin',
} as const;

type PasswordCall = CtlCall<{ interactive: typeof INTERACTIVE }>;

async function newPassword({ flags, stdin }: PasswordCall, name: string): Promise<string> {
  if (!flags.interactive)
    return /\S+/.exec((await stdin.line()) ?? decodeString(await stdin.rest()))?.[0] ?? '';
  const password = await stdin.password(`Password of ${name}: `);
  if (password === '') throw new CtlError('badArguments', 'empty password');
  if (password !== (await stdin.password(`Type password of ${name} again for confirmation: `)))
    throw new CtlError('badArguments', 'given passwords are different');
  return password;
}

/** Returns the user of `user add`. The operand is `name:password` only if no flag concerns the password. */
async function newUser(call: PasswordCall, operand: string, given: string | undefined): Promise<UserLogin> {
  if (given) return { name: operand, password: given };
  const colon = operand.indexOf(':');
  if (colon === 0) throw new CtlError('badArguments', 'empty user name is not allowed');
  if (colon < 0) return { name: operand, password: await newPassword(call, operand) };
  return { name: operand.slice(0, colon), password: operand.slice(colon + 1) };
}

export const AUTH_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'auth enable',
    summary: 'Require clients to log in; the user root must exist',
    operands: { usage: '', min: 0, max: 0, problem: 'auth enable command does not accept any arguments' },
    flags: {},
    formats: ['simple'],
    examples: [['auth enable', 'turn authentication on']],
    async run(call) {
      const client = await call.client();
      try {
        await client.call('AuthEnable', {});
      } catch (error) {
        if ((error as Error).message !== 'etcdserver: root user does not have root role') throw error;
        await client.call('RoleAdd', { name: 'root' });
        await client.call('UserGrantRole', { user: 'root', role: 'root' });
        await client.call('AuthEnable', {});
      }
      writeOut('Authentication Enabled\n');
    },
  }),
  defineCommand({
    name: 'auth disable',
    summary: 'Allow all requests without a login',
    operands: { usage: '', min: 0, max: 0, problem: 'auth disable command does not accept any arguments' },
    flags: {},
    formats: ['simple'],
    examples: [['auth disable --user root', 'turn authentication off']],
    async run(call) {
      await call.request('AuthDisable', {});
      writeOut('Authentication Disabled\n');
    },
  }),
  defineCommand({
    name: 'auth status',
    summary: 'Show whether authentication is enabled',
    operands: { usage: '', min: 0, max: 0, problem: 'auth status command does not accept any arguments' },
    flags: {},
    formats: MESSAGE_FORMATS,
    examples: [['auth status', 'print the status and its revision']],
    async run(call) {
      const response = await call.request('AuthStatus', {});
      call.display.response(API.AuthStatus.response, response, {
        simple: () =>
          lines(`Authentication Status: ${response.enabled}`, `AuthRevision: ${response.authRevision}`),
      });
    },
  }),
  defineCommand({
    name: 'user add',
    summary: 'Add a user',
    operands: {
      usage: '<name>[:<password>]',
      min: 1,
      max: 1,
      problem: 'user add command requires user name as its argument',
    },
    flags: {
      interactive: INTERACTIVE,
      'new-user-password': { kind: 'text', text: 'Password of the new user' },
      'no-password': { kind: 'boolean', text: 'Let the user log in only with a client certificate' },
    },
    examples: [['user add app', 'add a user, and type its password']],
    async run(call) {
      const { operands, flags } = call;
      const noPassword = flags['no-password'];
      const user = noPassword
        ? { name: operands[0]! }
        : await newUser(call, operands[0]!, flags['new-user-password']);
      await change(call, 'UserAdd', { ...user, options: { noPassword } }, `User ${user.name} created`);
    },
  }),
  defineCommand({
    name: 'user delete',
    summary: 'Delete a user',
    operands: {
      usage: '<name>',
      min: 1,
      max: 1,
      problem: 'user delete command requires user name as its argument',
    },
    flags: {},
    examples: [['user delete app', 'delete the user app']],
    run(call) {
      const name = call.operands[0]!;
      return change(call, 'UserDelete', { name }, `User ${name} deleted`);
    },
  }),
  defineCommand({
    name: 'user get',
    summary: 'Show the roles of a user',
    operands: {
      usage: '<name>',
      min: 1,
      max: 1,
      problem: 'user get command requires user name as its argument',
    },
    flags: { detail: { kind: 'boolean', text: 'Show the permissions of each role' } },
    formats: MESSAGE_FORMATS,
    examples: [['user get app --detail', 'show what a user may access']],
    async run(call) {
      const { operands, flags, display } = call;
      const [name, client] = [operands[0]!, await call.client()];
      const response = await client.call('UserGet', { name });
      if (!flags.detail) {
        const simple = (): Uint8Array => lines(`User: ${name}`, ['Roles:', ...response.roles].join(' '));
        return display.response(API.UserGet.response, response, { simple });
      }
      writeOut(lines(`User: ${name}`));
      for (const role of response.roles) {
        writeOut('\n');
        showRole(display, role, await client.call('RoleGet', { role }));
      }
    },
  }),
  defineCommand({
    name: 'user list',
    summary: 'List the users',
    operands: { usage: '', min: 0, max: 0, problem: 'user list command requires no arguments' },
    flags: {},
    formats: MESSAGE_FORMATS,
    examples: [['user list', 'print each user name']],
    async run(call) {
      const response = await call.request('UserList', {});
      call.display.response(API.UserList.response, response, { simple: () => lines(response.users) });
    },
  }),
  defineCommand({
    name: 'user passwd',
    summary: 'Change the password of a user',
    operands: {
      usage: '<name>',
      min: 1,
      max: 1,
      problem: 'user passwd command requires user name as its argument',
    },
    flags: { interactive: INTERACTIVE },
    examples: [['user passwd app --interactive=false < password.txt', 'read the new password from a file']],
    async run(call) {
      const name = call.operands[0]!;
      await change(
        call,
        'UserChangePassword',
        { name, password: await newPassword(call, name) },
        'Password updated',
      );
    },
  }),
  defineCommand({
    name: 'user grant-role',
    summary: 'Give a role to a user',
    operands: {
      usage: '<name> <role>',
      min: 2,
      max: 2,
      problem: 'user grant command requires user name and role name as its argument',
    },
    flags: {},
    examples: [['user grant-role app reader', 'give the role reader to app']],
    run(call) {
      const [user, role] = call.operands as [string, string];
      return change(call, 'UserGrantRole', { user, role }, `Role ${role} is granted to user ${user}`);
    },
  }),
  defineCommand({
    name: 'user revoke-role',
    summary: 'Take a role from a user',
    operands: {
      usage: '<name> <role>',
      min: 2,
      max: 2,
      problem: 'user revoke-role requires user name and role name as its argument',
    },
    flags: {},
    examples: [['user revoke-role app reader', 'take the role reader from app']],
    run(call) {
      const [name, role] = call.operands as [string, string];
      return change(call, 'UserRevokeRole', { name, role }, `Role ${role} is revoked from user ${name}`);
    },
  }),
];
