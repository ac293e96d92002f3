// Edits the directories of real servers. etcd must start from the result, and its WAL must not undo the edit.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { grantLease } from '../../src/client/kv.ts';
import { withClient } from '../../src/client/with-client.ts';
import { plainContext } from '../../src/ops/context.ts';
import type { EditChanges } from '../../src/ops/maintenance/edit-changes.ts';
import { editDatabase, type EditReport } from '../../src/ops/maintenance/edit.ts';
import { scratch } from '../support/scratch.ts';
import {
  ask,
  endpointStatus,
  type EtcdServer,
  freeMemberPorts,
  getAll,
  hashKv,
  skipReason,
  startCluster,
  type Target,
} from './etcd.ts';
import { serve, startQuick } from './healthy.ts';
import { QUICK } from './server.ts';

const QUOTA = 1 << 20;
const CHEAP_PASSWORDS = ['--bcrypt-cost=4'];

async function edit(dataDir: string, changes: EditChanges): Promise<EditReport> {
  const report = await editDatabase({ dataDir }, { changes, timeoutMs: 10_000 }, plainContext());
  await assertGood(dataDir);
  return report;
}

async function assertGood(dataDir: string): Promise<void> {
  const { verdict, findings } = await verify(dataDir);
  assert.match(verdict, /^GOOD/, JSON.stringify(findings));
}

const keysOf = async (target: Target): Promise<string[]> =>
  (await getAll(target)).kvs.map(({ key }) => key.toString());

async function enableAuth(server: EtcdServer): Promise<void> {
  await ask(server, ['user', 'add', 'root:old']);
  await ask(server, ['user', 'grant-role', 'root', 'root']);
  await ask(server, ['auth', 'enable']);
}

/** Writes keys until the server raises NOSPACE. Returns the lease of the key `leased`. */
function fill({ endpoint }: EtcdServer): Promise<bigint> {
  return withClient({ endpoint }, undefined, async (client) => {
    const put = (key: string, size: number, lease = 0n): Promise<unknown> =>
      client.call('Txn', {
        success: [{ requestPut: { key: Buffer.from(key), value: Buffer.alloc(size), lease } }],
      });
    const lease = await grantLease(client, 3600);
    await put('leased', 1, lease);
    await put('kept', 1);
    await assert.rejects(async () => {
      for (let i = 0; ; i++) await put(`events/${i}`, QUOTA / 4);
    }, /database space exceeded/);
    return lease;
  });
}

for (const version of ['3.5', '3.6', '3.7'] as const) {
  const skip = skipReason(version);

  test(`etcd ${version} keeps deletions, a compaction and a cleared alarm`, { skip }, async (t) => {
    const options = { dataDir: join(scratch(t), 'data'), args: [`--quota-backend-bytes=${QUOTA}`] };
    const lease = await serve(version, options, async (server) => {
      const id = await fill(server);
      // The server may raise the alarm after it has rejected the write.
      while (!(await ask(server, ['alarm', 'list'])).stdout.includes('NOSPACE'));
      return id;
    });
    const changes = { revokeLeases: [lease], deletePrefixes: [Buffer.from('events/')], disarm: true };
    const report = await edit(options.dataDir, { ...changes, compact: 'latest' });
    const expected = ['kept'];
    for (const start of ['start 1', 'start 2']) {
      await serve(version, options, async (server) => {
        assert.deepEqual(await keysOf(server), expected);
        assert.equal((await ask(server, ['alarm', 'list'])).stdout, '');
        assert.match((await ask(server, ['lease', 'list'])).stdout, /found 0 leases/);
        const { header, hash, compactRevision } = await hashKv(server);
        assert.deepEqual(
          [header.revision, compactRevision],
          [report.revision + expected.length - 1, report.revision],
        );
        if (expected.length === 1) assert.equal(hash, report.hashKv);
        await ask(server, ['put', start, 'v']);
        expected.push(start);
      });
    }
    await assertGood(options.dataDir);
  });

  test(`etcd ${version} accepts only the new password after a kill and an edit`, { skip }, async (t) => {
    const options = { dataDir: join(scratch(t), 'data'), args: CHEAP_PASSWORDS };
    const first = await startQuick(version, { ...options, unsafeNoFsync: false });
    t.after(() => first.kill());
    await enableAuth(first);
    await ask({ ...first, user: 'root:old' }, ['put', 'k', 'v']);
    await first.kill();
    await edit(options.dataDir, { password: { user: 'root', password: 'new' } });
    for (let start = 0; start < 2; start++) {
      await serve(version, options, async (server) => {
        assert.deepEqual(await keysOf({ ...server, user: 'root:new' }), ['k']);
        await assert.rejects(keysOf({ ...server, user: 'root:old' }), /authentication failed/);
      });
    }
  });

  test(`etcd ${version} keeps authentication disabled`, { skip }, async (t) => {
    const options = { dataDir: join(scratch(t), 'data'), args: CHEAP_PASSWORDS };
    await serve(version, options, enableAuth);
    await edit(options.dataDir, { disableAuth: true });
    for (let start = 0; start < 2; start++)
      await serve(version, options, (server) => ask(server, ['put', 'k', 'v']));
    await assertGood(options.dataDir);
  });

  test(`etcd ${version} regains its quorum without the removed member`, { skip }, async (t) => {
    const folder = scratch(t);
    const options = { name: 'a', dataDir: join(folder, 'a'), ports: await freeMemberPorts() };
    const members = [options, { name: 'b', dataDir: join(folder, 'b') }];
    const servers = await startCluster(
      version,
      members.map((member) => ({ ...member, args: QUICK })),
    );
    t.after(() => Promise.all(servers.map((server) => server.kill())));
    const { memberId } = (await endpointStatus(servers[1]!)).header;
    await withRetries(() => ask(servers[0]!, ['put', 'k', 'v']));
    await Promise.all(servers.map((server) => server.kill()));
    await edit(options.dataDir, { removeMembers: [memberId] });
    // The second start writes a raft snapshot, from which the third one reads its members.
    for (const snapshotCount of [1000, 1, 1000]) {
      await serve(version, { ...options, snapshotCount }, async (server) => {
        assert.match((await ask(server, ['member', 'list'])).stdout, /^\w+, started, a, .*\n$/);
        assert.deepEqual(await keysOf(server), ['k']);
        await ask(server, ['put', 'k', 'again']);
      });
    }
    await assertGood(options.dataDir);
  });
}

