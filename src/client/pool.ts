/**
 * The connections of a client, at most one for each endpoint. Calls stay on one endpoint until it fails, and then move
 * to the next one.
 */
import { setMaxListeners } from 'node:events';
import { UsageError } from '../errors.ts';
import { readClientFile, readClientKeyPair } from '../format/tls/files.ts';
import { pemBlocks, withoutBrokenBlocks } from '../format/tls/pem.ts';
import { API } from '../rpc/api.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import { UnsentError } from './call.ts';
import type { Channel } from './channel.ts';
import { type ChannelOptions, CONNECT_TIMEOUT_MS, parseEndpoint } from './endpoint.ts';
import { logIn, type UserLogin } from './login.ts';
import { classify, lacksLeader } from './retry.ts';

const KEEP_ALIVE = { intervalMs: 10_000, timeoutMs: 10_000 };
/** Time after which the next endpoint is tried in parallel. */
const HEAD_START_MS = 300;
/** Deadline of a login. Calls share a login, so it cannot use the deadline of one of them. */
const LOGIN_TIMEOUT_MS = 60_000;

/** A read through the quorum that returns no data. */
export const PROBE_READ = { key: Uint8Array.of(0), countOnly: true };

/** Connection settings and credentials. */
export interface PoolOptions {
  /** Time limit for one attempt to connect. Defaults to 5 s. */
  dialTimeoutMs?: number | undefined;
  /**
   * Pings that detect a frozen server while calls are open. Both times default to 10 s. By default, etcd disconnects a
   * client that pings more often than every 5 s.
   */
  keepAlive?: { intervalMs: number; timeoutMs: number } | undefined;
  /** Paths of PEM files. */
  caFile?: string | undefined;
  certFile?: string | undefined;
  keyFile?: string | undefined;
  /** Skips verification of the server's certificate. */
  skipsVerify?: boolean | undefined;
  /** Addresses to connect to in place of these hosts, as for the names of containers. TLS still checks the host. */
  connectTo?: ReadonlyMap<string, string> | undefined;
  /** Credentials, if authentication is enabled. */
  user?: UserLogin | undefined;
  /** Size limit of a response in bytes. Defaults to 2 GiB. */
  messageSizeMax?: number | undefined;
}

/** An open connection, with the token for its calls. */
export interface Link {
  endpoint: Endpoint;
  channel: Channel;
  metadata: Readonly<Record<string, string>>;
  /** Whether a probe has ended since the last failure. */
  isProbed?: boolean;
}

class Endpoint {
  readonly name: string;
  /** The link of the last login, unless its token was rejected. */
  link: Link | undefined;
  readonly #address: string;
  readonly #settings: ChannelOptions;
  readonly #user: UserLogin | undefined;
  /** The newest channel is last. An older one stays open after a GOAWAY until its calls have ended. */
  #channels: Channel[] = [];
  #opening: Promise<Link> | undefined;
  #probing: Promise<unknown> | undefined;

