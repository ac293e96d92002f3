/**
 * The Auth service: users, roles, permissions and logins. Only bcrypt hashes are written to the WAL, never passwords.
 * etcd v3.6 server/etcdserver/api/v3rpc/auth.go, v3_server.go, server/auth/store.go.
 */
import * as requests from '../../format/proto/auth-requests.ts';
import * as service from '../../format/proto/auth-service.ts';
import type { MessageInit, Message } from '../../format/proto/field.ts';
import type { ResponseHeader } from '../../format/proto/kvpb.ts';
import type { Value } from '../../format/proto/message.ts';
import type { RequestName } from '../../format/proto/request.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { NO_PASSWORD_USER } from '../../store/apply/users.ts';
import type { Version } from '../../store/versions.ts';
import type { AccessStats } from '../auth/access-stats.ts';
import type { Access } from '../auth/access.ts';
import type { Passwords } from '../auth/passwords.ts';
import type { TokenProvider } from '../auth/tokens.ts';
import type { Core } from '../core.ts';
import { emulationOf } from '../emulation.ts';
import { etcdError } from '../rpc-errors.ts';
import type { Call, Methods, UnaryHandler } from '../transport/handler-types.ts';
import { unary } from './method.ts';

export interface AuthServiceOptions {
  access: Access;
  tokens: TokenProvider;
  passwords: Pick<Passwords, 'hash' | 'matches'>;
  /** Cost for hashing new passwords. */
  bcryptCost: number;
  /** Emulated etcd version. */
  emulated: Version;
  stats: AccessStats;
}

const SERVICE = '/etcdserverpb.Auth';
/** Maximum length of a client-supplied user name in log messages. */
const NAME_SHOWN = 64;
/** Maximum number of failed logins logged per second. All failures are counted. */
const TOLD_A_SECOND = 10;

export function authService(core: Core, options: AuthServiceOptions): Methods {
  const { access, passwords, bcryptCost, emulated } = options;
  const login = new Login(core, options);

  /**
   * Builds a handler for a query. The handler reads the state directly, whereas etcd writes a WAL entry for each query.
   */
  const question = <Q, A>(
    name: RequestName,
    [request, response]: [Message<Q>, Message<A>],
    answer: (asked: Q, header: ResponseHeader) => MessageInit<A>,
  ): UnaryHandler =>
    unary(request, response, (asked, call) =>
      access.as(call, (caller) => {
        caller.check(name, { [name]: asked });
        return answer(asked, core.header());
      }),
    );

  /**
   * Builds a handler for a request that changes users or roles. The handler checks permissions before it calls
   * `prepare`, because `prepare` may hash a password, which is slow.
   */
  const change = <Q extends object>(
    name: RequestName,
    request: Message<Q>,
    prepare?: (asked: Q, call: Call) => Promise<object>,
  ): UnaryHandler =>
    unary(request, service.authChangeResponse, async (asked, call) => {
      const caller = await access.callerOf(call);
      caller.check(name, { [name]: asked });
      assertName(asked);
      const prepared = prepare ? await prepare(asked, call) : asked;
      const { revision } = await core.propose({ [name]: prepared, header: caller.signature });
      return { header: core.header(revision) };
    });

  const { users } = core.applier;
  const hashed = async (username: string, password: string, { signal }: Call): Promise<string> =>
    Buffer.from(await passwords.hash(password, bcryptCost, { username, signal })).toString('base64');

  return methodsOf({
    Authenticate: unary(service.authenticateRequest, service.authenticateResponse, (request, call) =>
      login.run(request, call),
    ),
    AuthStatus: unary(requests.authStatusRequest, service.authStatusResponse, (asked, call) =>
      access.as(call, (caller) => {
        if (emulationOf(emulated).isAuthStatusPublic) void caller.info;
        else caller.check('authStatus', { authStatus: asked });
        return { header: core.header(), enabled: users.isEnabled, authRevision: users.revision };
      }),
    ),
    AuthEnable: change('authEnable', requests.authEnableRequest),
    AuthDisable: change('authDisable', requests.authDisableRequest),
    UserAdd: change(
      'authUserAdd',
      requests.authUserAddRequest,
      async ({ name, password, options }, call) => ({
        name,
        options,
        ...(options?.noPassword ? {} : { hashedPassword: await hashed(name, password, call) }),
      }),
    ),
    UserGet: question(
      'authUserGet',
      [requests.authUserGetRequest, service.authUserGetResponse],
      ({ name }, header) => ({ header, roles: users.rolesOf(name) }),
    ),
    UserList: question(
      'authUserList',
      [requests.authUserListRequest, service.authUserListResponse],
      (_asked, header) => ({ header, users: users.names() }),
    ),
    UserDelete: change('authUserDelete', requests.authUserDeleteRequest),
    UserChangePassword: change(
      'authUserChangePassword',
      requests.authUserChangePasswordRequest,
      async ({ name, password }, call) => ({
        name,
        ...(password === '' ? {} : { hashedPassword: await hashed(name, password, call) }),
      }),
    ),
    UserGrantRole: change('authUserGrantRole', requests.authUserGrantRoleRequest),
    UserRevokeRole: change('authUserRevokeRole', requests.authUserRevokeRoleRequest),
    RoleAdd: change('authRoleAdd', requests.authRoleAddRequest),
    RoleGet: question(
      'authRoleGet',
      [requests.authRoleGetRequest, service.authRoleGetResponse],
      ({ role }, header) => ({ header, perm: users.permissionsOf(role) }),
    ),
    RoleList: question(
      'authRoleList',
      [requests.authRoleListRequest, service.authRoleListResponse],
      (_asked, header) => ({ header, roles: users.roleNames() }),
    ),
    RoleDelete: change('authRoleDelete', requests.authRoleDeleteRequest),
    RoleGrantPermission: change('authRoleGrantPermission', requests.authRoleGrantPermissionRequest),
    RoleRevokePermission: change('authRoleRevokePermission', requests.authRoleRevokePermissionRequest),
  });
}

