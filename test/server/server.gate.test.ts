/** Tests in-process member and mount servers on real ports. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { realDisk } from '../../src/base/fs/disk.ts';
import { lockExclusive } from '../../src/base/fs/lock.ts';
import { verify } from '../../src/check/verify.ts';
import type { Channel } from '../../src/client/channel.ts';
import { type ErrorCode, ToolError } from '../../src/errors.ts';
import { rangeResponse } from '../../src/format/proto/kvpb.ts';
import { keyValue } from '../../src/format/proto/mvccpb.ts';
import { putRequest, rangeRequest } from '../../src/format/proto/rpcpb.ts';
import { watchRequest } from '../../src/format/proto/watchpb.ts';
import { STATUS } from '../../src/rpc/status.ts';
import { defaultConfig, type RunningServer, type ServerConfig } from '../../src/server/config.ts';
import { startServer } from '../../src/server/server.ts';
import { buildDatabase, put } from '../store/database-builder.ts';
import { openChannel } from '../support/channel.ts';
import { NEVER_MS } from '../support/fake-time.ts';
import { fixture } from '../support/fixtures.ts';
import { copyFixture } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';
import { keptLog } from './monitor/healthy-view.ts';
import { ask } from './monitor/http-client.ts';
import { failingDisk } from './raft-log/log-fixture.ts';

const ANY_PORT = 'http://127.0.0.1:0';
const SNAPSHOT = fixture('snap/snap-3.6.db');

interface Given {
  config?: Partial<ServerConfig>;
  disk?: ReturnType<typeof realDisk>;
  signal?: AbortSignal;
}

interface Started {
  server: RunningServer;
  lines: ReturnType<typeof keptLog>['lines'];
}

async function start(
  t: TestContext,
  target: ServerConfig['target'],
  { config = {}, disk = realDisk(), signal = new AbortController().signal }: Given = {},
): Promise<Started> {
  const log = keptLog();
  const all = { ...defaultConfig(), listenClientUrls: [ANY_PORT], ...config, target };
  const server = await startServer(all, { log, disk, signal });
  t.after(() => server.stop(0).catch(() => {}));
  return { server, lines: log.lines };
}

const memberAt = (dataDir: string): ServerConfig['target'] => ({
  kind: 'member',
  dataDir,
  walDir: undefined,
  isForcedNew: false,
});

const mountOf = (path: string, revision?: number): ServerConfig['target'] => ({
  kind: 'mount',
  path,
  walDir: undefined,
  revision,
  isScratch: false,
  isAuthSkipped: false,
});

async function channelTo(t: TestContext, { urls }: RunningServer): Promise<Channel> {
  const channel = await openChannel(urls[0]!);
  t.after(() => channel.close());
  return channel;
}

const putKey = (channel: Channel, key: string, value = 'v'): Promise<Uint8Array> =>
  channel.unary(
    '/etcdserverpb.KV/Put',
    putRequest.encode({ key: Buffer.from(key), value: Buffer.from(value) }),
  );

async function valueOf(channel: Channel, key: string): Promise<string | undefined> {
  const request = rangeRequest.encode({ key: Buffer.from(key) });
  const { kvs } = rangeResponse.decode(await channel.unary('/etcdserverpb.KV/Range', request));
  return kvs[0] && Buffer.from(keyValue.decode(kvs[0]).value).toString();
}

/** Asserts that connections to `url` are refused. */
async function assertClosed(url: string): Promise<void> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  const [error] = (await once(socket, 'error')) as [NodeJS.ErrnoException];
  assert.equal(error.code, 'ECONNREFUSED');
}

const codeOf =
  (code: ErrorCode) =>
  (error: unknown): boolean => {
    assert.ok(error instanceof ToolError, String(error));
    assert.equal(error.code, code, error.message);
    return true;
  };

test('serves gRPC and HTTP on an ephemeral port and keeps data across a restart', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const { server } = await start(t, memberAt(dataDir));
  assert.match(server.urls[0]!, /^http:\/\/127\.0\.0\.1:[1-9]\d+$/);
  const channel = await channelTo(t, server);
  await putKey(channel, 'a', 'first');
  assert.equal(await valueOf(channel, 'a'), 'first');
  const health = await fetch(`${server.urls[0]}/health`);
  assert.deepEqual(await health.json(), { health: 'true', reason: '' });
  channel.close();
  await server.stop(1000);
  await server.done;
  await assertClosed(server.urls[0]!);
  assert.equal((await verify(dataDir)).verdict, 'GOOD');
  const again = await start(t, memberAt(dataDir));
  assert.equal(await valueOf(await channelTo(t, again.server), 'a'), 'first');
});

