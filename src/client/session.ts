/** An authenticated connection to one server, opened with the settings that etcdctl takes. */
import { readFileSync } from 'node:fs';
import { ioError } from '../bytes/io-error.ts';
import { ToolError } from '../errors.ts';
import { Channel, type ChannelTls } from './channel.ts';
import type { CallOptions, ClientStream } from './client-stream.ts';
import { logIn, type UserLogin } from './login.ts';

/** Keepalive settings. They detect a dead server without limiting how long a slow one may take. */
const KEEP_ALIVE = { intervalMs: 10_000, timeoutMs: 10_000 };
/** Deadline of a unary call. A server without a quorum would otherwise block it forever. */
const CALL_TIMEOUT_MS = 60_000;

/** Connection settings and credentials. */
export interface EndpointOptions {
  /** `http://host:port`, `https://host:port` or `host:port`. The last form uses TLS if a certificate is given. */
  endpoint: string;
  /** Connection timeout. Defaults to 5 s. */
  dialTimeoutMs?: number | undefined;
  /** Paths of PEM files. */
  caFile?: string | undefined;
  certFile?: string | undefined;
  keyFile?: string | undefined;
  /** Skips verification of the server's certificate. */
  skipsVerify?: boolean | undefined;
  /** Credentials, if authentication is enabled. A backup requires the root role. */
  user?: UserLogin | undefined;
  /** Expected member id. Any member is accepted if it is absent. */
  memberId?: bigint | undefined;
}

export class Session {
  readonly endpoint: string;
  readonly #channel: Channel;
  readonly #call: CallOptions;

  private constructor(endpoint: string, channel: Channel, call: CallOptions) {
    this.endpoint = endpoint;
    this.#channel = channel;
    this.#call = call;
  }

  /** Connects and logs in. The caller closes the session. Throws `rpc.status`. */
  static async open(options: EndpointOptions, signal: AbortSignal | undefined): Promise<Session> {
    const { endpoint, dialTimeoutMs: timeoutMs, user } = options;
    const settings = { timeoutMs, signal, tls: tlsOf(options), keepAlive: KEEP_ALIVE };
    const channel = await Channel.connect(addressOf(options), settings);
    try {
      return new Session(endpoint, channel, {
        signal,
        metadata: user && (await logIn(channel, user, { signal })),
      });
    } catch (error) {
      await channel.close();
      throw error;
    }
  }

  /** Sends one request and returns its reply. */
  unary(path: string, message: Uint8Array): Promise<Uint8Array> {
    return this.#channel.unary(path, message, { ...this.#call, timeoutMs: CALL_TIMEOUT_MS });
  }

  stream(path: string): ClientStream {
    return this.#channel.stream(path, this.#call);
  }

  close(): Promise<void> {
    return this.#channel.close();
  }
}

/** Opens a session, passes it to `use`, and closes it. Errors of the server name the endpoint and have a hint. */
export async function inSession<T>(
  options: EndpointOptions,
  signal: AbortSignal | undefined,
  use: (session: Session) => Promise<T>,
): Promise<T> {
  let session: Session | undefined;
  try {
    session = await Session.open(options, signal);
    return await use(session);
  } catch (error) {
    // An interruption takes precedence over the error that it caused.
    throw signal?.aborted
      ? new ToolError('interrupted', 'interrupted')
      : withEndpoint(error, options.endpoint);
  } finally {
    await session?.close();
  }
}

/** Hints for common connection and call errors. */
const ADVICE: ReadonlyArray<readonly [when: RegExp, hint: string]> = [
  [/user name is empty/, 'the server has users: set ETCDCTL_USER=root and ETCDCTL_PASSWORD'],
  [/permission denied/, 'log in as a user who has the permission; a backup needs the role root'],
  [/database space exceeded/, 'free space on the server, then run etcdctl alarm disarm'],
  [/http:.*the server closed the connection/, 'use https:// for a server with TLS'],
  [/before secure TLS connection/, 'use http:// for a server without TLS'],
  [/certificate/, 'give --cacert, --cert and --key; kubeadm keeps them in /etc/kubernetes/pki/etcd'],
];

/** Adds the endpoint and a hint to a gRPC status error. */
export function withEndpoint(error: unknown, endpoint: string): unknown {
  if (!(error instanceof ToolError) || error.code !== 'rpc.status') return error;
  const message = error.message.includes(endpoint) ? error.message : `${endpoint}: ${error.message}`;
  const hint = ADVICE.find(([when]) => when.test(message))?.[1];
  return new ToolError('rpc.status', message, { cause: error, ...(hint === undefined ? {} : { hint }) });
}

function addressOf({ endpoint, caFile, certFile, skipsVerify }: EndpointOptions): string {
  const isSecure = caFile !== undefined || certFile !== undefined || skipsVerify === true;
  return /^[a-z]+:\/\/|^unix:/i.test(endpoint) || !isSecure ? endpoint : `https://${endpoint}`;
}

function tlsOf({ caFile, certFile, keyFile, skipsVerify }: EndpointOptions): ChannelTls {
  return { ca: read(caFile), cert: read(certFile), key: read(keyFile), isInsecure: skipsVerify };
}

function read(path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw ioError(error, { operation: 'open', path });
  }
}
