/** Checks that the server can enforce the users and roles stored in its data. */
import { argument, sh } from '../../base/text/shell.ts';
import { RefusedError } from '../../errors.ts';
import type { Users } from '../../store/apply/users.ts';
import { step } from '../../base/text/step.ts';

/** Throws `server.auth` if authentication is enabled and a user or role is unreadable. */
export function assertEnforceable(users: Users, path: string): void {
  if (!users.isEnabled) return;
  const readable = (what: string, name: string, read: () => unknown): void => {
    try {
      read();
    } catch (cause) {
      throw new RefusedError(
        'server.auth',
        `authentication is enabled in ${path}, but ${what} ` +
          `${JSON.stringify(name)} cannot be read, so it cannot be enforced`,
        { cause, hint: step('to list the damage', sh`etcdkit verify ${argument(path)}`) },
      );
    }
  };
  for (const name of users.roleNames()) readable('role', name, () => users.role(name));
  for (const name of users.names()) readable('user', name, () => users.user(name));
}
