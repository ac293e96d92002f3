/**
 * HTTP endpoints: `/version`, `/health`, `/livez`, `/readyz`, `/metrics`, `/debug/vars` and the gateway. Bodies,
 * headers and status codes match Go's net/http and etcd v3.6 (server/etcdserver/api/etcdhttp, server/embed/serve.go).
 * Only the gateway uses request bodies.
 */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { parseVersion, traitsOf } from '../../store/versions.ts';
import type { ServerLog } from '../log.ts';
import { debugVars } from './debug-vars.ts';
import { checksOf, type HealthCheck, readHealth, runChecks } from './health.ts';
import { fail, PLAIN } from './http-exchange.ts';
import type { Metrics } from './metrics.ts';
import type { ServerView } from './server-view.ts';
import type { HealthStats } from './stats.ts';

export interface HttpOptions {
  view: ServerView;
  metrics: Metrics;
  stats: HealthStats;
  log: ServerLog;
  /** Allowed host names; `*` allows all. */
  hostWhitelist: readonly string[];
  /** Allowed CORS origins; `*` allows all. */
  corsOrigins: readonly string[];
  /** Whether a request from any other origin is refused. etcd answers it, and leaves the rest to the browser. */
  refusesOtherOrigins?: boolean;
  /** Handler for paths under `/v3/`. */
  gateway?: HttpGateway | undefined;
}

/** The part of the JSON gateway that the HTTP handlers use. Both methods return whether they sent a response. */
interface HttpGateway {
  /** Runs before any response header is set, including CORS headers. */
  refuse(request: IncomingMessage, response: ServerResponse): boolean;
  answer(request: IncomingMessage, response: ServerResponse): boolean;
}

/** Returns the handler for client URLs, which serves all endpoints. */
export function http1Handler(options: HttpOptions): RequestListener {
  const routes = routesOf(options);
  routes.set('/version', (exchange) => answerVersion(exchange, options));
  routes.set('/debug/vars', (exchange) => answerVars(exchange, options));
  return clientHandler(options, (request, response) => route(routes, request, response, options.log));
}

/** Returns the handler for client URLs during startup. Gateway calls wait; other endpoints return 503. */
export function startingHttp1Handler(options: ClientOptions): RequestListener {
  return clientHandler(options, startingHandler);
}

type ClientOptions = Pick<
  HttpOptions,
  'log' | 'hostWhitelist' | 'corsOrigins' | 'refusesOtherOrigins' | 'gateway'
>;

function clientHandler(options: ClientOptions, others: RequestListener): RequestListener {
  return (request, response) => {
    if (!isAllowedHost(request, options)) {
      rejectHost(request, response, options.log);
      return;
    }
    if (!isAllowedOrigin(request, options)) {
      fail(response, 403, 'the origin of the request is not in --cors');
      return;
    }
    if (options.gateway?.refuse(request, response)) return;
    addCorsHeaders(request, response, options.corsOrigins);
    if (request.method === 'OPTIONS') {
      response.writeHead(200).end();
    } else if (!options.gateway?.answer(request, response)) others(request, response);
  };
}

/** Returns the handler for `--listen-metrics-urls`. It serves metrics and health without host checks. */
export function metricsHandler(options: HttpOptions): RequestListener {
  const routes = routesOf(options);
  return (request, response) => route(routes, request, response, options.log);
}

/** Responds with 404. Used on the client URLs when `--listen-client-http-urls` moves HTTP to other ports. */
export const nothingHandler: RequestListener = (_request, response) => {
  fail(response, 404, '404 page not found');
};

/** Handler used while the server is loading keys. */
export const startingHandler: RequestListener = (_request, response) => {
  fail(response, 503, 'the server is still loading keys');
};

interface Exchange {
  request: IncomingMessage;
  response: ServerResponse;
  path: string;
  query: URLSearchParams;
}
type Route = (exchange: Exchange) => void | Promise<void>;

function routesOf(options: HttpOptions): Map<string, Route> {
  const { metrics } = options;
  const routes = new Map<string, Route>([
    ['/health', (exchange) => answerHealth(exchange, options)],
    [
      '/metrics',
      async ({ response }) => {
        const text = await metrics.text();
        response.writeHead(200, { 'content-type': metrics.contentType }).end(text);
      },
    ],
  ]);
  for (const type of ['livez', 'readyz'] as const) {
    const checks = checksOf(type, options.view);
    routes.set(`/${type}`, (exchange) => answerChecks(exchange, checks, { ...options, type }));
    for (const [name, check] of checks) {
      const one = new Map([[name, check]]);
      routes.set(`/${type}/${name}`, (exchange) => answerChecks(exchange, one, { ...options, type }));
    }
  }
  return routes;
}

