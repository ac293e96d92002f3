import assert from 'node:assert/strict';
import test from 'node:test';
import { RefusedError } from '../../../src/errors.ts';
import { confChange } from '../../../src/format/proto/raftpb.ts';
import { v2Request } from '../../../src/format/proto/v2pb.ts';
import { plainContext } from '../../../src/context.ts';
import { readDatabaseSchema } from '../../../src/datadir/schema-reader.ts';
import { checkUpgrade } from '../../../src/commands/upgrade-check/upgrade-check.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import type { Version } from '../../../src/store/versions.ts';
import { appendTo, copyFixture, editRows, treeOf } from '../../support/member-copy.ts';
import { databaseOf, runMigrate as run } from '../../support/migration.ts';
import { scratch } from '../../support/scratch.ts';

const BLOCKED = 'migrate.blocked';

/** Appends an entry that adds a second member, and optionally applies it to the database. */
async function addPeer(dataDir: string, { isApplied }: { isApplied: boolean }): Promise<void> {
  const { consistentIndex, term } = readDatabaseSchema(databaseOf(dataDir));
  const index = consistentIndex! + 1;
  const context = Buffer.from('{"id":77,"peerURLs":["http://127.0.0.1:9"]}');
  appendTo(dataDir, (writer) => {
    writer.entry({ type: 1, term: term!, index, data: confChange.encode({ type: 0, nodeId: 77n, context }) });
    writer.state({ term: term!, vote: 0n, commit: index });
  });
  if (!isApplied) return;
  await editRows(dataDir, 'members', { '4d': context });
  await editRows(dataDir, 'meta', { consistent_index: encodeIndex(index) });
}

async function adviceFor(dataDir: string, to: Version): Promise<string> {
  const { findings } = await checkUpgrade(dataDir, { to, quotaBytes: 0, learnersMax: 1 }, plainContext());
  return findings.map(({ hint }) => hint).join('\n');
}

async function assertDiverges(dataDir: string, to: Version, message: RegExp): Promise<void> {
  const before = treeOf(dataDir);
  const hint =
    to === '3.5' ? /^stop all members.*\n  etcdkit recover .*\n.* --target-version 3\.5$/ : /upgrade check/;
  for (const options of [{}, { force: true }, { dryRun: true }]) {
    await assert.rejects(run(dataDir, to, { fixClusterVersion: true, ...options }), (error) => {
      assert.ok(error instanceof RefusedError);
      assert.equal(error.code, 'migrate.diverges');
      assert.match(error.message, message);
      assert.match(error.hint!, hint);
      return true;
    });
  }
  const isDowngrade = readDatabaseSchema(databaseOf(dataDir)).clusterVersion!.slice(0, 3) > to;
  await assert.rejects(run(dataDir, to), { code: isDowngrade ? 'migrate.diverges' : BLOCKED, hint });
  const advice = await adviceFor(dataDir, to);
  assert.match(advice, /stop all members/);
  assert.doesNotMatch(advice, /etcdkit migrate/);
  assert.deepEqual(treeOf(dataDir), before);
}

for (const isApplied of [true, false]) {
  test(`refuses to lower the cluster version if the ${isApplied ? 'database' : 'WAL'} has a peer`, async (t) => {
    const dataDir = copyFixture(scratch(t), '3.6');
    await addPeer(dataDir, { isApplied });
    await assertDiverges(dataDir, '3.5', /^cannot lower the cluster version from 3\.6\.0 on one member/);
  });
}

test('refuses to cancel a downgrade on a member with a peer', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.5');
  await addPeer(dataDir, { isApplied: true });
  await editRows(dataDir, 'cluster', { downgrade: '{"target-version":"3.4.0","enabled":true}' });
  await assertDiverges(dataDir, '3.5', /^cannot cancel the downgrade to 3\.4\.0 on one member/);
});

test('refuses to discard v2 data on a member with a peer', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.5');
  const { consistentIndex, term } = readDatabaseSchema(databaseOf(dataDir));
  const index = consistentIndex! + 1;
  const data = v2Request.encode({ id: 5n, method: 'PUT', path: '/1/foo', val: 'bar' }, { zeros: 'write' });
  appendTo(dataDir, (writer) => writer.entry({ type: 0, term: term!, index, data }));
  await editRows(dataDir, 'meta', { consistent_index: encodeIndex(index) });
  await addPeer(dataDir, { isApplied: true });
  await assertDiverges(dataDir, '3.6', /^cannot discard the v2 data on one member/);
});

for (const from of ['3.5', '3.6'] as const) {
  test(`refuses to raise the storage version from ${from} to 3.7 on a member with a peer`, async (t) => {
    const dataDir = copyFixture(scratch(t), from);
    await addPeer(dataDir, { isApplied: true });
    await assert.rejects(run(dataDir, '3.7', { force: true }), {
      code: 'migrate.diverges',
      message: /^cannot raise the storage version above the cluster version/,
      hint: /^upgrade without migrate.*: etcdkit upgrade check .* --to 3\.7$/,
    });
    await run(dataDir, '3.6');
    await editRows(dataDir, 'members', { ff: '{"id":255,"peerURLs":["http://127.0.0.1:10"]}' });
    assert.match(await adviceFor(dataDir, '3.7'), /--target-version 3\.6 --fix-cluster-version/);
  });
}
