/** JSON gateway clients for plaintext and TLS, and helpers to compare responses. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { request as requestSecurely } from 'node:https';
import { setTimeout as delay } from 'node:timers/promises';
import type { Identity } from '../support/authority.ts';
import type { EtcdServer } from './server.ts';

export interface Question {
  /** Path relative to `/v3/`, unless it starts with a slash. */
  path: string;
  body?: unknown;
  method?: string;
  /** `$TOKEN` stands for the caller's token. */
  headers?: Readonly<Record<string, string>>;
  /** Number of lines to wait for on an endless stream. */
  lines?: number;
  /** Called when the first line arrives. */
  onBegun?: () => void;
}

export interface Answer {
  status: number;
  headers: Readonly<Record<string, unknown>>;
  body: string;
}

const SILENCE_MS = 10_000;
/** etcd returns either message, depending on whether the server or its gateway times out first. */
const CUT_OFF = 'stream terminated by RST_STREAM with error code: CANCEL';

/** Connection options for a server. */
export interface Way {
  url: string;
  /** Client certificate to present. */
  identity?: Identity | undefined;
}

export const base64 = (text: string): string => Buffer.from(text).toString('base64');

function partsOf({ path, body = {}, method = 'POST', headers = {} }: Question) {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return { path: path.startsWith('/') ? path : `/v3/${path}`, text, method, headers };
}

/** Reads the body, up to the requested number of lines. */
async function bodyOf(source: AsyncIterable<unknown>, { lines, onBegun }: Question): Promise<string> {
  let body = '';
  for await (const part of source) {
    if (body === '') onBegun?.();
    body += part as string;
    if (lines !== undefined && body.split('\n').length > lines) break;
  }
  return lines === undefined ? body : body.split('\n').slice(0, lines).join('\n');
}

export async function ask({ url, identity }: Way, question: Question): Promise<Answer> {
  const { path, text, method, headers } = partsOf(question);
  const { hostname, port, protocol } = new URL(url);
  const options = { hostname, port, path, method, headers, agent: false };
  const sent =
    protocol === 'https:'
      ? requestSecurely({ ...options, rejectUnauthorized: false, ...identity })
      : request(options);
  sent.setTimeout(SILENCE_MS, () => sent.destroy(new Error(`${method} ${path}: no answer`)));
  const answered = once(sent, 'response');
  sent.end(text);
  const [response] = (await answered) as [IncomingMessage];
  const body = await bodyOf(response.setEncoding('utf8'), question);
  sent.on('error', () => {}).destroy();
  return { status: response.statusCode!, headers: response.headers, body };
}

/**
 * Multiplies a timeout of less than a second by ten. On a busy machine it can expire before the response is complete.
 */
export function withMoreTime<T extends Pick<Question, 'headers'>>(asked: T): T | undefined {
  const [, ms] = /^(\d{1,3})m$/.exec(asked.headers?.['grpc-timeout'] ?? '') ?? [];
  return ms === undefined
    ? undefined
    : { ...asked, headers: { ...asked.headers, 'grpc-timeout': `${ms}0m` } };
}

/** Server-specific fields: member and cluster ids, tokens, ports and sizes. */
const OWN = [
  'cluster_id',
  'member_id',
  'raft_term',
  'peerURLs',
  'clientURLs',
  'TTL',
  'token',
  'version',
  'dbSize',
  'dbSizeInUse',
  'raftIndex',
  'raftTerm',
  'raftAppliedIndex',
  'leader',
  'hash',
  'blob',
  // Real etcd sets this some time after startup.
  'storageVersion',
];
const HEADERS = [
  'content-type',
  'grpc-metadata-content-type',
  'www-authenticate',
  'access-control-allow-origin',
  'access-control-allow-methods',
  'access-control-allow-headers',
  'x-content-type-options',
];

/** Returns the part of a response to compare. It keeps the field order and drops server-specific values. */
export function comparable({ status, headers, body }: Answer): unknown {
  const text = body
    .replaceAll('\u{a0}', ' ')
    .replaceAll('  ', ' ')
    .replaceAll(CUT_OFF, 'context deadline exceeded');
  const lines = text.split('\n').filter((line) => line !== '');
  // Known difference: etcd's errors have an extra gRPC header if TLS and gRPC share a port.
  const shown = { ...headers, ...(status >= 400 ? { 'grpc-metadata-content-type': undefined } : {}) };
  return {
    status,
    headers: HEADERS.map((name) => (shown as Answer['headers'])[name]),
    lines: lines.map(masked),
  };
}

function masked(line: string): string {
  if (!line.startsWith('{')) return line;
  const mask = (name: string, value: unknown): unknown => {
    // The field is absent if the database fits one message, and the two databases differ in size.
    if (name === 'remaining_bytes') return undefined;
    return OWN.includes(name) || (name === 'ID' && String(value).length > 5) ? '*' : value;
  };
  return JSON.stringify(JSON.parse(line, mask));
}

/** Logs in, and retries until real etcd has applied the login. */
export async function login(way: Way, name: string, password: string): Promise<string> {
  for (let attempt = 0; ; attempt++) {
    const { body, status } = await ask(way, { path: 'auth/authenticate', body: { name, password } });
    const token = /"token":\s?"([^"]+)"/.exec(body)?.[1];
    if (token !== undefined) return token;
    if (attempt === 20) throw new Error(`no login for ${name}: ${status} ${body}`);
    await delay(100);
  }
}

/** Returns connection options for the client URLs of both servers. */
export const waysTo = (servers: readonly EtcdServer[], more: Omit<Way, 'url'> = {}): Way[] =>
  servers.map(({ endpoint }) => ({ url: endpoint, ...more }));