/**
 * Maximum size of a user or role name, which is the database's limit for keys. etcd accepts a longer name and then
 * crashes.
 */
const NAME_SIZE_MAX = 32_768;

function assertName(asked: object): void {
  const { name } = asked as { name?: unknown };
  if (typeof name === 'string' && Buffer.byteLength(name) > NAME_SIZE_MAX)
    throw etcdError('etcdserver: request is too large');
}

function methodsOf(handlers: Readonly<Record<string, UnaryHandler>>): Methods {
  const rows = Object.entries(handlers).map(([name, handler]) => [`${SERVICE}/${name}`, handler]);
  return { unary: Object.fromEntries(rows) };
}

type LoginRequest = Value<typeof service.authenticateRequest>;
type LoginAnswer = MessageInit<Value<typeof service.authenticateResponse>>;

class Login {
  readonly #core: Core;
  readonly #tokens: TokenProvider;
  readonly #passwords: AuthServiceOptions['passwords'];
  /** Number of logins to a read-only mount, which has no WAL. */
  #unloggedCount = 0;
  readonly #stats: AccessStats;
  /** Number of failed logins logged in the current second. */
  #told = 0;
  #toldSinceMs = 0;
  /** Failures suppressed since the last log message. */
  #untold = 0;

  constructor(core: Core, { tokens, passwords, stats }: AuthServiceOptions) {
    this.#stats = stats;
    this.#core = core;
    this.#tokens = tokens;
    this.#passwords = passwords;
  }

  async run({ name, password }: LoginRequest, { signal, peer }: Call): Promise<LoginAnswer> {
    const { users } = this.#core.applier;
    for (;;) {
      const { revision } = users;
      try {
        await this.#checkPassword(name, password, signal);
      } catch (error) {
        if (users.isEnabled) this.#notice({ user: name.slice(0, NAME_SHOWN), peer, error });
        throw error;
      }
      const prefix = this.#tokens.prefix();
      const index = await this.#logged(name, prefix);
      // Start over if users or roles changed during the login, because the password check may be out of date.
      if (users.revision !== revision) continue;
      const token = await this.#tokens.assign(name, prefix, { index, revision });
      return { header: this.#core.header(), token };
    }
  }

  async #checkPassword(name: string, password: string, signal: AbortSignal): Promise<void> {
    const { users } = this.#core.applier;
    if (!users.isEnabled) throw etcdError('etcdserver: authentication is not enabled');
    const user = users.user(name);
    if (!user) throw this.#failed();
    if (user.options?.noPassword) {
      this.#stats.loginsFailed++;
      throw new RpcError(STATUS.unknown, NO_PASSWORD_USER);
    }
    const options = { username: name, signal };
    if (!(await this.#passwords.matches(password, user.password, options))) throw this.#failed();
  }

  #failed(): RpcError {
    this.#stats.loginsFailed++;
    return etcdError('etcdserver: authentication failed, invalid user ID or password');
  }

  /** Logs a failed login. Rate-limited, so that password guessing cannot fill the disk. */
  #notice(fields: { user: string; peer: string; error: unknown }): void {
    const now = performance.now();
    if (now - this.#toldSinceMs >= 1000) {
      this.#toldSinceMs = now;
      this.#told = 0;
    }
    if (this.#told++ >= TOLD_A_SECOND) {
      this.#untold++;
      return;
    }
    const unlogged = this.#untold > 0 ? { unlogged: this.#untold } : {};
    this.#untold = 0;
    this.#core.log.warn({ ...fields, ...unlogged }, 'invalid authentication was requested');
  }

  /** Records the login and returns the index of its entry. */
  async #logged(name: string, simpleToken: string): Promise<number> {
    const core = this.#core;
    if (core.isReadOnly) return core.appliedIndex + ++this.#unloggedCount;
    return (await core.propose({ authenticate: { name, simpleToken } })).index;
  }
}
