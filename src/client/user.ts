/** Reads a login as etcdctl takes it. */
import { UsageError } from '../errors.ts';
import type { UserLogin } from './login.ts';

/** Returns the credentials. As in etcdctl, the password is given separately or as part of `name:password`. */
export function userOf(user: string | undefined, password: string | undefined): UserLogin | undefined {
  if (user === undefined) return undefined;
  if (password !== undefined) return { name: user, password };
  const colon = user.indexOf(':');
  if (colon >= 0) return { name: user.slice(0, colon), password: user.slice(colon + 1) };
  throw new UsageError('usage.arguments', `the password of ${JSON.stringify(user)} is missing`, {
    hint: 'set ETCDCTL_PASSWORD, or give the user as NAME:PASSWORD',
  });
}

/** Throws `usage.arguments` if a name or a password has U+FFFD, with which Node replaces bytes that are not UTF-8. */
export function assertExactLogin(text: string): void {
  if (text.includes('\ufffd'))
    throw new UsageError('usage.arguments', 'a user and a password must be UTF-8, without U+FFFD', {
      hint: 'only etcdkit ctl takes other bytes, from an argument, a variable or a pipe',
    });
}
