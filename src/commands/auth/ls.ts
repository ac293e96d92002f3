/** `auth ls`: lists the users and roles that a database holds. */
import { encodeString } from '../../base/text/go-text.ts';
import type { Context } from '../../context.ts';
import type { Filled, Warned } from '../../ui/options.ts';
import { shownText } from '../../base/text/shown-text.ts';
import { readSchema } from '../../inspect/schema.ts';
import { TYPE_NAMES } from '../../inspect/permission-text.ts';
import type { SchemaOptions } from '../../ui/state-options.ts';

/** The options of `authLs`. */
export interface AuthLsOptions extends SchemaOptions {
  /** Includes the password hashes. */
  showSecrets?: boolean | undefined;
}

/** The users and roles. A name that is not printable is escaped as in Go. */
export interface AuthLsResult extends Warned {
  /** Whether authentication is enabled, or null if damage hides that. */
  enabled: boolean | null;
  /** Counter of the changes to users and roles, or null if damage hides it. */
  authRevision: number | null;
  /** The users, by name. */
  users: AuthUser[];
  /** The roles, by name. */
  roles: AuthRole[];
}

interface AuthUser {
  /** Name of the user. */
  name: string;
  /** Names of the granted roles. */
  roleNames: string[];
  /** Whether the user can log in only with a certificate. */
  noPassword: boolean;
  /** Hash of the password, with the option `showSecrets`. */
  password: string | null;
}

interface AuthRole {
  /** Name of the role. */
  name: string;
  /** The stored permissions. The role `root` can access all keys regardless of them. */
  permissions: AuthPermission[];
}

export interface AuthPermission {
  /** `READ`, `WRITE`, `READWRITE`, or the number of an unknown type. */
  type: string;
  /** First key of the range, in base64. */
  key: string;
  /** First key after the range, in base64. Null for a single key. */
  rangeEnd: string | null;
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

export async function authLs(
  path: string,
  options: Filled<AuthLsOptions, 'onFinding'>,
  context: Context,
): Promise<AuthLsResult> {
  const { state, isDamaged } = await readSchema(path, options, context);
  const isKnown = !isDamaged || state.authRevision !== undefined;
  return {
    enabled: isKnown ? state.isAuthEnabled : null,
    authRevision: isKnown ? (state.authRevision ?? 0) : null,
    users: state.users.map((user) => ({
      name: shownText(user.name),
      roleNames: user.roles.map((role) => shownText(encodeString(role))),
      noPassword: user.options?.noPassword ?? false,
      password: options.showSecrets ? shownText(user.password) : null,
    })),
    roles: state.roles.map(({ name, keyPermission }) => ({
      name: shownText(name),
      permissions: keyPermission.map(({ permType, key, rangeEnd }) => ({
        type: TYPE_NAMES[permType] ?? String(permType),
        key: base64(key),
        rangeEnd: rangeEnd.length > 0 ? base64(rangeEnd) : null,
      })),
    })),
    warnings: [],
  };
}