test('three members of etcd 3.6 agree after the same edit', { skip: skipReason('3.6') }, async (t) => {
  const folder = scratch(t);
  const members = [];
  for (const name of ['a', 'b', 'c'])
    members.push({ name, dataDir: join(folder, name), ports: await freeMemberPorts(), args: QUICK });
  let servers = await startCluster('3.6', members);
  t.after(() => Promise.all(servers.map((server) => server.kill())));
  for (const key of ['gone', 'kept']) await withRetries(() => ask(servers[0]!, ['put', key, 'v']));
  // A linearizable read returns only after the member has applied the writes. A member writes its commit index only with
  // the next entry, so entries that change no key follow. Otherwise the kill could leave the last put uncommitted.
  for (const server of servers) await withRetries(() => keysOf(server));
  for (const server of servers) await withRetries(() => ask(server, ['lease', 'grant', '3600']));
  for (const server of servers) await withRetries(() => keysOf(server));
  await Promise.all(servers.map((server) => server.kill()));
  const reports = [];
  for (const { dataDir } of members)
    reports.push(await edit(dataDir, { deletePrefixes: [Buffer.from('gone')], compact: 'latest' }));
  assert.equal(new Set(reports.map(({ revision }) => revision)).size, 1, JSON.stringify(reports));
  servers = await startCluster('3.6', members);
  for (const [i, server] of servers.entries()) {
    assert.deepEqual(await withRetries(() => keysOf(server)), ['kept']);
    assert.equal((await hashKv(server)).hash, reports[0]!.hashKv);
    assert.equal(reports[i]!.hashKv, reports[0]!.hashKv);
  }
});

test(
  'two of three members of etcd 3.6 continue without the third',
  { skip: skipReason('3.6') },
  async (t) => {
    const folder = scratch(t);
    const members = [];
    for (const name of ['a', 'b', 'c'])
      members.push({ name, dataDir: join(folder, name), ports: await freeMemberPorts(), args: QUICK });
    const survivors = members.slice(0, 2);
    let servers: EtcdServer[] = [];
    t.after(() => Promise.all(servers.map((server) => server.kill())));
    const changes = { removeMembers: [0n] };
    // An election just before the kill leaves different WALs, which the notes of the edit show.
    for (let isEqual = false, attempt = 1; !isEqual; attempt++) {
      assert.ok(attempt <= 5, 'the survivors never stop at the same entry');
      servers = await startCluster('3.6', members);
      changes.removeMembers = [(await endpointStatus(servers[2]!)).header.memberId];
      await withRetries(() => ask(servers[0]!, ['put', 'before', 'v']));
      await withRetries(() => keysOf(servers[1]!));
      await Promise.all(servers.map((server) => server.kill()));
      const options = { changes, timeoutMs: 10_000, isDryRun: true };
      const [a, b] = await Promise.all(
        survivors.map(({ dataDir }) => editDatabase({ dataDir }, options, plainContext())),
      );
      isEqual = a!.notes.at(-1) === b!.notes.at(-1);
    }
    for (const { dataDir } of survivors) await edit(dataDir, changes);
    servers = await startCluster('3.6', survivors);
    await withRetries(() => ask(servers[0]!, ['put', 'later', 'v']));
    for (const server of servers) {
      assert.deepEqual(await withRetries(() => keysOf(server)), ['before', 'later']);
      const { stdout } = await withRetries(() => ask(server, ['member', 'list']));
      assert.deepEqual(stdout.match(/(?<=started, )\w+/g)!.sort(), ['a', 'b']);
    }
  },
);

/** Repeats a request that an election on a busy machine has failed. */
async function withRetries<T>(request: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      if (attempt === 10) throw error;
    }
  }
}
