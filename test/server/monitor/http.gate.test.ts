import assert from 'node:assert/strict';
import type { RequestListener } from 'node:http';
import { connect } from 'node:net';
import { test, type TestContext } from 'node:test';
import {
  http1Handler,
  type HttpOptions,
  metricsHandler,
  nothingHandler,
} from '../../../src/server/monitor/http.ts';
import { CallStats } from '../../../src/server/monitor/measure.ts';
import { createMetrics } from '../../../src/server/monitor/metrics.ts';
import type { ServerView } from '../../../src/server/monitor/server-view.ts';
import { Stats } from '../../../src/server/monitor/stats.ts';
import { healthyView, keptLog } from './healthy-view.ts';
import { ask } from './http-client.ts';
import { serveHttp } from '../transport/server-under-test.ts';

interface Started {
  url: string;
  view: ReturnType<typeof healthyView>;
  stats: Stats;
  log: ReturnType<typeof keptLog>;
}

type Change = Partial<ServerView> & Partial<Pick<HttpOptions, 'hostWhitelist' | 'corsOrigins' | 'metrics'>>;

async function start(
  t: TestContext,
  change: Change = {},
  make: (options: HttpOptions) => RequestListener = http1Handler,
): Promise<Started> {
  const { hostWhitelist = ['*'], corsOrigins = ['*'], metrics, ...viewChange } = change;
  const view = healthyView(viewChange);
  const stats = new Stats();
  const log = keptLog();
  const options: HttpOptions = {
    view,
    stats: stats.health,
    log,
    hostWhitelist,
    corsOrigins,
    metrics: metrics ?? createMetrics({ stats, calls: new CallStats(), view, isExtensive: false }),
  };
  const url = await serveHttp(t, make(options));
  return { url, view, stats, log };
}

const PLAIN = 'text/plain; charset=utf-8';

test('reports versions like the emulated etcd', async (t) => {
  const { url, view } = await start(t);
  const answer = await ask(`${url}/version`);
  assert.equal(answer.code, 200);
  assert.equal(answer.type, 'application/json');
  assert.equal(answer.body, '{"etcdserver":"3.6.18","etcdcluster":"3.6.0","storage":"3.6.0"}');
  view.clusterVersion = undefined;
  view.storageVersion = undefined;
  assert.equal(
    (await ask(`${url}/version`)).body,
    '{"etcdserver":"3.6.18","etcdcluster":"not_decided","storage":"unknown"}',
  );
  view.serverVersion = '3.5.37';
  view.clusterVersion = '3.5.0';
  assert.equal((await ask(`${url}/version`)).body, '{"etcdserver":"3.5.37","etcdcluster":"3.5.0"}');
});

test('reports health and honours excluded alarms', async (t) => {
  const { url, view, stats } = await start(t);
  assert.deepEqual((await ask(`${url}/health`)).body, '{"health":"true","reason":""}');
  view.alarms = [{ memberId: 1n, type: 'NOSPACE' }];
  const bad = await ask(`${url}/health`);
  assert.equal(bad.code, 503);
  assert.equal(bad.body, '{"health":"false","reason":"ALARM NOSPACE"}\n');
  assert.equal(bad.type, PLAIN);
  assert.equal((await ask(`${url}/health?exclude=CORRUPT&exclude=NOSPACE`)).code, 200);
  view.alarms = [];
  view.hasLeader = false;
  assert.match((await ask(`${url}/health`)).body, /RAFT NO LEADER/);
  assert.equal((await ask(`${url}/health?serializable=true`)).code, 200);
  assert.deepEqual([stats.health.successes, stats.health.failures], [3, 2]);
});

test('supports verbose, single and excluded checks', async (t) => {
  const { url, view, log } = await start(t);
  assert.equal((await ask(`${url}/livez`)).body, 'ok\n');
  assert.equal((await ask(`${url}/livez?verbose`)).body, '[+]serializable_read ok\nok\n');
  assert.equal((await ask(`${url}/readyz/non_learner?verbose=1`)).body, '[+]non_learner ok\nok\n');
  assert.equal((await ask(`${url}/readyz/nonsense`)).code, 404);
  view.isLearner = true;
  const bad = await ask(`${url}/readyz`);
  assert.equal(bad.code, 503);
  assert.match(
    bad.body,
    /^\[\+\]data_corruption ok\n.*\[-\]non_learner failed: not supported for learner\n\n$/s,
  );
  assert.equal((await ask(`${url}/livez`)).code, 200);
  assert.equal((await ask(`${url}/readyz?exclude=non_learner&exclude=nonsense`)).code, 200);
  const [warning] = log.lines.filter((line) => line.level === 'warn');
  assert.deepEqual(warning?.fields, { 'missing-health-checks': '"nonsense"' });
});

