/** Users and roles in the buckets `auth`, `authUsers` and `authRoles`. Source: etcd v3.6 server/auth/store.go. */
import { compareBytes } from '../../base/bytes/order.ts';
import { decodeString, encodeString } from '../../base/text/go-text.ts';
import { hashSync } from '../../format/bcrypt.ts';
import { KEY_SIZE_MAX } from '../../format/bolt/layout.ts';
import type {
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
} from '../../format/proto/auth-requests.ts';
import {
  PERMISSION_TYPE,
  type Permission,
  type Role,
  role as roleMessage,
  type User,
  user as userMessage,
} from '../../format/proto/authpb.ts';
import type { Backend } from '../backend/backend.ts';
import { encodeIndex, indexOf } from '../schema/rows.ts';
import { intervalOf, KeyIntervals } from './key-intervals.ts';
import { PanicError, rejected } from './rejected.ts';

export const ROOT = 'root';
/** etcd's default for `--bcrypt-cost`. */
const PASSWORD_COST = 10;
/** The lowest cost that bcrypt allows. It is used when the resulting state is only inspected and then discarded. */
export const THROWAWAY_PASSWORD_COST = 4;
/** etcd's error for the password of a user who has none, and for a hash that is not base64. */
export const NO_PASSWORD_USER = 'auth: authentication failed, password was given for no password user';
const NO_PASSWORD = new Uint8Array();
const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;
const ENABLED_KEY = Buffer.from('authEnabled');
const REVISION_KEY = Buffer.from('authRevision');
const FIRST_REVISION = 1;
/** Number of items up to which Go's `sort.Sort` keeps the order of equal ones. */
const STABLE_SORT_MAX = 12;
/** The permission that the root role always has, regardless of the permissions stored for it. */
const EVERYTHING: Permission = {
  permType: PERMISSION_TYPE.readWrite,
  key: new Uint8Array(),
  rangeEnd: Uint8Array.of(0),
};

/** Combined permissions of all roles of a user. */
export interface Rights {
  isRoot: boolean;
  read: KeyIntervals;
  write: KeyIntervals;
}

const byText = (a: string, b: string): number => compareBytes(encodeString(a), encodeString(b));

export class Users {
  /** Whether authentication is enabled. */
  isEnabled: boolean;
  /** Auth revision. Increases with each change of users or roles. */
  revision: number;
  /**
   * Called when the tokens of the user `name` become invalid. If `name` is omitted, the tokens of all users become
   * invalid.
   */
  onLogOut: ((name?: string) => void) | undefined;
  readonly #backend: Backend;
  readonly #passwordCost: number;
  /** Cache of each user's combined permissions, by user name. It is cleared when users or roles change. */
  readonly #rights = new Map<string, Rights>();
  /** The roles in which etcd may have put the permissions of one key into another order. */
  readonly #unorderedRoles = new Set<string>();

  /** Loads the auth state from the backend. Throws `CorruptError` if the stored state is malformed. */
  constructor(backend: Backend, passwordCost = PASSWORD_COST) {
    this.#passwordCost = passwordCost;
    this.#backend = backend;
    this.isEnabled = backend.get('auth', ENABLED_KEY)?.[0] === 1;
    const value = backend.get('auth', REVISION_KEY);
    this.revision = value ? indexOf(value, 'authRevision') : FIRST_REVISION;
  }

