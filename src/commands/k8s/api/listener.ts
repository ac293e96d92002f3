/**
 * Serves the API on loopback. The input holds every Secret of a cluster, so each request needs TLS and a random token.
 * The token is only in the kubeconfig, which only its owner can read.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type Disk, writeSynced } from '../../../base/fs/disk.ts';
import { TemporaryDirectory } from '../../../base/fs/temporary-directory.ts';
import { TIMER_MS_MAX } from '../../../base/text/duration.ts';
import { UsageError } from '../../../errors.ts';
import { toYaml } from '../../../format/yaml.ts';
import { makeSelfSigned } from '../../../server/tls/self-signed.ts';
import { type ApiResponse, failureResponse } from './response.ts';
import type { KubeApi } from './router.ts';

const LOOPBACK = '127.0.0.1';
const TOKEN_SIZE = 32;
const KUBECONFIG_MODE = 0o600;
const BODY_SIZE_MAX = 64 << 10;
const WARNING_LENGTH_MAX = 500;

/** Disposing of it closes all connections, and removes the kubeconfig. */
export interface ApiListener extends AsyncDisposable {
  url: string;
  /** Path of the kubeconfig, in a private temporary directory. */
  kubeconfig: string;
}

/** Listens on a free port. `name` becomes the name of the context, which prompts and k9s show. */
export async function listenForApi(
  api: KubeApi,
  { name, disk }: { name: string; disk: Disk },
): Promise<ApiListener> {
  const token = randomBytes(TOKEN_SIZE).toString('base64url');
  const pair = await makeSelfSigned({ urls: [`https://${LOOPBACK}:443`], validityYears: 1 });
  const pending = new Set<Promise<void>>();
  const server = createServer(pair, (request, response) => {
    const departure = new AbortController();
    response.once('close', () => departure.abort());
    const sending = answer(api, request, { token, signal: departure.signal })
      .then((answered) => send(answered, response))
      // The client has left, or the input has changed in the middle of a list.
      .catch(() => void response.destroy())
      .finally(() => pending.delete(sending));
    pending.add(sending);
  });
  const directory = new TemporaryDirectory('kubeconfig');
  const close = async (): Promise<void> => {
    directory.remove();
    server.close().closeAllConnections();
    // The input must stay open until the last request has stopped reading it.
    await Promise.all(pending);
  };
  try {
    await once(server.listen(0, LOOPBACK), 'listening');
    const url = `https://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
    const kubeconfig = join(directory.path, 'config');
    writeSynced(disk, kubeconfig, encodeKubeconfig({ name, url, token, cert: pair.cert }), KUBECONFIG_MODE);
    return { url, kubeconfig, [Symbol.asyncDispose]: close };
  } catch (error) {
    await close();
    throw error;
  }
}

function encodeKubeconfig({
  name,
  url,
  token,
  cert,
}: Record<'name' | 'url' | 'token' | 'cert', string>): Buffer {
  const cluster = { server: url, 'certificate-authority-data': Buffer.from(cert).toString('base64') };
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  };
  return Buffer.from(toYaml(config));
}

/** A browser marks each request with one of these headers, and a page cannot remove them. */
function isAuthorized({ headers }: IncomingMessage, token: string): boolean {
  if (headers.origin !== undefined || headers['sec-fetch-site'] !== undefined) return false;
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(hash(headers.authorization ?? ''), hash(`Bearer ${token}`));
}

async function answer(
  api: KubeApi,
  request: IncomingMessage,
  { token, signal }: { token: string; signal: AbortSignal },
): Promise<ApiResponse> {
  if (!isAuthorized(request, token)) return failureResponse('Unauthorized', 'Unauthorized');
  try {
    return await api.answer({
      method: request.method!,
      url: new URL(request.url!, `https://${LOOPBACK}`),
      accept: request.headers.accept ?? '',
      isImpersonating: Object.keys(request.headers).some((name) => name.startsWith('impersonate-')),
      signal,
      readBody: () => readBody(request),
    });
  } catch (error) {
    return failureResponse('InternalError', (error as Error).message);
  }
}

async function readBody(request: IncomingMessage): Promise<Uint8Array> {
  let body = Buffer.alloc(0);
  for await (const chunk of request) {
    body = Buffer.concat([body, chunk as Buffer]);
    if (body.length > BODY_SIZE_MAX) throw new UsageError('usage', 'the request is too large');
  }
  return body;
}

async function send(answered: ApiResponse, response: ServerResponse): Promise<void> {
  const { status, contentType = 'application/json', warnings = [], body, openMs } = answered;
  response.setHeader('warning', warnings.map(encodeWarning));
  response.writeHead(status, {
    'content-type': contentType,
    // kubectl would otherwise keep responses in its cache.
    'cache-control': 'no-store',
  });
  if (openMs === undefined) return await pipeline(body, response);
  response.flushHeaders();
  const timer = setTimeout(() => response.end(), Math.min(openMs, TIMER_MS_MAX));
  response.on('close', () => clearTimeout(timer));
}

/** Returns the value of a `Warning` header (RFC 7234). Its text can come from a key, so only printable ASCII is kept. */
function encodeWarning(text: string): string {
  return `299 - ${JSON.stringify(text.slice(0, WARNING_LENGTH_MAX).replaceAll(/[^ -~]/g, '?'))}`;
}