/** Posts a request to the JSON gateway and returns the response. */
async function postJson(
  url: string,
  path: string,
  body: object = {},
): Promise<{ code: number; text: string }> {
  const response = await fetch(`${url}${path}`, { method: 'POST', body: JSON.stringify(body) });
  return { code: response.status, text: await response.text() };
}

test('routes gateway calls to the same methods and counts them', async (t) => {
  const { server } = await start(t, memberAt(join(scratch(t), 'data')));
  const url = server.urls[0]!;
  const put = await postJson(url, '/v3/kv/put', { key: 'YQ==', value: 'Yg==' });
  assert.match(put.text, /"revision":"2"/);
  assert.equal(await valueOf(await channelTo(t, server), 'a'), 'b');
  const metrics = await (await fetch(`${url}/metrics`)).text();
  assert.match(metrics, /grpc_server_handled_total\{[^}]*grpc_method="Put"[^}]*\} 1\n/);
});

test('ends blocking gateway calls on stop', async (t) => {
  const { server } = await start(t, memberAt(join(scratch(t), 'data')));
  const body = JSON.stringify({ create_request: { key: 'YQ==' } });
  const response = await fetch(`${server.urls[0]}/v3/watch`, { method: 'POST', body });
  await server.stop(5000);
  assert.match(await response.text(), /"created":true\}\}\n\{"error":\{"code":14,/);
});

test('answers 404 for gateway paths if the gateway is disabled', async (t) => {
  const { server } = await start(t, memberAt(join(scratch(t), 'data')), {
    config: { isGatewayEnabled: false },
  });
  const answer = await postJson(server.urls[0]!, '/v3/kv/range');
  assert.deepEqual(answer, { code: 404, text: '404 page not found\n' });
});

test('serves metrics and HTTP on separate ports and closes them on stop', async (t) => {
  const folder = scratch(t);
  const sockets = [`unix://${folder}/http.sock`, `unix://${folder}/metrics.sock`];
  const { server } = await start(t, memberAt(join(folder, 'data')), {
    config: { listenClientHttpUrls: [sockets[0]!], listenMetricsUrls: [sockets[1]!] },
  });
  assert.equal((await fetch(`${server.urls[0]}/health`)).status, 404, 'gRPC alone');
  assert.equal((await postJson(server.urls[0]!, '/v3/maintenance/status')).code, 404);
  for (const path of ['http.sock', 'metrics.sock']) {
    const socket = connect(join(folder, path));
    socket.end('GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n');
    let text = '';
    for await (const chunk of socket) text += String(chunk);
    assert.match(text, /^HTTP\/1\.1 200 OK/);
    assert.match(text, /etcd_server_has_leader 1/);
  }
  await server.stop(1000);
  for (const path of ['http.sock', 'metrics.sock']) {
    const [error] = await once(connect(join(folder, path)), 'error');
    assert.match(String(error.message), /ENOENT|ECONNREFUSED/);
  }
});

test('reports a port in use and releases the directory', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const other = createServer();
  other.listen(0, '127.0.0.1');
  t.after(() => other.close());
  await once(other, 'listening');
  const { port } = other.address() as { port: number };
  const config = { listenClientUrls: [`http://127.0.0.1:${port}`] };
  await assert.rejects(start(t, memberAt(dataDir), { config }), codeOf('server.listen'));
  await assert.rejects(start(t, mountOf(SNAPSHOT), { config }), codeOf('server.listen'));
  await (await start(t, memberAt(dataDir))).server.stop(0);
});

test('ends streams immediately on stop, and a second stop waits for the first', async (t) => {
  const { server } = await start(t, memberAt(join(scratch(t), 'data')));
  const channel = await channelTo(t, server);
  const watch = channel.stream('/etcdserverpb.Watch/Watch');
  watch.send(watchRequest.encode({ createRequest: { key: Buffer.from('a') } }));
  await watch.receive();
  const ended = assert.rejects(
    (async () => {
      while (await watch.receive());
    })(),
  );
  await Promise.all([server.stop(NEVER_MS), server.stop(0), ended, server.done]);
});