test('serves metrics', async (t) => {
  const { url } = await start(t);
  await ask(`${url}/livez`);
  const { code, type, body } = await ask(`${url}/metrics`);
  assert.equal(code, 200);
  assert.equal(type, 'text/plain; version=0.0.4; charset=utf-8');
  assert.match(body, /^etcd_server_has_leader 1$/m);
  assert.match(
    body,
    /^etcd_server_healthchecks_total\{name="serializable_read",status="success",type="livez"\} 1$/m,
  );
});

test('answers unknown paths and methods like Go', async (t) => {
  const { url } = await start(t);
  for (const path of ['/', '/health/', '/v3/kv/range', '/debug/pprof/', '/constructor']) {
    const { code, body, type, headers } = await ask(`${url}${path}`);
    assert.deepEqual([code, body, type], [404, '404 page not found\n', PLAIN], path);
    assert.equal(headers['x-content-type-options'], 'nosniff');
  }
  for (const path of ['/health', '/livez', '/readyz/non_learner', '/version']) {
    const { code, body, headers } = await ask(`${url}${path}`, { method: 'POST' });
    assert.deepEqual([code, body, headers['allow']], [405, 'Method Not Allowed\n', 'GET'], path);
  }
});

test('discards a body and closes the connection if it is too large', async (t) => {
  const { url } = await start(t);
  const small = await ask(`${url}/metrics`, { method: 'POST' }, 'x'.repeat(1000));
  assert.equal(small.code, 200);
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  t.after(() => socket.destroy());
  socket.on('error', () => {});
  socket.write('POST /metrics HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n');
  const chunk = `4000\r\n${'x'.repeat(0x4000)}\r\n`;
  // Closing with unread data resets the connection, and `once` would reject on that error.
  const closed = new Promise((resolve) => socket.once('close', resolve));
  for (let sent = 0; sent < 8; sent++) socket.write(chunk);
  socket.resume();
  await closed;
});

test('rejects hosts that are not in the whitelist', async (t) => {
  const { url } = await start(t, { hostWhitelist: ['127.0.0.1', '::1'] });
  assert.equal((await ask(`${url}/health`)).code, 200);
  assert.equal((await ask(`${url}/health`, { headers: { host: '[::1]:2379' } })).code, 200);
  const { code, body } = await ask(`${url}/health`, { headers: { host: 'evil.example:2379' } });
  assert.equal(code, 421);
  assert.match(body, /"evil\.example".*--host-whitelist/);
});

test('sends CORS headers for allowed origins', async (t) => {
  const all = await start(t);
  const preflight = await ask(`${all.url}/anything`, { method: 'OPTIONS' });
  assert.deepEqual([preflight.code, preflight.headers['access-control-allow-origin']], [200, '*']);
  const some = await start(t, { corsOrigins: ['http://a'] });
  const from = async (origin: string) =>
    (await ask(`${some.url}/health`, { headers: { origin } })).headers['access-control-allow-origin'];
  assert.equal(await from('http://a'), 'http://a');
  assert.equal(await from('http://b'), undefined);
});

test('serves only metrics and health on a metrics listener', async (t) => {
  const { url } = await start(t, { hostWhitelist: ['only.example'] }, metricsHandler);
  assert.equal((await ask(`${url}/metrics`)).code, 200);
  assert.equal((await ask(`${url}/readyz`)).code, 200);
  assert.equal((await ask(`${url}/version`)).code, 404);
});

test('answers 404 when HTTP is served on other ports', async (t) => {
  const { url } = await start(t, {}, () => nothingHandler);
  assert.equal((await ask(`${url}/health`)).code, 404);
});

test('answers 500 and logs the error if a handler throws', async (t) => {
  const metrics = {
    contentType: PLAIN,
    text: async (): Promise<string> => {
      throw new TypeError('defect');
    },
  };
  const { url, log } = await start(t, { metrics });
  assert.equal((await ask(`${url}/metrics`)).code, 500);
  assert.equal(log.lines.at(-1)?.message, 'HTTP request failed');
  assert.equal((await ask(`${url}/health`)).code, 200);
});
