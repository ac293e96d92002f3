/** Compares request durations and `/debug/vars` with real etcd, and `--scratch` with a member. */
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { ask, skipReason, startAlone, type Target } from './etcd.ts';
import { startMountProcess } from './mounted.ts';
import { QUICK } from './server.ts';
import { endAfter, startSubject } from './subject.ts';

const skip = skipReason('3.6') || skipReason('3.7');

/** Starts real etcd 3.7, our member and our mount with a scratch layer. */
async function startAll(t: TestContext): Promise<Target[]> {
  const folder = scratch(t);
  const real = await startAlone('3.7', { dataDir: join(folder, 'real') });
  endAfter(t, () => real);
  const member = await startSubject({ dataDir: join(folder, 'ours'), args: QUICK });
  endAfter(t, () => member);
  const mount = await startMountProcess(fixture('snap/snap-3.6.db'), ['--scratch', ...QUICK]);
  t.after(() => mount.stop());
  // This call waits until the mount has loaded its keys.
  await ask(mount, ['get', 'a']);
  return [real, member, mount];
}

async function samplesOf({ endpoint }: Target): Promise<Map<string, number>> {
  const text = await (await fetch(`${endpoint}/metrics`)).text();
  return new Map([...text.matchAll(/^([a-z].*) (\S+)$/gm)].map(([, name, value]) => [name!, Number(value)]));
}

async function post({ endpoint }: Target, path: string, body: object): Promise<Record<string, unknown>> {
  const response = await fetch(`${endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  return (await response.json()) as Record<string, unknown>;
}

const key = btoa('new key');

/** Sends requests that succeed and fail. Returns the series that they changed, with the increase of the counts. */
async function durationsOf(server: Target): Promise<string[]> {
  const before = await samplesOf(server);
  await post(server, 'kv/put', { key });
  await post(server, 'kv/put', { key, lease: 404 });
  await post(server, 'kv/range', { key });
  await post(server, 'kv/range', { key, revision: 1000 });
  await post(server, 'kv/range', {});
  await post(server, 'kv/txn', { success: [{ request_range: { key } }] });
  await post(server, 'kv/txn', { success: [{ request_range: { key, revision: 1000 } }] });
  await post(server, 'kv/txn', { success: [{ request_put: { key } }] });
  await post(server, 'kv/deleterange', { key });
  await post(server, 'lease/grant', { ID: 7, TTL: 600 });
  await post(server, 'lease/revoke', { ID: 7 });
  await post(server, 'auth/role/add', { name: 'new role' });
  await (await fetch(`${server.endpoint}/health`)).text();
  const lines: string[] = [];
  for (const [name, value] of await samplesOf(server)) {
    if (!/^etcd_server_(request|range)_duration/.test(name) || /type="Cluster/.test(name)) continue;
    const increase = value - (before.get(name) ?? 0);
    if (name.includes('_bucket')) lines.push(name);
    else lines.push(`${name} ${name.includes('_sum') ? increase > 0 : increase}`);
  }
  return lines.toSorted();
}

interface Vars {
  cmdline: string[];
  file_descriptor_limit: number;
  memstats: Record<string, unknown>;
  'raft.status': { id: string; term: number; commit: number };
}

/** Returns the layout of `/debug/vars`, after checking its values against the status. */
async function varsOf(server: Target): Promise<unknown> {
  const response = await fetch(`${server.endpoint}/debug/vars`);
  const text = await response.text();
  const { cmdline, memstats, file_descriptor_limit: limit, 'raft.status': raft } = JSON.parse(text) as Vars;
  const { leader, raftTerm, raftIndex } = await post(server, 'maintenance/status', {});
  assert.deepEqual([BigInt(`0x${raft.id}`), raft.term, raft.commit].map(String), [
    leader,
    raftTerm,
    raftIndex,
  ]);
  assert.ok(cmdline.some((word) => word.startsWith('--listen-client-urls=')));
  for (const name of ['Alloc', 'Sys', 'HeapAlloc', 'HeapSys']) assert.ok(Number(memstats[name]) > 1e6, name);
  assert.equal(limit, (await samplesOf(server)).get('process_max_fds'));
  return {
    type: response.headers.get('content-type'),
    lines: text.split('\n').map((line) => line.split(': ')[0]),
    raft: JSON.stringify(raft).replaceAll(raft.id, 'ID').replace(/:\d+/g, ':N'),
    post: (await fetch(`${server.endpoint}/debug/vars`, { method: 'POST' })).status,
  };
}

test('a member and a scratch mount report what etcd 3.7 reports', { skip }, async (t) => {
  const servers = await startAll(t);

  await t.test('request and range durations have equal series and counts', async () => {
    const [theirs, ...ours] = await Promise.all(servers.map(durationsOf));
    assert.ok(theirs!.includes('etcd_server_request_duration_seconds_count{success="false",type="Range"} 1'));
    for (const each of ours) assert.deepEqual(each, theirs);
  });

  await t.test('/debug/vars has the same variables', async () => {
    const [theirs, ...ours] = await Promise.all(servers.map(varsOf));
    for (const each of ours) assert.deepEqual(each, theirs);
  });

  await t.test('a granted lease expires with its key, and the database grows', async () => {
    const check = async (server: Target): Promise<void> => {
      const sizeOf = async (): Promise<number> =>
        Number((await post(server, 'maintenance/status', {}))['dbSize']);
      const before = await sizeOf();
      await post(server, 'kv/put', { key: btoa('large'), value: btoa('x'.repeat(500_000)) });
      await until(async () => (await sizeOf()) > before + 400_000);
      assert.equal((await post(server, 'lease/grant', { ID: 8, TTL: 1 }))['TTL'], '1');
      await post(server, 'kv/put', { key, lease: 8 });
      await until(async () => (await post(server, 'lease/timetolive', { ID: 8 }))['TTL'] === '-1');
      await until(async () => (await post(server, 'kv/range', { key }))['kvs'] === undefined);
    };
    await Promise.all(servers.map(check));
  });
});
