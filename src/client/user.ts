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
    hint: 'set ETCDCTL_PASSWORD, or give it with --password',
  });
}