  constructor(name: string, options: PoolOptions, settings: ChannelOptions) {
    this.name = name;
    this.#address = addressOf(name, options);
    parseEndpoint(this.#address);
    this.#settings = settings;
    this.#user = options.user;
  }

  get openLink(): Link | undefined {
    return this.link?.channel.isClosed ? undefined : this.link;
  }

  /** Whether a connection, a login or a probe waits for its answer. */
  get isPending(): boolean {
    return (this.#opening ?? this.#probing) !== undefined;
  }

  /** Connects and logs in as far as necessary. Concurrent callers share the work. */
  async open(): Promise<Link> {
    return this.openLink ?? (this.#opening ??= this.#open().finally(() => (this.#opening = undefined)));
  }

  /**
   * Like {@link open}, but also waits for a read through the quorum, at most for the dial timeout. Its result is ignored:
   * the wait only lets another member win the race against a stalled one, before a write is sent that cannot be repeated.
   */
  async probe(): Promise<Link> {
    const link = await this.open();
    if (link.isProbed) return link;
    const { signal, timeoutMs = CONNECT_TIMEOUT_MS } = this.#settings;
    const call = { signal, timeoutMs, metadata: { ...link.metadata, hasleader: 'true' } };
    await (this.#probing ??= link.channel
      .unary(API.Range.path, API.Range.request.encode(PROBE_READ), call)
      .catch(() => {})
      .finally(() => (this.#probing = undefined)));
    link.isProbed = true;
    return link;
  }

  async #open(): Promise<Link> {
    let channel = this.#channels.at(-1);
    if (!channel || channel.isClosed) {
      const { Channel } = await import('./channel.ts');
      channel = await Channel.connect(this.#address, this.#settings);
      for (const old of this.#channels) if (!old.hasCalls) old.close();
      this.#channels = [...this.#channels.filter(({ hasCalls }) => hasCalls), channel];
    }
    try {
      // A member without a leader would let the login wait.
      const call = {
        signal: this.#settings.signal,
        timeoutMs: LOGIN_TIMEOUT_MS,
        metadata: { hasleader: 'true' },
      };
      const metadata = this.#user ? await logIn(channel, this.#user, call) : {};
      return (this.link = { endpoint: this, channel, metadata });
    } catch (error) {
      if (lacksLeader(error)) throw new UnsentError(`${this.name}: ${(error as Error).message}`, error);
      throw isTransient(error) ? new UnsentError(error.message, error) : error;
    }
  }

  async close(): Promise<void> {
    await this.#opening?.catch(() => {});
    for (const channel of this.#channels) channel.close();
  }
}

/** Returns whether a failed login could succeed later or at another member. */
const isTransient = (error: unknown): error is RpcError =>
  error instanceof RpcError &&
  (error.status === STATUS.deadlineExceeded || classify('Authenticate', error) !== 'final');

interface AcquireOptions {
  signal: AbortSignal;
  /** Receives the error of each endpoint. */
  onFailure: (error: UnsentError) => void;
  /** Whether to prefer a member that answers a read through the quorum. */
  probes: boolean;
}

export class Pool {
  readonly hasUser: boolean;
  readonly #endpoints: readonly Endpoint[];
  readonly #closing = new AbortController();
  #current: Endpoint;

  /** Reads the TLS files and checks the endpoints, but does not connect. */
  constructor(endpoints: readonly string[], options: PoolOptions) {
    if (endpoints.length === 0) throw new UsageError('usage', 'a client needs at least one endpoint');
    const { caFile, skipsVerify, keepAlive = KEEP_ALIVE, messageSizeMax } = options;
    const isVerified = !skipsVerify && endpoints.some((name) => !/^(?:http|unix):/.test(name));
    const ca = caFile === undefined ? undefined : readAuthorities(caFile, { isVerified });
    const tls = { ca, ...readClientKeyPair(options), isInsecure: skipsVerify };
    const settings = {
      timeoutMs: options.dialTimeoutMs,
      signal: this.closed,
      tls,
      connectTo: options.connectTo,
      keepAlive,
      messageSizeMax,
    };
    setMaxListeners(0, this.closed);
    this.hasUser = options.user !== undefined;
    this.#endpoints = endpoints.map((name) => new Endpoint(name, options, settings));
    this.#current = this.#endpoints[0]!;
  }

  get size(): number {
    return this.#endpoints.length;
  }

  /** Returns an error that names the endpoints which are not ready yet, if there are any. */
  pendingError(): UnsentError | undefined {
    const texts = this.#endpoints.flatMap(({ name, isPending }) =>
      isPending ? `${name} did not answer` : [],
    );
    return texts.length > 0 ? new UnsentError(texts.join('; ')) : undefined;
  }

  /** Signal that aborts when the pool is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Returns a link to the first endpoint that is ready, starting with the current one. Throws `UnsentError` if all of
   * them fail, and the signal's reason if it aborts.
   */
  async acquire(options: AcquireOptions): Promise<Link> {
    options.signal.throwIfAborted();
    const open = this.#current.openLink;
    const link = open && (open.isProbed || !options.probes) ? open : await this.#race(options);
    this.#current = link.endpoint;
    return link;
  }

  async #race({ signal, onFailure, probes }: AcquireOptions): Promise<Link> {
    const at = this.#endpoints.indexOf(this.#current);
    const untried = [...this.#endpoints.slice(at), ...this.#endpoints.slice(0, at)];
    const errors: UnsentError[] = [];
    let timer: NodeJS.Timeout | undefined;
    let isOver = false;
    let abort!: () => void;
    try {
      return await new Promise<Link>((resolve, reject) => {
        const fail = (error: Error): void => {
          if (isOver) return;
          if (!(error instanceof UnsentError)) throw error;
          onFailure(error);
          if (errors.push(error) < this.size) tryNext();
          else reject(new UnsentError(errors.map(({ message }) => message).join('; '), error));
        };
        const tryNext = (): void => {
          clearTimeout(timer);
          const next = untried.shift();
          const ready = probes ? next?.probe() : next?.open();
          ready?.then(resolve, fail).catch(reject);
          if (untried.length > 0) timer = setTimeout(tryNext, HEAD_START_MS);
        };
        abort = () => reject(signal.reason as Error);
        signal.addEventListener('abort', abort);
        tryNext();
      });
    } finally {
      isOver = true;
      clearTimeout(timer);
      signal.removeEventListener('abort', abort);
    }
  }

  /** Moves later calls away from the link's endpoint. Its open calls continue. */
  avoid(link: Link): void {
    const { endpoint } = link;
    link.isProbed = false;
    if (endpoint !== this.#current) return;
    this.#current = this.#endpoints[(this.#endpoints.indexOf(endpoint) + 1) % this.size]!;
  }

  /** Makes the next call to the link's endpoint log in again, unless another call has already done so. */
  dropToken(link: Link): void {
    if (link.endpoint.link === link) link.endpoint.link = undefined;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#endpoints.map((endpoint) => endpoint.close()));
  }
}

/** Makes an endpoint without a scheme, and a `unix:` socket, use TLS if there are TLS settings. */
function addressOf(endpoint: string, { caFile, certFile, skipsVerify }: PoolOptions): string {
  const isSecure = caFile !== undefined || certFile !== undefined || skipsVerify === true;
  if (isSecure && endpoint.startsWith('unix:')) return endpoint.replace('unix', 'unixs');
  return /^[a-z]+:\/\/|^unixs?:/i.test(endpoint) || !isSecure ? endpoint : `https://${endpoint}`;
}

/** Throws `usage` if a server must be verified, and the file has no certificate. */
function readAuthorities(path: string, { isVerified }: { isVerified: boolean }): string {
  const content = readClientFile(path);
  if (!isVerified || pemBlocks(content).some(({ type }) => type.endsWith('CERTIFICATE')))
    return withoutBrokenBlocks(content);
  const hasBareReturns = content.includes('\r') && !content.includes('\n');
  const reason =
    content.length === 0
      ? 'it is empty'
      : hasBareReturns
        ? 'its lines end with CR alone'
        : 'it has no whole block of PEM';
  throw new UsageError('usage', `${path} holds no certificate of a CA: ${reason}`, {
    hint: 'copy that file again; kubeadm keeps it as /etc/kubernetes/pki/etcd/ca.crt',
  });
}
