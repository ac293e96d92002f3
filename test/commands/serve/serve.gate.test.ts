import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, prefixRange, serve, type ServeOptions, type Server } from '../../../src/index.ts';
import { fixture } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';

const URL = 'http://127.0.0.1:0';
const BACKUP = { snapshot: fixture('snap/snap-3.6.db'), listenClientUrls: URL, insecureSkipAuth: true };
const member = (dataDir: string): ServeOptions => ({
  dataDir,
  listenClientUrls: URL,
  advertiseClientUrls: URL,
});

async function withClient<T>({ urls }: Server, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client({ endpoints: [...urls], failsFast: true });
  try {
    return await use(client);
  } finally {
    await client.close();
  }
}

const put = (server: Server) =>
  withClient(server, (client) => client.call('Put', { key: Buffer.from('own/k'), value: Buffer.from('v') }));
const range = (server: Server) => withClient(server, (client) => client.call('Range', prefixRange('own/')));

test('keeps the keys of a data directory, and locks it while it runs', async (t) => {
  const options = member(join(scratch(t), 'data'));
  const first = await serve(options);
  await put(first);
  await assert.rejects(serve({ ...options, timeout: 1 }), { name: 'RefusedError' });
  await first.stop();
  await first.done;
  await assert.rejects(range(first));
  await using second = await serve(options);
  assert.equal((await range(second)).kvs.length, 1);
});

test('serves a backup at a revision, and accepts writes only with scratch', async () => {
  await using old = await serve({ ...BACKUP, until: '12' });
  assert.equal((await range(old)).header?.revision, 12);
  await assert.rejects(put(old), /read-only/);
  await using writable = await serve({ ...BACKUP, scratch: true });
  await put(writable);
  assert.equal((await range(writable)).kvs.length, 1);
});

test('stops when it is disposed of, or its signal is aborted', async () => {
  const disposed = await serve(BACKUP);
  await disposed[Symbol.asyncDispose]();
  await assert.rejects(range(disposed));
  const controller = new AbortController();
  const server = await serve({ ...BACKUP, signal: controller.signal });
  controller.abort();
  await server.done;
  await assert.rejects(serve({ ...BACKUP, signal: controller.signal }), { code: 'interrupted' });
});

test('reads no variables, handles no signals, and logs only to its logger', async (t) => {
  process.env['ETCD_NAME'] = 'other';
  t.after(() => delete process.env['ETCD_NAME']);
  const stderr = t.mock.method(process.stderr, 'write');
  const handlers = process.listeners('SIGTERM');
  const messages: string[] = [];
  const keep = (_fields: object, message: string): void => void messages.push(message);
  const log = { debug: keep, info: keep, warn: keep };
  await using server = await serve({ ...member(join(scratch(t), 'data')), log });
  const { members } = await withClient(server, (client) => client.call('MemberList', {}));
  assert.equal(members[0]?.name, 'default');
  assert.deepEqual(process.listeners('SIGTERM'), handlers);
  assert.match(messages.join('\n'), /default name/);
  assert.equal(stderr.mock.callCount(), 0);
});

test('rejects invalid options by their names, before it writes', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const cases: Array<[object, RegExp]> = [
    [{ configFile: 'etcd.yaml' }, /^there is no option configFile/],
    [{ maxTxnOps: '5' }, /^the option maxTxnOps takes a number/],
    [{ rev: 5 }, /^rev: needs snapshot/],
    [{ snapshot: BACKUP.snapshot }, /^dataDir: cannot be combined with snapshot/],
    [{ advertiseClientUrls: undefined }, /^advertiseClientUrls is required/],
  ];
  for (const [options, message] of cases)
    await assert.rejects(serve({ ...member(dataDir), ...options }), { name: 'UsageError', message });
  assert.equal(existsSync(dataDir), false);
});