function route(
  routes: ReadonlyMap<string, Route>,
  request: IncomingMessage,
  response: ServerResponse,
  log: ServerLog,
): void {
  const [path = '', query = ''] = (request.url ?? '').split('?', 2);
  const found = routes.get(path);
  if (found === undefined) {
    fail(response, 404, '404 page not found');
    return;
  }
  const run = async (): Promise<void> => {
    await found({ request, response, path, query: new URLSearchParams(query) });
  };
  run().catch((error: unknown) => {
    log.error({ error, path }, 'HTTP request failed');
    if (response.headersSent) response.destroy();
    else fail(response, 500, 'Internal Server Error');
  });
}

/** Returns whether the request is a GET. Responds with 405 if it is not. */
function isGet({ request, response, path }: Exchange, log?: ServerLog): boolean {
  if (request.method === 'GET') return true;
  fail(response, 405, 'Method Not Allowed', { allow: 'GET' });
  log?.warn({ path, 'status-code': 405 }, 'Health request error');
  return false;
}

function answerVersion(exchange: Exchange, { view }: HttpOptions): void {
  if (!isGet(exchange)) return;
  const { hasStorageVersion } = traitsOf(parseVersion(view.serverVersion)!);
  const versions = {
    etcdserver: view.serverVersion,
    etcdcluster: view.clusterVersion ?? 'not_decided',
    ...(hasStorageVersion ? { storage: view.storageVersion ?? 'unknown' } : {}),
  };
  exchange.response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(versions));
}

function answerVars(exchange: Exchange, { view }: HttpOptions): void {
  if (!isGet(exchange)) return;
  const text = debugVars(view);
  exchange.response.writeHead(200, { 'content-type': 'application/json; charset=utf-8' }).end(text);
}

async function answerHealth(exchange: Exchange, { view, stats, log }: HttpOptions): Promise<void> {
  if (!isGet(exchange, log)) return;
  const { query, response } = exchange;
  const reason = await readHealth(view, {
    excluded: new Set(query.getAll('exclude')),
    isSerializable: query.get('serializable') === 'true',
  });
  const isGood = reason === undefined;
  const text = JSON.stringify({ health: String(isGood), reason: reason ?? '' });
  if (isGood) stats.successes++;
  else stats.failures++;
  if (!isGood) log.warn({ output: text, 'status-code': 503 }, '/health error');
  if (isGood) response.writeHead(200, { 'content-type': PLAIN }).end(text);
  else fail(response, 503, text);
}

async function answerChecks(
  exchange: Exchange,
  checks: ReadonlyMap<string, HealthCheck>,
  { stats, log, type }: HttpOptions & { type: string },
): Promise<void> {
  if (!isGet(exchange, log)) return;
  const { query, response, path } = exchange;
  const excluded = new Set(path === `/${type}` ? query.getAll('exclude').filter((name) => name !== '') : []);
  const wanted = new Map([...checks].filter(([name]) => !excluded.delete(name)));
  if (excluded.size > 0) {
    const missing = [...excluded].map((name) => JSON.stringify(name)).join(',');
    log.warn({ 'missing-health-checks': missing }, 'some health checks cannot be excluded');
  }
  const { isGood, report } = await runChecks(type, wanted, stats);
  if (!isGood) {
    log.error({ path, reason: report, 'status-code': 503 }, 'Health check error');
    fail(response, 503, report);
    return;
  }
  response
    .writeHead(200, { 'content-type': PLAIN, 'x-content-type-options': 'nosniff' })
    .end(`${query.has('verbose') ? report : ''}ok\n`);
}

function hostOf({ headers }: IncomingMessage): string {
  const host = headers.host ?? '';
  return /^\[([^\]]*)\]/.exec(host)?.[1] ?? host.replace(/:\d*$/, '');
}

/** Checks the host whitelist. TLS requests are exempt, because the certificate identifies the server. */
function isAllowedHost(request: IncomingMessage, { hostWhitelist }: ClientOptions): boolean {
  if ('encrypted' in request.socket) return true;
  return hostWhitelist.length === 0 || hostWhitelist.includes('*') || hostWhitelist.includes(hostOf(request));
}

function isAllowedOrigin({ headers: { origin } }: IncomingMessage, options: ClientOptions): boolean {
  if (origin === undefined || !options.refusesOtherOrigins) return true;
  return options.corsOrigins.includes('*') || options.corsOrigins.includes(origin);
}

function rejectHost(request: IncomingMessage, response: ServerResponse, log: ServerLog): void {
  const host = hostOf(request);
  log.warn({ host }, 'rejecting HTTP request to prevent DNS rebinding attacks');
  fail(response, 421, `the host name ${JSON.stringify(host)} is not in --host-whitelist (CVE-2018-5702)`);
}

function addCorsHeaders(
  { headers: { origin } }: IncomingMessage,
  response: ServerResponse,
  origins: readonly string[],
): void {
  const allowed =
    origins.length === 0 || origins.includes('*')
      ? '*'
      : origin !== undefined && origins.includes(origin)
        ? origin
        : undefined;
  if (allowed === undefined) return;
  response.setHeader('access-control-allow-methods', 'POST, GET, OPTIONS, PUT, DELETE');
  response.setHeader('access-control-allow-origin', allowed);
  response.setHeader('access-control-allow-headers', 'accept, content-type, authorization');
}
