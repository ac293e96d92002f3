/** The connection to S3, configured by the `AWS_*` variables and the profile. No error of the SDK leaves this folder. */
import { hasHome } from '../../base/fs/home.ts';
import { ToolError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { s3Error } from './failure.ts';
import { Retries } from './retry.ts';
import type * as Sdk from './sdk.ts';
import { isRegion, readSettings } from './settings.ts';
import { createRequestHandler, TIMEOUT_MS_MAX } from './transport.ts';
import { parseS3Url } from './url.ts';

const DEFAULT_TIMEOUT_MS = 30_000;

interface S3Connection {
  sdk: typeof Sdk;
  /** Longest silence of the server in milliseconds. */
  timeoutMs: number;
  /** Returns a client for one bucket. The SDK has one region and one retry strategy for each client. */
  createClient: (bucket: string, signal: AbortSignal | undefined) => Sdk.S3Client;
}

export interface S3Session {
  sdk: typeof Sdk;
  client: Sdk.S3Client;
  /** Options of `send` that let the user interrupt the request. */
  options: { abortSignal?: AbortSignal };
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
  const settings = readSettings(sdk);
  const requestHandler = createRequestHandler(sdk, settings, timeoutMs);
  const options = { ...settings.options, region: settings.region, requestHandler };
  let latest = new sdk.S3Client(options);
  const { credentials } = latest.config;
  const retries = new Retries(timeoutMs);
  const regions = new Map<string, string>();
  const createClient: S3Connection['createClient'] = (bucket, signal) => {
    latest = new sdk.S3Client({
      ...options,
      credentials,
      systemClockOffset: latest.config.systemClockOffset,
      region: async () => regions.get(bucket) ?? settings.region,
      ...(!settings.hasMaxAttempts && { retryStrategy: retries.strategy(signal) }),
    });
    followRegion(latest, (region) => regions.set(bucket, region));
    return latest;
  };
  return { sdk, timeoutMs, createClient };
}

/** Repeats a request in the region that its rejection names. The SDK's `followRegionRedirects` would forget that region. */
function followRegion(client: Sdk.S3Client, remember: (region: string) => void): void {
  client.middlewareStack.add(
    (next) => async (request) => {
      const asked = await client.config.region();
      return await next(request).catch((error: { $response?: { headers?: Record<string, string> } }) => {
        const region = error.$response?.headers?.['x-amz-bucket-region'] ?? asked;
        if (region === asked || !isRegion(region)) throw error;
        remember(region);
        return next(request);
      });
    },
    { step: 'initialize' },
  );
}

/**
 * Sends requests to the bucket of `url`, and retries them on transient failures. Throws the result of {@link s3Error},
 * whose message has the verb and the URL.
 */
export async function requestS3<T>(
  { verb, url }: { verb: string; url: string },
  context: Context,
  send: (session: S3Session) => Promise<T>,
): Promise<T> {
  const { signal } = context;
  const { sdk, timeoutMs, createClient } = await connectToS3(context);
  try {
    const client = createClient(parseS3Url(url).Bucket, signal);
    return await send({ sdk, client, options: signal ? { abortSignal: signal } : {} });
  } catch (error) {
    throw s3Error(error, `${verb} ${url}`, timeoutMs, signal);
  }
}
