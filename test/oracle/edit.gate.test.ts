// Edits the directories of real servers. etcd must serve the edit after a restore by either tool.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { grantLease } from '../../src/client/kv.ts';
import { withClient } from '../../src/client/with-client.ts';
import { plainContext } from '../../src/context.ts';
import { compareMembers } from '../../src/commands/compare/compare.ts';
import { editDatabase, type EditResult } from '../../src/commands/edit/edit.ts';
import type { EditChanges } from '../../src/commands/edit/changes.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { scratch } from '../support/scratch.ts';
import {
  ask,
  type EtcdServer,
  freeMemberPorts,
  getAll,
  hashKv,
  skipReason,
  snapshotSave,
  startCluster,
  type Target,
} from './etcd.ts';
import { restoreSingle, serve, startQuick } from './healthy.ts';
import { QUICK } from './server.ts';

const QUOTA = 1 << 20;
const CHEAP_PASSWORDS = ['--bcrypt-cost=4'];

async function edit(dataDir: string, changes: EditChanges): Promise<EditResult & { output: string }> {
  const output = `${dataDir}.db`;
  return { ...(await editDatabase(dataDir, { changes, output }, plainContext())), output };
}

/** Restores all members next to the backup, and returns the directory of each by its name. */
async function restoreAll(backup: string): Promise<(name?: string) => string> {
  await restoreSnapshot(backup, { target: { allMembers: `${backup}.out` }, bump: 0 }, plainContext());
  return (name = 'default') => join(`${backup}.out`, `${name}.etcd`);
}

async function assertGood(path: string): Promise<void> {
  const { verdict, findings, origin } = await verify(path);
  assert.match(verdict, /^GOOD/, JSON.stringify(findings));
  assert.equal(origin, undefined);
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
    const options = {
      name: 'default',
      ports: await freeMemberPorts(),
      args: [`--quota-backend-bytes=${QUOTA}`],
    };
    const old = join(scratch(t), 'data');
    const lease = await serve(version, { ...options, dataDir: old }, async (server) => {
      const id = await fill(server);
      // The server may raise the alarm after it has rejected the write.
      while (!(await ask(server, ['alarm', 'list'])).stdout.includes('NOSPACE'));
      return id;
    });
    const changes = { revokeLeases: [lease], deletePrefixes: [Buffer.from('events/')], disarm: true };
    const report = await edit(old, { ...changes, compact: 'latest' });
    const dataDir = (await restoreAll(report.output))();
    await serve(version, { ...options, dataDir }, async (server) => {
      assert.deepEqual(await keysOf(server), ['kept']);
      assert.equal((await ask(server, ['alarm', 'list'])).stdout, '');
      assert.match((await ask(server, ['lease', 'list'])).stdout, /found 0 leases/);
      const { header, hash, compactRevision } = await hashKv(server);
      assert.deepEqual(
        [header.revision, compactRevision, hash],
        [report.revision, report.revision, report.hashKv],
      );
      await ask(server, ['put', 'later', 'v']);
    });
    await assertGood(dataDir);
  });

  test(`etcd ${version} accepts only the new password after a kill and an edit`, { skip }, async (t) => {
    const options = { name: 'default', ports: await freeMemberPorts(), args: CHEAP_PASSWORDS };
    const old = join(scratch(t), 'data');
    const first = await startQuick(version, { ...options, dataDir: old, unsafeNoFsync: false });
    t.after(() => first.kill());
    await enableAuth(first);
    await ask({ ...first, user: 'root:old' }, ['put', 'k', 'v']);
    await first.kill();
    const { output } = await edit(old, { password: { user: 'root', password: 'new' } });
    await serve(version, { ...options, dataDir: (await restoreAll(output))() }, async (server) => {
      assert.deepEqual(await keysOf({ ...server, user: 'root:new' }), ['k']);
      await assert.rejects(keysOf({ ...server, user: 'root:old' }), /authentication failed/);
    });
  });

  test(`the origin record is void after a restore by etcdutl ${version}`, { skip }, async (t) => {
    const folder = scratch(t);
    const options = { ports: await freeMemberPorts(), args: CHEAP_PASSWORDS };
    await serve(version, { ...options, dataDir: join(folder, 'old') }, enableAuth);
    const { output } = await edit(join(folder, 'old'), { disableAuth: true });
    const restored = { ports: options.ports, dataDir: join(folder, 'new') };
    await restoreSingle(version, output, restored);
    await serve(version, restored, async (server) => {
      await ask(server, ['put', 'k', 'v']);
      await snapshotSave(server, join(folder, 'later.db'));
    });
    for (const name of ['new', 'later.db']) await assertGood(join(folder, name));
  });
}

test('three killed members keep their last acknowledged write', { skip: skipReason('3.6') }, async (t) => {
  const folder = scratch(t);
  const members = [];
  for (const name of ['a', 'b', 'c'])
    members.push({ name, dataDir: join(folder, name), ports: await freeMemberPorts(), args: QUICK });
  let servers = await startCluster('3.6', members);
  t.after(() => Promise.all(servers.map((server) => server.kill())));
  // A member writes its commit index only with the next entry, so the last put is not known to be committed.
  for (const key of ['gone', 'kept', 'last']) await withRetries(() => ask(servers[0]!, ['put', key, 'v']));
  await Promise.all(servers.map((server) => server.kill()));
  const paths = members.map(({ dataDir }) => dataDir);
  const { ranking } = await compareMembers(paths, plainContext());
  const report = await edit(ranking[0]!.member.path, { deleteKeys: [Buffer.from('gone')] });
  const dirOf = await restoreAll(report.output);
  const restored = members.map((member) => ({ ...member, dataDir: dirOf(member.name) }));
  servers = await startCluster('3.6', restored);
  for (const server of servers) {
    assert.deepEqual(await withRetries(() => keysOf(server)), ['kept', 'last']);
    assert.equal((await hashKv(server)).hash, report.hashKv);
  }
});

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
