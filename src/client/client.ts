/** A client of an etcd cluster, with failover, deadlines and retries. See docs/reference/library.md. */
import { onDispose } from '../base/closing.ts';
import type { Message, MessageInit } from '../format/proto/field.ts';
import type { WatchCreateRequest } from '../format/proto/watchpb.ts';
import {
  API,
  type MethodName,
  type RequestOf,
  type ResponseOf,
  type StreamMethod,
  type UnaryMethod,
} from '../rpc/api.ts';
import { type AttemptOptions, Attempts, type RequestOptions } from './attempts.ts';
import type { Channel } from './channel.ts';
import { keepAlive, type Renewal } from './keep-alive.ts';
import { type PoolOptions, Pool } from './pool.ts';
import { needsLeader } from './retry.ts';
import { Watch, type ClientWatchOptions } from './watch.ts';

/** Default `silenceMs` of each stream. A healthy member sends nothing while it defragments, which can take minutes. */
const SILENCE_MS: Readonly<Record<StreamMethod, number>> = {
  Snapshot: 300_000,
  RangeStream: 300_000,
  // An election can have the same leader for ever.
  Observe: 0,
};

/** Settings of a {@link Client}. Times are in milliseconds. */
export interface ClientOptions extends PoolOptions {
  /**
   * Members of one cluster: `http://host:port`, `https://host:port`, `unix:path`, `unixs:path` or `host:port`. The last
   * form uses TLS if there are TLS settings.
   */
  endpoints: readonly string[];
  /** Default `timeoutMs` of `call`. Without it, a call waits for as long as the cluster is unreachable. */
  callTimeoutMs?: number | undefined;
  /** Default `failsFast` of `call` and `stream`. */
  failsFast?: boolean | undefined;
}

/** Failed calls throw `RpcError`. If the deadline passes, its `cause` is the last failure before that. */
export class Client {
  readonly endpoints: readonly string[];
  readonly #options: ClientOptions;
  readonly #pool: Pool;
  readonly #children = new Map<string, Client>();

  /** Checks the endpoints and reads the TLS files. The first call connects. */
  constructor(options: ClientOptions) {
    this.endpoints = [...options.endpoints];
    this.#options = options;
    this.#pool = new Pool(this.endpoints, options);
  }

  /** Sends one request and returns its response. `LeaseKeepAlive` renews a lease once. */
  async call<M extends UnaryMethod>(
    method: M,
    request: RequestOf<M>,
    options: RequestOptions = {},
  ): Promise<ResponseOf<M>> {
    const { path, message, response } = encodeCall(method, request);
    const attempts = this.#start(method, {
      ...options,
      timeoutMs: options.timeoutMs ?? this.#options.callTimeoutMs,
      seeksLeader: options.requiresLeader === undefined && needsLeader(method, request),
    });
    using _ = onDispose(() => attempts.end());
    for (;;) {
      const { channel, call } = await attempts.next();
      try {
        return response.decode(await channel.unary(path, message, call));
      } catch (error) {
        await attempts.fail(error);
      }
    }
  }

  /**
   * Sends one request and yields its responses. The call is never retried after the first response. A member that
   * sends nothing for `silenceMs` counts as a lost connection; 0 waits forever.
   */
  async *stream<M extends StreamMethod>(
    method: M,
    request: RequestOf<M>,
    options: RequestOptions = {},
  ): AsyncGenerator<ResponseOf<M>, void> {
    const { silenceMs = SILENCE_MS[method] } = options;
    const { path, message, response } = encodeCall(method, request);
    const attempts = this.#start(method, options);
    let canRetry = true;
    using _ = onDispose(() => attempts.end());
    for (;;) {
      const { channel, call } = await attempts.next();
      try {
        const stream = channel.stream(path, { ...call, silenceMs });
        stream.send(message);
        stream.end();
        for await (const answer of stream) {
          canRetry = false;
          yield response.decode(answer);
        }
        return;
      } catch (error) {
        await attempts.fail(error, { canRetry });
      }
    }
  }

  /** Watches keys, and resumes after every transient failure. Throws `WatchCanceledError` if the server ends it. */
  watch(request: MessageInit<WatchCreateRequest>, options: ClientWatchOptions = {}): Watch {
    return new Watch(this.#pool, request, options);
  }

  /**
   * Renews a lease for as long as the iteration lasts. The iteration ends if the lease no longer exists. It throws
   * DEADLINE_EXCEEDED if no renewal succeeds within the TTL.
   */
  keepAlive(id: bigint, { signal }: Pick<RequestOptions, 'signal'> = {}): AsyncGenerator<Renewal, void> {
    return keepAlive(
      (options) => this.call('LeaseKeepAlive', { id }, { ...options, failsFast: false }),
      [signal, this.#pool.closed],
    );
  }

  /** Connects and logs in now, instead of at the first call. */
  async connect(options: RequestOptions = {}): Promise<void> {
    const attempts = this.#start('Authenticate', options);
    await attempts.next().finally(() => attempts.end());
  }

  /** Returns a client with the same settings and only this endpoint. It is closed together with this client. */
  at(endpoint: string): Client {
    let child = this.#children.get(endpoint);
    if (!child || child.#pool.closed.aborted) {
      child = new Client({ ...this.#options, endpoints: [endpoint] });
      this.#children.set(endpoint, child);
    }
    if (this.#pool.closed.aborted) void child.close();
    return child;
  }

  /** Closes the connections. Open and later calls fail with CANCELLED. */
  async close(): Promise<void> {
    await Promise.all([this.#pool, ...this.#children.values()].map((each) => each.close()));
  }

  #start(method: MethodName, options: AttemptOptions): Attempts {
    return new Attempts(this.#pool, method, {
      ...options,
      failsFast: options.failsFast ?? this.#options.failsFast,
    });
  }
}

/** Calls a method on one connection, without a login or a retry. Throws `RpcError`. */
export async function callOnce<M extends UnaryMethod>(
  channel: Channel,
  method: M,
  request: RequestOf<M>,
  timeoutMs: number,
): Promise<ResponseOf<M>> {
  const { path, message, response } = encodeCall(method, request);
  return response.decode(await channel.unary(path, message, { timeoutMs }));
}

function encodeCall<M extends MethodName>(
  method: M,
  request: RequestOf<M>,
): { path: string; message: Uint8Array; response: Message<ResponseOf<M>> } {
  const row = API[method];
  return {
    path: row.path,
    message: row.request.encode(request as never),
    response: row.response as Message<unknown> as Message<ResponseOf<M>>,
  };
}
