import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify } from '../../../../src/check/verify.ts';
import { plainContext } from '../../../../src/context.ts';
import { prepareHost } from '../../../../src/commands/restore/host/host.ts';
import { restoreOnHost } from '../../../../src/commands/restore/restore.ts';
import type { RestoreRequest } from '../../../../src/commands/restore/request.ts';
import type { RestoreResult } from '../../../../src/commands/restore/result.ts';
import type { RestoreTarget } from '../../../../src/output/member-target.ts';
import { buildDatabase, deletion, metaRows, put, sealed, text } from '../../../store/database-builder.ts';
import { pod } from '../../../support/doctor-facts.ts';
import { hostTree, podManifest } from '../../../support/host-trees.ts';

const PASSWORD = 'hunter2';
const HASH = createHash('sha256').update(PASSWORD).digest('hex').slice(0, 12);

/** Returns a server of RKE2 with this etcd, and a function that restores a backup of etcd 3.7 or 3.6 on it. */
function serverWith(t: TestContext, image: string, storageVersion: string) {
  const records = [put(2, `/bootstrap/${HASH}`), put(3, 'a key'), deletion(4, 'a key')];
  const buckets = { meta: metaRows({ storageVersion: text(storageVersion) }) };
  const root = hostTree(t, {
    'var/lib/rancher/rke2/server/db/etcd/config': 'name: a',
    'var/lib/rancher/rke2/server/token': PASSWORD,
    'var/lib/rancher/rke2/agent/pod-manifests/etcd.yaml': podManifest({ args: [], image }),
    'b.db': sealed(buildDatabase({ records, buckets })),
  });
  const base = { root, target: { allMembers: root } };
  const restore = (options: Partial<RestoreRequest> = {}, context = plainContext()): Promise<RestoreResult> =>
    restoreOnHost(join(root, 'b.db'), { ...base, ...options }, context);
  return { root, restore };
}

for (const [server, given, targetVersion, written] of [
  ['3.6', '3.7', undefined, '3.6'],
  ['3.7', '3.6', undefined, '3.6'],
  ['3.6', '3.6', '3.7', '3.7'],
] as const)
  test(`writes a backup of ${given} as ${written} for an RKE2 with etcd ${server}`, async (t) => {
    const { restore } = serverWith(t, `etcd:v${server}.4-k3s1`, `${given}.0`);
    const { output: backup } = await restore(targetVersion && { targetVersion });
    assert.equal((await verify(backup!)).facts.storageVersion, `${written}.0`);
  });

test('writes the wanted state and revision, each time to a new backup', async (t) => {
  const { restore } = serverWith(t, 'etcd:v3.6.4', '3.6.0');
  const reports = [await restore(), await restore({ bump: 0, until: { deletedKey: 'a key' } })];
  const written = await Promise.all(reports.map(({ output }) => verify(output!)));
  assert.deepEqual(
    written.map(({ facts }) => facts.revision),
    [reports[0]!.bump!.newRevision, 3],
  );
});

test('leaves no backup after a dry run, and reports flags without effect', async (t) => {
  const { root, restore } = serverWith(t, 'etcd:v3.6.4', '3.6.0');
  const notices: string[] = [];
  const context = plainContext({ notice: (line) => void notices.push(line) });
  const report = await restore({ dryRun: true, initialCluster: 'a=http://a:2380,b=http://b:2380' }, context);
  assert.deepEqual([readdirSync(root), report.members, report.steps], [['b.db', 'var'], [], []]);
  assert.match(notices.join(), /the flags for members have no effect/);
});

test('restores in place only together with the WAL of the host', async (t) => {
  const root = hostTree(t, pod('--wal-dir=/var/lib/etcd/w'));
  const dataDir = join(root, 'var/lib/etcd');
  const prepare = (target: RestoreTarget): Promise<unknown> => prepareHost({ root, target }, plainContext());
  await assert.rejects(prepare({ dataDir }), { code: 'restore.target-exists' });
  assert.ok(await prepare({ dataDir, walDir: join(dataDir, 'w') }));
  assert.ok(await prepare({ dataDir: join(root, 'new') }));
});

test('writes nothing into server/db, and no backup for another token', async (t) => {
  const { root, restore } = serverWith(t, 'etcd:v3.6.4', '3.6.0');
  const server = join(root, 'var/lib/rancher/rke2/server');
  for (const target of [{ dataDir: join(server, 'db/new') }, { allMembers: join(server, 'db') }])
    await assert.rejects(restore({ target }), { code: 'restore.handover' });
  writeFileSync(join(server, 'token'), 'another');
  await assert.rejects(restore(), { code: 'restore.token' });
  assert.deepEqual(readdirSync(root), ['b.db', 'var']);
});
