/**
 * The connection to S3, configured by the `AWS_*` variables and the profile. No error of the SDK leaves this folder:
 * its messages and causes can hold tokens, or the password of a proxy.
 */
import { readFileSync } from 'node:fs';
import { validateHeaderValue } from 'node:http';
import { Agent } from 'node:https';
import { BlockList, isIP } from 'node:net';
import { hasHome } from '../../base/fs/home.ts';
import { ioError } from '../../base/fs/io-error.ts';
import { formatDuration } from '../../base/text/duration.ts';
import { type ErrorCode, ToolError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type * as Sdk from './sdk.ts';

const DEFAULT_TIMEOUT_MS = 30_000;
/** Twelve days. The SDK adds to a timeout, and a timer overflows at twice this value. */
const TIMEOUT_MS_MAX = 2 ** 30;
const DEFAULT_REGION = 'us-east-1';
const PROXY_STATUS = 407;
const TUNNEL_STATUS = 200;

export interface S3Connection {
  sdk: typeof Sdk;
  client: Sdk.S3Client;
  /** Longest silence of the server in milliseconds. */
  timeoutMs: number;
}

let cached: { settings: string; connection: Promise<S3Connection> } | undefined;

/** Returns the connection. Calls with the same settings share its credentials and its sockets. */
export function connectToS3({ networkTimeoutMs = DEFAULT_TIMEOUT_MS }: Context): Promise<S3Connection> {
  // The SDK would warn on each run that its later releases need a newer Node.js.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true';
  const settings = JSON.stringify([process.env, networkTimeoutMs]);
  if (cached?.settings !== settings)
    cached = { settings, connection: connect(Math.min(networkTimeoutMs || Infinity, TIMEOUT_MS_MAX)) };
  return cached.connection;
}

async function connect(timeoutMs: number): Promise<S3Connection> {
  // The SDK would fail, even if it needs no profile.
  if (!hasHome())
    throw new ToolError('s3.failed', 'cannot look for AWS profiles: this user has no home directory', {
      hint: 'set HOME; / will do',
    });
  const sdk = await import('./sdk.ts');
  const { configFile, credentialsFile } = await sdk.loadSharedConfigFiles({ ignoreCache: true });
  const name = sdk.getProfileName({});
  if (process.env['AWS_PROFILE'] && !configFile[name] && !credentialsFile[name])
    throw new ToolError('s3.failed', `there is no AWS profile "${name}"`, {
      hint: 'set AWS_PROFILE to a profile in ~/.aws/config, or unset it',
    });
  const profile = { ...configFile[name], ...credentialsFile[name] };
  const services = configFile[`services.${profile['services']}`];
  const variable = (...names: string[]): string | undefined =>
    names.map((suffix) => process.env[`AWS_${suffix}`]).find(Boolean);
  const region = variable('REGION', 'DEFAULT_REGION') ?? profile['region'] ?? DEFAULT_REGION;
  if (!/^[\w-]+$/.test(region))
    throw new ToolError('s3.failed', 'the region of S3 is not valid', {
      hint: 'set AWS_REGION to a name such as eu-west-1',
    });
  const endpoint =
    variable('ENDPOINT_URL_S3', 'ENDPOINT_URL') ?? services?.['s3.endpoint_url'] ?? profile['endpoint_url'];
  if (endpoint !== undefined && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    throw new ToolError('s3.failed', 'the endpoint of S3 is not a URL', {
      hint: 'set AWS_ENDPOINT_URL to https://HOST[:PORT]',
    });
  const style = profile['s3.addressing_style'] ?? (endpoint === undefined ? 'virtual' : 'path');
  const ca = readCa(variable('CA_BUNDLE') ?? profile['ca_bundle']);
  const [accessKeyId, secretAccessKey] = [variable('ACCESS_KEY_ID'), variable('SECRET_ACCESS_KEY')];
  const sessionToken = variable('SESSION_TOKEN');
  const client = new sdk.S3Client({
    region,
    forcePathStyle: style === 'path',
    followRegionRedirects: true,
    // Other servers reject the checksums that the SDK adds by default. Uploads send Content-MD5 instead.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    requestHandler: createRequestHandler(sdk, { region, timeoutMs, ca }),
    // As in the AWS CLI, the variables come before a profile. The SDK would ignore them.
    ...(accessKeyId &&
      secretAccessKey && {
        credentials: { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) },
      }),
  });
  return { sdk, client, timeoutMs };
}

type RequestHandler = Sdk.S3Client['config']['requestHandler'];

/** Returns a handler that chooses the proxy for each request, because the credentials can come from another host. */
function createRequestHandler(
  sdk: typeof Sdk,
  { region, timeoutMs, ca }: { region: string; timeoutMs: number; ca: { ca?: Buffer } },
): RequestHandler {
  const handlers = new Map<string, RequestHandler>();
  const handle: RequestHandler['handle'] = async (
    request: { protocol: string; hostname: string; port?: number; headers: Record<string, string> },
    options,
  ) => {
    // If Node rejects a header inside the SDK, a timer of the request keeps the process alive.
    for (const [name, value] of Object.entries(request.headers)) validateHeaderValue(name, value);
    const { protocol, hostname, port } = request;
    const proxy = proxyFor(sdk, `${protocol}//${hostname}${port ? `:${port}` : ''}`);
    if (!handlers.has(proxy)) {
      const requestHandler = {
        connectionTimeout: timeoutMs,
        socketTimeout: timeoutMs,
        ...createAgents(sdk, proxy, ca),
      };
      // The package does not export the class of its handler.
      handlers.set(proxy, new sdk.S3Client({ region, requestHandler }).config.requestHandler);
    }
    return await handlers.get(proxy)!.handle(request, options);
  };
  return { handle } as RequestHandler;
}

function readCa(path: string | undefined): { ca?: Buffer } {
  try {
    return path === undefined ? {} : { ca: readFileSync(path) };
  } catch (error) {
    throw new ToolError(
      's3.failed',
      `the CA bundle: ${ioError(error, { operation: 'open', path: path! }).message}`,
    );
  }
}

/** Returns the URL of the proxy, or an empty string. Throws if it is invalid, without repeating its password. */
function proxyFor(sdk: typeof Sdk, endpoint: string): string {
  const found = sdk.getProxyForUrl(endpoint);
  if (found === '' || isInDirectRange(endpoint)) return '';
  // As in curl and Go, a proxy without a scheme speaks plain HTTP. The package assumes the scheme of the endpoint.
  const proxy = Object.values(process.env).includes(found) ? found : found.replace(/^https:/, 'http:');
  try {
    const { username, password } = new URL(proxy);
    decodeURIComponent(username + password);
    return proxy;
  } catch {
    throw new ToolError('s3.failed', 'HTTPS_PROXY or HTTP_PROXY is not a valid URL', {
      hint: 'percent-encode the special characters in its password',
    });
  }
}

/** Returns whether `NO_PROXY` has a range such as `10.0.0.0/8` with the endpoint's address. The package knows only names. */
function isInDirectRange(endpoint: string): boolean {
  const address = new URL(endpoint).hostname.replaceAll(/[[\]]/g, '');
  const version = isIP(address);
  if (version === 0) return false;
  const [family, bitsMax] = version === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  const ranges = new BlockList();
  for (const item of (process.env['no_proxy'] || process.env['NO_PROXY'] || '').split(/[,\s]/)) {
    const [, network = '', bits] = /^(.+)\/(\d+)$/.exec(item) ?? [];
    if (isIP(network) === version && Number(bits) <= bitsMax) ranges.addSubnet(network, Number(bits), family);
  }
  return ranges.check(address, family);
}

/** The SDK ignores the settings for a CA and for a proxy. */
function createAgents(sdk: typeof Sdk, proxy: string, tls: { ca?: Buffer }): object {
  if (proxy === '') return { httpsAgent: new Agent({ keepAlive: true, ...tls }) };
  const httpsAgent = new sdk.HttpsProxyAgent(proxy, tls);
  const tunnel = httpsAgent.connect.bind(httpsAgent);
  httpsAgent.connect = async (request, options) => {
    // A request has no socket until the proxy answers. Without this, that socket would keep the process alive.
    const opening = new AbortController();
    const destroy = request.destroy.bind(request);
    request.destroy = (error) => {
      if (!request.socket) opening.abort();
      return destroy(error);
    };
    httpsAgent.connectOpts.signal = opening.signal;
    // The options of the constructor apply only to the connection with the proxy.
    let status: number | undefined;
    request.once('proxyConnect', ({ statusCode }: { statusCode: number }) => (status = statusCode));
    const socket = await tunnel(request, { ...options, ...tls });
    if (status === TUNNEL_STATUS) return socket;
    // The package would pass the proxy's answer on as that of the server, without TLS.
    socket.destroy();
    throw { name: status === PROXY_STATUS ? 'ProxyAuthenticationRequired' : 'ProxyRefused' };
  };
  return { httpsAgent, httpAgent: new sdk.HttpProxyAgent(proxy, tls) };
}

/** An error of the SDK or of Node's sockets. */
export interface S3Failure {
  name?: string;
  code?: string;
  $metadata?: { httpStatusCode?: number };
}

const CREDENTIALS_HINT = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE';
const ENDPOINT_HINT = 'check AWS_ENDPOINT_URL and the network, and try again';

/** Known failures, by the error code of S3, of the SDK or of Node. */
const FAILURES: ReadonlyArray<readonly [when: RegExp, code: ErrorCode, problem: string, hint: string]> = [
  [/^(?:NoSuchKey|NotFound)$/, 'io.not-found', 'no such object', 'check the name; a folder ends in /'],
  [/^NoSuchBucket$/, 'io.not-found', 'no such bucket', 'check the name and AWS_ENDPOINT_URL'],
  [/^PreconditionFailed$/, 's3.changed', 'it was replaced during the download', 'try again'],
  [/ExpiredToken|TokenRefreshRequired/, 'io.permission', 'the credentials have expired', 'renew them'],
  [
    /^(?:Credentials|Token)ProviderError$/,
    'io.permission',
    'no source has returned credentials',
    `${CREDENTIALS_HINT}; with a profile or a role, check its source`,
  ],
  [/^Invalid\w*(?:KeyId|Token)|^Signature/, 'io.permission', 'the credentials are wrong', CREDENTIALS_HINT],
  [
    /^AuthorizationHeaderMalformed$|Redirect$/,
    's3.failed',
    'the region may be wrong',
    'set AWS_REGION to that of the bucket',
  ],
  [/^RequestTimeTooSkewed$/, 's3.failed', 'the clocks differ', 'correct the clock of this host'],
  [
    /^AccessDenied/,
    'io.permission',
    'access is denied',
    'allow s3:GetObject and s3:ListBucket; backup also needs s3:PutObject, s3:DeleteObject and s3:AbortMultipartUpload',
  ],
  [
    /^ProxyAuthenticationRequired$/,
    'io.permission',
    'the proxy wants a password',
    'add it to the URL of the proxy',
  ],
  [
    /^InvalidObjectState$/,
    's3.failed',
    'it is archived',
    'leave it out with --newest or --exclude, or restore it with aws s3api restore-object',
  ],
  [
    /^ERR_INVALID_CHAR$/,
    'io.permission',
    'a credential has an invalid character',
    'remove the line break at its end',
  ],
  [/^ENOENT$/, 'io.permission', 'a file with credentials is missing', 'check AWS_WEB_IDENTITY_TOKEN_FILE'],
  [/^ProxyRefused$/, 's3.failed', 'the proxy has not opened a tunnel', 'check HTTPS_PROXY and NO_PROXY'],
  [/CERT|SIGNATURE$/, 's3.failed', 'the certificate of the server is not trusted', 'set AWS_CA_BUNDLE'],
  [/^(?:ECONNRESET|EPIPE)$/, 's3.failed', 'the connection was closed', ENDPOINT_HINT],
  [
    /^(?:ECONNREFUSED|E\w+UNREACH|ENOTFOUND|EAI_AGAIN)$/,
    's3.failed',
    'the server is unreachable',
    ENDPOINT_HINT,
  ],
];

/** Returns our error for a failure. `doing` is a verb and its object, such as `read s3://bucket/key`. */
export function s3Error(error: unknown, doing: string, timeoutMs: number, signal?: AbortSignal): ToolError {
  if (signal?.aborted) return new ToolError('interrupted', 'interrupted');
  if (error instanceof ToolError) return error;
  const { name = '', code: reported = name, $metadata } = error as S3Failure;
  const status = $metadata?.httpStatusCode;
  const cause = status === PROXY_STATUS ? 'ProxyAuthenticationRequired' : reported;
  if (cause === 'TimeoutError' || cause === 'ETIMEDOUT') {
    const message = `cannot ${doing}: the server was silent for ${formatDuration(timeoutMs)}`;
    return new ToolError('s3.failed', message, { hint: 'try again, or raise --timeout' });
  }
  const [, code = 's3.failed', problem = 'the request failed', hint = ENDPOINT_HINT] =
    FAILURES.find(([when]) => when.test(cause)) ?? [];
  const details = [/^[A-Za-z_]{1,50}$/.test(cause) ? cause : [], status ? `HTTP ${status}` : []].flat();
  return new ToolError(code, `cannot ${doing}: ${problem} (${details.join(', ')})`, { hint });
}

/** Sends requests, which the SDK retries on transient failures. Throws the result of {@link s3Error}. */
export async function requestS3<T>(
  doing: string,
  context: Context,
  send: (connection: S3Connection, options: { abortSignal?: AbortSignal }) => Promise<T>,
): Promise<T> {
  const { signal } = context;
  const connection = await connectToS3(context);
  try {
    return await send(connection, signal ? { abortSignal: signal } : {});
  } catch (error) {
    throw s3Error(error, doing, connection.timeoutMs, signal);
  }
}
