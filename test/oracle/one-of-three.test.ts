// Changes the files of one stopped member while the other two serve a client. Afterwards the member leads, and sends a
// raft snapshot to a new member. All members must then agree. A change that cannot pass this must be refused.
// @needs etcd
import assert from 'node:assert/strict';
import { copyFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { encodeMember } from '../../src/format/proto/member-json.ts';
import { defrag } from '../../src/commands/defrag/command.ts';
import type { MigrateOptions } from '../../src/commands/migrate/migrate.ts';
import { editRows, treeOf } from '../support/member-copy.ts';
import { databaseOf, runMigrate } from '../support/migration.ts';
import { openAt } from '../support/opened-member.ts';
import { until } from '../support/wait.ts';
import { BusyCluster, clusterVersionOf, type Stop } from './busy-cluster.ts';
import { ask, BUILT_VERSIONS, skipReason, type Version } from './etcd.ts';

const skip = BUILT_VERSIONS.map((version) => skipReason(version)).find((reason) => reason !== false) ?? false;
const STOPS: readonly Stop[] = ['SIGTERM', 'SIGKILL'];
/** A restarted member can then send a raft snapshot, because it has dropped its older entries. */
const SNAPSHOTS = { snapshotCount: 50 };
const FIX = { fixClusterVersion: true };

/** Stops the first member, changes its files, and starts it with `version`. */
async function changeOne(
  cluster: BusyCluster,
  how: Stop,
  version: Version,
  change: (dataDir: string) => Promise<unknown>,
): Promise<void> {
  await cluster.stop(0, how);
  await change(cluster.members[0]!.dataDir);
  await cluster.start(0, version);
  await cluster.write();
}

async function assertSafe(cluster: BusyCluster): Promise<void> {
  await cluster.replace(1, 0);
  await cluster.assertAgreement();
}

/** Defragments as in the runbook disk-full. */
async function defragElsewhere(dataDir: string): Promise<void> {
  const output = `${dataDir}.small.db`;
  await defrag(databaseOf(dataDir), { output });
  copyFileSync(output, databaseOf(dataDir));
  rmSync(output);
}

async function assertRefused(dataDir: string, to: Version, options: Partial<MigrateOptions>): Promise<void> {
  const before = treeOf(dataDir);
  await assert.rejects(runMigrate(dataDir, to, options), { code: 'migrate.diverges' });
  assert.deepEqual(treeOf(dataDir), before);
}

for (const version of BUILT_VERSIONS) {
  test(`defrag is safe on ${version}`, { skip }, async (t) => {
    const cluster = await BusyCluster.start(t, version, SNAPSHOTS);
    await changeOne(cluster, 'SIGTERM', version, (dataDir) => defrag(dataDir));
    await changeOne(cluster, 'SIGKILL', version, (dataDir) => defrag(dataDir));
    await changeOne(cluster, 'SIGKILL', version, async (dataDir) => {
      await defrag(databaseOf(dataDir), { inPlace: true });
      await defragElsewhere(dataDir);
    });
    await assertSafe(cluster);
  });
}

for (const how of STOPS) {
  for (const started of ['3.6', '3.5'] as const) {
    test(`migrate from 3.5 to 3.6 is safe after ${how}, started as ${started}`, { skip }, async (t) => {
      const cluster = await BusyCluster.start(t, '3.5', SNAPSHOTS);
      await changeOne(cluster, how, started, (dataDir) => runMigrate(dataDir, '3.6'));
      await assertSafe(cluster);
    });
  }
}

test('migrate from 3.6 to 3.7 is refused, and the member upgrades without it', { skip }, async (t) => {
  const cluster = await BusyCluster.start(t, '3.6', SNAPSHOTS);
  await changeOne(cluster, 'SIGKILL', '3.7', (dataDir) => assertRefused(dataDir, '3.7', { force: true }));
  await assertSafe(cluster);
});

test('correcting the member rows is safe on one member at a time', { skip }, async (t) => {
  const cluster = await BusyCluster.start(t, '3.6', SNAPSHOTS);
  const gone = { id: 77n, peerUrls: ['http://127.0.0.1:9'], isLearner: false, name: 'gone', clientUrls: [] };
  for (const [index, { dataDir }] of cluster.members.entries()) {
    await cluster.stop(index, 'SIGTERM');
    await editRows(dataDir, 'members', { '4d': encodeMember(gone) });
    await cluster.start(index, '3.6');
  }
  for (const [index, { dataDir }] of cluster.members.entries()) {
    await cluster.stop(index, index === 0 ? 'SIGKILL' : 'SIGTERM');
    assert.match((await runMigrate(dataDir, '3.6', FIX)).fixes.join(), /4d is no longer a member/);
    await cluster.start(index, '3.6');
  }
  await assertSafe(cluster);
});

for (const [from, to] of [
  ['3.6', '3.5'],
  ['3.7', '3.6'],
] as const) {
  test(`migrate from ${from} to ${to} is refused, with and without the fix`, { skip }, async (t) => {
    const cluster = await BusyCluster.start(t, from, SNAPSHOTS);
    await changeOne(cluster, 'SIGKILL', from, async (dataDir) => {
      await assertRefused(dataDir, to, { ...FIX, force: true });
      await assertRefused(dataDir, to, { force: true });
    });
    await assertSafe(cluster);
  });

  test(`migrate from ${from} to ${to} is safe after \`downgrade enable\``, { skip }, async (t) => {
    const cluster = await BusyCluster.start(t, from, SNAPSHOTS);
    await cluster.lead(0);
    await ask(cluster.servers[0]!, ['downgrade', 'enable', to]);
    for (const server of cluster.servers)
      await until(async () => (await clusterVersionOf(server)) === `${to}.0`, 50);
    await cluster.write(2 * SNAPSHOTS.snapshotCount);
    for (const [index, { dataDir }] of cluster.members.entries()) {
      await cluster.stop(index, index === 0 ? 'SIGKILL' : 'SIGTERM');
      assert.deepEqual((await runMigrate(dataDir, to, FIX)).fixes, []);
      await cluster.start(index, to);
    }
    // No member can join until etcd has ended the downgrade.
    for (const { peerUrl } of cluster.servers)
      await until(async () => (await (await fetch(`${peerUrl}/downgrade/enabled`)).text()) === 'false', 50);
    await assertSafe(cluster);
  });
}

test('migrate refuses to discard v2 keys, and serve refuses to start', { skip }, async (t) => {
  const cluster = await BusyCluster.start(t, '3.5', { ...SNAPSHOTS, args: ['--enable-v2'] });
  assert.ok((await fetch(`${cluster.servers[0]!.endpoint}/v2/keys/key?value=1`, { method: 'PUT' })).ok);
  await cluster.write(2 * SNAPSHOTS.snapshotCount);
  await changeOne(cluster, 'SIGKILL', '3.5', async (dataDir) => {
    await assertRefused(dataDir, '3.6', { ...FIX, force: true });
    const before = treeOf(dataDir);
    await assert.rejects(openAt(dataDir, { name: 'a' }), { code: 'server.cluster' });
    assert.deepEqual(treeOf(dataDir), before);
  });
  await assertSafe(cluster);
});
