/**
 * Identifies callers and checks their permissions. Everything is allowed while authentication is disabled. For
 * proposed requests, the state machine repeats the check using the request's signature. etcd v3.6
 * server/auth/store.go `AuthInfoFromCtx`, server/etcdserver/v3_server.go.
 */
import type { RequestName } from '../../format/proto/request.ts';
import type { InternalRaftRequest } from '../../format/proto/rpcpb.ts';
import {
  Principal,
  type Authority,
  checkPermission,
  type Signature,
  signatureOfRoot,
  stale,
} from '../../store/apply/permissions.ts';
import { etcdError } from '../rpc-errors.ts';
import type { Call } from '../transport/handler-types.ts';
import type { AccessStats } from './access-stats.ts';
import type { AuthInfo, TokenProvider, TokenVerdict } from './tokens.ts';

export interface AccessOptions {
  authority: Authority;
  tokens: TokenProvider;
  /** Whether the common name of a client certificate is the user name (`--client-cert-auth`). */
  isNamedByCertificate: boolean;
  /** Whether every caller is treated as root. The server logs a warning about this at startup. */
  isAuthSkipped?: boolean;
  stats: AccessStats;
}

const BEARER = 'Bearer ';

export class Access {
  readonly #options: AccessOptions;
  readonly #anonymous: Caller;

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#anonymous = new Caller(options.authority, undefined);
  }

  /**
   * Identifies the caller of `call` and passes it to `run`. Runs synchronously unless the caller's token needs
   * asynchronous verification.
   */
  as<T>(call: Call, run: (caller: Caller) => T | Promise<T>): T | Promise<T> {
    const caller = this.callerOf(call);
    return caller instanceof Promise ? caller.then(run) : run(caller);
  }

  /**
   * Identifies the caller of `call`. On a stream, use this method again for each message, because the token can expire
   * while the stream is open.
   */
  callerOf(call: Call): Caller | Promise<Caller> {
    const { authority, tokens, isNamedByCertificate, isAuthSkipped } = this.#options;
    if (!authority.users.isEnabled) return this.#anonymous;
    if (isAuthSkipped) return new Caller(authority, infoOf(signatureOfRoot(authority.users)));
    const token = call.metadata.get('token') ?? call.metadata.get('authorization');
    if (token !== undefined) {
      const text = token.startsWith(BEARER) ? token.slice(BEARER.length) : token;
      const verdict = tokens.infoOf(text, authority.users.revision);
      return verdict instanceof Promise ? verdict.then((late) => this.#judged(late)) : this.#judged(verdict);
    }
    // Reading the certificate is costly.
    const commonName = isNamedByCertificate ? call.commonName : undefined;
    // A gateway in front of the server presents its own certificate, which does not identify the client.
    const isNamed = commonName !== undefined && !call.metadata.has('grpcgateway-accept');
    return new Caller(
      authority,
      isNamed ? { username: commonName, revision: authority.users.revision } : undefined,
    );
  }

  /**
   * Creates a caller from the result of a token check. Throws `etcdserver: too many requests` if the token was not
   * checked because too many verifications were running.
   */
  #judged(verdict: TokenVerdict): Caller {
    const { authority, stats } = this.#options;
    if (typeof verdict !== 'string') return new Caller(authority, verdict);
    stats.tokensRefused[verdict]++;
    if (verdict === 'busy') throw etcdError('etcdserver: too many requests');
    return new Caller(authority, 'invalid');
  }

  /** Returns the signature for the server's own requests, or undefined if authentication is disabled. */
  ownSignature(): Signature | undefined {
    const { users } = this.#options.authority;
    return users.isEnabled ? signatureOfRoot(users) : undefined;
  }
}

const infoOf = ({ username, authRevision }: Signature): AuthInfo => ({ username, revision: authRevision });

/** Identity of a caller. An invalid token causes an error only when the identity is first needed. */
export class Caller {
  readonly #authority: Authority;
  readonly #info: AuthInfo | 'invalid' | undefined;

  constructor(authority: Authority, info: AuthInfo | 'invalid' | undefined) {
    this.#authority = authority;
    this.#info = info;
  }

  /** The user, or undefined for an anonymous caller. Throws UNAUTHENTICATED if the token is invalid. */
  get info(): AuthInfo | undefined {
    if (this.#info === 'invalid') throw etcdError('etcdserver: invalid auth token');
    return this.#info;
  }

  /** Signature for the header of a proposed request. */
  get signature(): Signature | undefined {
    const { info } = this;
    return info && { username: info.username, authRevision: info.revision };
  }

  get #isAsked(): boolean {
    return this.#authority.users.isEnabled;
  }

  get #principal(): Principal {
    return new Principal(this.#authority, this.signature ?? { username: '', authRevision: 0 });
  }

  /** Throws unless the caller is authenticated. */
  requireLogin(): void {
    if (this.#isAsked && !this.info) throw etcdError('etcdserver: user name is empty');
  }

  requireRoot(): void {
    if (this.#isAsked) this.#principal.checkRoot();
  }

  /** Throws if the state machine would deny the request. */
  check(name: RequestName, request: Partial<InternalRaftRequest>): void {
    if (!this.#isAsked) return;
    const { signature } = this;
    checkPermission(
      name,
      signature ? { ...request, header: { id: 0n, ...signature } } : request,
      this.#authority,
    );
  }

  /** Throws unless the caller may read all keys of a range. */
  checkRead({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): void {
    if (this.#isAsked) this.#principal.checkRange('read', key, rangeEnd);
  }

  /** Throws unless the caller may read or write all keys attached to a lease. */
  checkLease(kind: 'read' | 'write', id: bigint): void {
    if (!this.#isAsked) return;
    this.requireLogin();
    this.#principal.checkLease(kind, id);
  }

  /** Throws if users or roles have changed since the caller was authenticated. */
  requireCurrent(): void {
    const info = this.#isAsked ? this.info : undefined;
    if (info && info.revision !== this.#authority.users.revision) throw stale();
  }
}