test('rejects writers, rejects done and closes the port after a disk failure', async (t) => {
  const { disk, failNext } = failingDisk();
  const { server, lines } = await start(t, memberAt(join(scratch(t), 'data')), { disk });
  const channel = await channelTo(t, server);
  await putKey(channel, 'a');
  failNext('data sync', new ToolError('io.failed', 'fsync: input/output error'));
  await assert.rejects(putKey(channel, 'b'), { status: STATUS.unavailable });
  await assert.rejects(server.done, codeOf('server.log'));
  await server.stop(0).catch(() => {});
  await assertClosed(server.urls[0]!);
  const told = lines.filter(({ message }) => message === 'stopping the server after a fatal error');
  assert.equal(told.length, 1);
});

test('delays calls to a mount until its keys are loaded', async (t) => {
  const path = join(scratch(t), 'large.db');
  const value = 'x'.repeat(50);
  const records = Array.from({ length: 180_000 }, (_, i) => put(i + 2, `key/${i}`, { value }));
  writeFileSync(path, buildDatabase({ records }));
  const { server, lines } = await start(t, mountOf(path));
  const isKnown = (): boolean => lines.some(({ message }) => message === 'finished loading keys');
  assert.equal(isKnown(), false, 'it listens before');
  const body = JSON.stringify({ key: Buffer.from('key/179999').toString('base64') });
  const url = server.urls[0]!;
  const call = (path: string, headers = {}) => ask(`${url}${path}`, { method: 'POST', headers }, body);
  // Like gRPC calls, gateway calls wait until they are answered or their deadline passes.
  const [health, version, hasty, nothing, patient] = await Promise.all([
    ask(`${url}/health`),
    ask(`${url}/version`),
    call('/v3/kv/range', { 'grpc-timeout': '1m' }),
    call('/v3/kv/nothing'),
    call('/v3/kv/range'),
  ]);
  assert.deepEqual([health.code, version.code, hasty.code, nothing.code], [503, 503, 504, 404]);
  assert.equal(patient.code, 200);
  assert.match(patient.body, /"count":"1"/);
  assert.equal(await valueOf(await channelTo(t, server), 'key/179999'), value);
  assert.equal(isKnown(), true);
  assert.equal((await fetch(`${server.urls[0]}/health`)).status, 200);
  await server.stop(1000);
  await assertClosed(server.urls[0]!);
});

test('stops cleanly if a mount is cancelled while loading keys', async (t) => {
  const path = join(scratch(t), 'large.db');
  const records = Array.from({ length: 60_000 }, (_, i) => put(i + 2, `key/${i}`));
  writeFileSync(path, buildDatabase({ records }));
  const stop = new AbortController();
  const { server, lines } = await start(t, mountOf(path), { signal: stop.signal });
  stop.abort();
  await server.stop(1000);
  await server.done;
  assert.deepEqual(
    lines.filter(({ level }) => level === 'error'),
    [],
  );
});

test('rejects a missing, empty or locked input before listening', async (t) => {
  const folder = scratch(t);
  await assert.rejects(start(t, mountOf(join(folder, 'nothing'))), codeOf('io.not-found'));
  writeFileSync(join(folder, 'empty'), '');
  await assert.rejects(start(t, mountOf(join(folder, 'empty'))), codeOf('kind.empty'));
  const dataDir = copyFixture(folder, '3.6');
  const database = join(dataDir, 'member', 'snap', 'db');
  const lock = await lockExclusive(database, { timeoutMs: 1 });
  await assert.rejects(start(t, mountOf(database)), codeOf('lock.held'));
  lock.release();
});

test('a mount without the requested revision stops with a usage error', async (t) => {
  const { server } = await start(t, mountOf(SNAPSHOT, 999));
  await assert.rejects(server.done, codeOf('usage'));
  await server.stop(0).catch(() => {});
  await assertClosed(server.urls[0]!);
});

test('a damaged backup is refused before the server listens', async (t) => {
  const damaged = join(scratch(t), 'damaged.db');
  writeFileSync(damaged, readFileSync(SNAPSHOT).fill(0x5a, 4096 * 4, 4096 * 8));
  await assert.rejects(start(t, mountOf(damaged)), { name: 'CorruptError', code: /^bolt\./ });
});