  #advance(): void {
    this.#rights.clear();
    this.#backend.put('auth', REVISION_KEY, encodeIndex(++this.revision));
  }

  #setEnabled(isEnabled: boolean): void {
    this.isEnabled = isEnabled;
    this.#backend.put('auth', ENABLED_KEY, Uint8Array.of(Number(isEnabled)));
  }

  user(name: string): User | undefined {
    const value = this.#backend.get('authUsers', encodeString(name));
    return value && userMessage.decode(value);
  }

  role(name: string): Role | undefined {
    const value = this.#backend.get('authRoles', encodeString(name));
    return value && roleMessage.decode(value);
  }

  /** Returns the combined permissions of a user, or undefined if the user does not exist. */
  rightsOf(name: string): Rights | undefined {
    const known = this.#rights.get(name);
    if (known) return known;
    const user = this.user(name);
    if (!user) return undefined;
    const rights = this.#rightsBy(user.roles);
    this.#rights.set(name, rights);
    return rights;
  }

  #rightsBy(roles: readonly string[]): Rights {
    const permissions = roles.flatMap((role) => this.role(role)?.keyPermission ?? []);
    const keysBy = (...types: readonly number[]): KeyIntervals =>
      new KeyIntervals(
        permissions
          .filter(({ permType }) => types.includes(permType))
          .map(({ key, rangeEnd }) => intervalOf(key, rangeEnd)),
      );
    return {
      isRoot: roles.includes(ROOT),
      read: keysBy(PERMISSION_TYPE.read, PERMISSION_TYPE.readWrite),
      write: keysBy(PERMISSION_TYPE.write, PERMISSION_TYPE.readWrite),
    };
  }

  /** Throws a rejection if the user cannot log in. Does not check the password. */
  checkLogin(name: string): void {
    if (!this.isEnabled) throw rejected('etcdserver: authentication is not enabled');
    const user = this.user(name);
    if (!user || user.options?.noPassword)
      throw rejected('etcdserver: authentication failed, invalid user ID or password');
  }

  /** Returns the user names in row order. */
  names(): string[] {
    return this.#rowNames('authUsers');
  }

  /** Returns the role names in row order. */
  roleNames(): string[] {
    return this.#rowNames('authRoles');
  }

  #rowNames(bucket: 'authUsers' | 'authRoles'): string[] {
    return [...this.#backend.scan(bucket)].map(({ key }) => decodeString(key));
  }

  /** Returns the roles of a user. Throws a rejection if the user does not exist. */
  rolesOf(name: string): string[] {
    return this.#known(name).roles;
  }

  /** Returns the permissions of a role. Throws a rejection if the role does not exist. */
  permissionsOf(name: string): Permission[] {
    const { keyPermission } = this.#knownRole(name);
    return name === ROOT ? [EVERYTHING] : keyPermission;
  }

  #known(name: string): User {
    const user = this.user(name);
    if (!user) throw rejected('etcdserver: user name not found');
    return user;
  }

  #knownRole(name: string): Role {
    const role = this.role(name);
    if (!role) throw rejected('etcdserver: role name not found');
    return role;
  }

  #writeUser(user: User): void {
    this.#backend.put('authUsers', user.name, userMessage.encode(user));
    this.#advance();
  }

  #writeRole(role: Role): void {
    this.#backend.put('authRoles', role.name, roleMessage.encode(role));
  }

  enable(): void {
    if (this.isEnabled) return;
    const root = this.user(ROOT);
    if (!root) throw rejected('etcdserver: root user does not exist');
    if (!root.roles.includes(ROOT)) throw rejected('etcdserver: root user does not have root role');
    this.#setEnabled(true);
  }

  disable(): void {
    if (!this.isEnabled) return;
    this.#setEnabled(false);
    this.#advance();
    this.onLogOut?.();
  }

  /** Rejects changes that would lock out root while authentication is enabled. */
  #protectRoot(isRoot: boolean): void {
    if (this.isEnabled && isRoot) throw rejected('etcdserver: invalid auth management');
  }

  addUser(request: AuthUserAddRequest): void {
    const { name } = request;
    if (name === '') throw rejected('etcdserver: user name is empty');
    if (this.user(name)) throw rejected('etcdserver: user name already exists');
    const options = request.options ?? { noPassword: false };
    // Only etcd 3.4 adds a user without a hash, and it hashes an empty password too.
    const isPlain = request.hashedPassword === '';
    const password = options.noPassword ? NO_PASSWORD : this.#hashOf(request, isPlain);
    this.#writeUser({ name: rowKeyOf(name), password, roles: [], options });
  }

  changePassword(request: AuthUserChangePasswordRequest): void {
    const user = this.#known(request.name);
    const isPlain = request.hashedPassword === '' && request.password !== '';
    const password = user.options?.noPassword ? NO_PASSWORD : this.#hashOf(request, isPlain);
    this.#writeUser({ ...user, password });
    this.onLogOut?.(request.name);
  }

  /** etcd 3.4 writes the plain password to the WAL, and each member hashes it with its own salt. */
  #hashOf({ password, hashedPassword }: AuthUserChangePasswordRequest, isPlain: boolean): Uint8Array {
    if (isPlain) return Buffer.from(hashSync(password, this.#passwordCost));
    if (!isBase64(hashedPassword)) throw rejected(NO_PASSWORD_USER);
    return Buffer.from(hashedPassword, 'base64');
  }

  deleteUser(name: string): void {
    this.#protectRoot(name === ROOT);
    this.#known(name);
    this.#backend.delete('authUsers', encodeString(name));
    this.#advance();
    this.onLogOut?.(name);
  }

  grantRole(name: string, role: string): void {
    const user = this.#known(name);
    if (role !== ROOT) this.#knownRole(role);
    if (user.roles.includes(role)) return;
    this.#writeUser({ ...user, roles: [...user.roles, role].sort(byText) });
  }

  revokeRole(name: string, role: string): void {
    this.#protectRoot(name === ROOT && role === ROOT);
    const user = this.#known(name);
    if (!user.roles.includes(role)) throw rejected('etcdserver: role is not granted to the user');
    this.#writeUser({ ...user, roles: user.roles.filter((one) => one !== role) });
  }

  addRole(name: string): void {
    if (name === '') throw rejected('etcdserver: role name is empty');
    if (this.role(name)) throw rejected('etcdserver: role name already exists');
    this.#writeRole({ name: rowKeyOf(name), keyPermission: [] });
    this.#advance();
  }

  deleteRole(name: string): void {
    this.#protectRoot(name === ROOT);
    this.#knownRole(name);
    this.#backend.delete('authRoles', encodeString(name));
    const rows = [...this.#backend.scan('authUsers')];
    for (const { key, value } of rows) {
      const user = userMessage.decode(value);
      if (!user.roles.includes(name)) continue;
      const roles = user.roles.filter((one) => one !== name);
      this.#backend.put('authUsers', key, userMessage.encode({ ...user, roles }));
    }
    this.#advance();
  }

  grantPermission({ name, perm }: AuthRoleGrantPermissionRequest): void {
    if (!perm) throw rejected('etcdserver: permission not given');
    if (!isPermissible(perm)) throw rejected('etcdserver: invalid auth management');
    const role = this.#knownRole(name);
    const first = role.keyPermission.find(({ key }) => compareBytes(key, perm.key) === 0);
    const isSame = first && compareBytes(first.rangeEnd, perm.rangeEnd) === 0;
    const keyPermission = isSame
      ? role.keyPermission.map((one) => (one === first ? perm : one))
      : [...role.keyPermission, perm].sort((a, b) => compareBytes(a.key, b.key));
    if (!isSame && keyPermission.length > STABLE_SORT_MAX) this.#unorderedRoles.add(name);
    this.#writeRole({ ...role, keyPermission });
    this.#advance();
  }

  /** Returns whether it is unknown which permission a grant replaces, because etcd takes the first one of its key. */
  isGrantUncertain({ name, perm }: AuthRoleGrantPermissionRequest): boolean {
    if (!perm || !this.#unorderedRoles.has(name)) return false;
    const ofKey = this.role(name)?.keyPermission.filter(({ key }) => compareBytes(key, perm.key) === 0) ?? [];
    return ofKey.length > 1 && ofKey.some(({ rangeEnd }) => compareBytes(rangeEnd, perm.rangeEnd) === 0);
  }

  revokePermission({ role: name, key, rangeEnd }: AuthRoleRevokePermissionRequest): void {
    const role = this.#knownRole(name);
    const keyPermission = role.keyPermission.filter(
      (one) => compareBytes(one.key, key) !== 0 || compareBytes(one.rangeEnd, rangeEnd) !== 0,
    );
    if (keyPermission.length === role.keyPermission.length)
      throw rejected('etcdserver: permission is not granted to the role');
    this.#writeRole({ ...role, keyPermission });
    this.#advance();
  }
}

function rowKeyOf(name: string): Uint8Array {
  const key = encodeString(name);
  if (key.length <= KEY_SIZE_MAX) return key;
  throw new PanicError(
    'etcdserver: request is too large',
    `it adds a name of more than ${KEY_SIZE_MAX} bytes`,
  );
}

/** Returns whether the permission covers at least one key. */
export function isPermissible({ key, rangeEnd }: Permission): boolean {
  if (key.length === 0) return false;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return rangeEnd.length === 0 || isOpen || compareBytes(key, rangeEnd) < 0;
}

/** Returns whether etcd can decode a hashed password. Node.js decodes any text, but Go skips only line breaks. */
export function isBase64(text: string): boolean {
  return BASE64.test(text.replaceAll(/[\r\n]/g, ''));
}
