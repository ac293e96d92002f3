// The state at a compacted point equals what real etcd served at that revision, for seeded histories with backups.
// @needs etcd
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Client } from '../../src/client/client.ts';
import { backup } from '../../src/index.ts';
import { runCommand } from '../support/command.ts';
import * as fc from '../support/fast-check.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { keyValue } from '../../src/format/proto/mvccpb.ts';
import { type EtcdServer, skipReason, snapshotSave, startAlone, startCluster, type Version } from './etcd.ts';
import { endAfter } from './subject.ts';

const STEP = fc.record({
  kind: fc.constantFrom('put', 'put', 'put', 'put', 'delete', 'range', 'txn', 'lease'),
  key: fc.nat(9).map((number) => Buffer.from(`k${number}`)),
});
const ALL = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) };
const ROUND_COUNT = 3;

/** Writes rounds of random changes, each with a backup in its middle and a compaction at its end. */
async function makeHistory(t: TestContext, { endpoint }: EtcdServer, folder: string, seed: number) {
  const client = new Client({ endpoints: [endpoint], callTimeoutMs: 60_000 });
  t.after(() => client.close());
  const served = new Map<number, string>();
  const backups: Array<{ path: string; revision: number }> = [];
  const steps = await fc.sample(STEP, { seed, numRuns: 20 * ROUND_COUNT });
  for (const [at, { kind, key }] of steps.entries()) {
    const put = { key, value: Buffer.from(`${seed}-${at}`) };
    if (kind === 'delete') await client.call('DeleteRange', { key });
    else if (kind === 'range') await client.call('DeleteRange', { key, rangeEnd: Buffer.from('k8') });
    else if (kind === 'txn')
      await client.call('Txn', {
        success: [{ requestPut: put }, { requestDeleteRange: { key: Buffer.from('x') } }],
      });
    else {
      const { id: lease = 0n } = kind === 'lease' ? await client.call('LeaseGrant', { ttl: 3600n }) : {};
      await client.call('Put', { ...put, lease });
    }
    const { header, kvs } = await client.call('Range', ALL);
    const { revision } = header!;
    served.set(
      revision,
      kvs
        .map((bytes) => keyValue.decode(bytes))
        .map((kv) => `${Buffer.from(kv.key).toString()}\n${Buffer.from(kv.value).toString()}\n`)
        .join(''),
    );
    if (at % 20 === 9) {
      const { output } = await backup(folder, { endpoints: [endpoint] });
      backups.push({ path: output, revision });
    }
    if (at % 20 === 19) await client.call('Compact', { revision: BigInt(revision), physical: true });
  }
  await client.call('Put', { key: Buffer.from('end') });
  return { served, backups };
}

const readAt = (input: string, revision: number, ...flags: string[]) =>
  runCommand(['kv', 'get', input, '', '--prefix', `--rev=${revision}`, ...flags]);

for (const [version, memberCount] of [
  ['3.5', 1],
  ['3.6', 3],
  ['3.7', 1],
] as Array<[Version, number]>)
  test(
    `reads every compacted revision of ${memberCount} members of ${version}`,
    { skip: skipReason(version) },
    async (t) => {
      const root = scratch(t);
      const folder = join(root, 'backups');
      const members = ['a', 'b', 'c']
        .slice(0, memberCount)
        .map((name) => ({ name, dataDir: join(root, name) }));
      const servers = await startCluster(version, members);
      for (const server of servers) endAfter(t, () => server);
      const [{ dataDir }] = servers as [EtcdServer];
      const { served, backups } = await makeHistory(t, servers[0]!, folder, SEED + Number(version.at(-1)));
      const assertStates = async (step: number): Promise<void> => {
        for (const [revision, expected] of [...served].filter((_, at) => at % step === 0)) {
          const { stdout, stderr, exitCode } = await readAt(dataDir, revision, '--backups', folder);
          assert.deepEqual([exitCode, stdout], [0, expected], `${revision}: ${stderr}`);
        }
      };
      await assertStates(5);
      const revision = backups[1]!.revision + 2;
      assert.ok(
        (await readAt(dataDir, revision, '--backups', folder)).stderr.includes(
          `${backups[1]!.path} and the WAL`,
        ),
      );
      assert.match(
        (await readAt(dataDir, revision)).stderr,
        / etcdkit kv get .* --rev \d+ --backups BACKUP-FOLDER$/m,
      );

      const rebuilt = join(root, 'rebuilt.db');
      const recovered = await runCommand([
        'recover',
        dataDir,
        '--backups',
        folder,
        `--until=${revision}`,
        '-o',
        rebuilt,
      ]);
      assert.equal(recovered.exitCode, 0, recovered.stdout + recovered.stderr);
      assert.equal((await readAt(rebuilt, revision)).stdout, served.get(revision));

      await servers[0]!.kill();
      await assertStates(3);
    },
  );

test(
  'chooses within a folder, passes over bad backups, and never shows another state',
  { skip: skipReason('3.6') },
  async (t) => {
    const root = scratch(t);
    const [folder, twins] = [join(root, 'backups'), join(root, 'twins')];
    const first = await startAlone('3.6', { dataDir: join(root, 'twin') });
    endAfter(t, () => first);
    const twin = await makeHistory(t, first, twins, SEED + 100);
    await first.kill();
    const [client, peer] = [first.endpoint, first.peerUrl].map((url) => Number(new URL(url).port));
    const server = await startAlone('3.6', {
      dataDir: join(root, 'data'),
      ports: { client: client!, peer: peer! },
    });
    endAfter(t, () => server);
    const { served, backups } = await makeHistory(t, server, folder, SEED);
    await snapshotSave(server, join(root, 'last.db'));
    await server.stop();
    const [oldest, middle] = backups as [(typeof backups)[0], (typeof backups)[0]];

    assert.equal((await readAt(folder, oldest.revision - 1)).stdout, served.get(oldest.revision - 1));
    const between = await readAt(folder, oldest.revision + 1);
    assert.deepEqual([between.exitCode, between.stdout], [1, '']);
    assert.match(
      between.stderr.replaceAll(/\s+/g, ' '),
      new RegExp(`nearest .* are revision ${oldest.revision} and revision \\d+`),
    );

    const wanted = middle.revision + 1;
    const foreign = await readAt(join(root, 'last.db'), twin.backups[1]!.revision, '--backups', twins);
    assert.deepEqual([foreign.exitCode, foreign.stdout], [1, '']);
    mkdirSync(join(root, 'mixed'));
    copyFileSync(oldest.path, join(root, 'mixed/1.db.gz'));
    writeFileSync(join(root, 'mixed/2.db.gz'), readFileSync(middle.path).subarray(0, 400));
    copyFileSync(twin.backups[1]!.path, join(root, 'mixed/3.db.gz'));
    const mixed = await readAt(server.dataDir, wanted, '--backups', join(root, 'mixed'));
    assert.deepEqual([mixed.exitCode, mixed.stdout], [0, served.get(wanted)], mixed.stderr);
    assert.match(mixed.stderr, /3\.db\.gz is skipped[^]*2\.db\.gz is skipped[^]*1\.db\.gz and\s+the\s+WAL/);

    const point = [`--until=${wanted}`, '--backups', folder];
    const restored = join(root, 'restored');
    const restore = await runCommand([
      'restore',
      server.dataDir,
      ...point,
      '--data-dir',
      restored,
      '--bump-revision=0',
    ]);
    assert.equal(restore.exitCode, 0, restore.stderr);
    assert.equal((await readAt(restored, wanted)).stdout, served.get(wanted));
    assert.equal(
      JSON.parse((await runCommand(['drill', folder, `--until=${oldest.revision}`, '--json'])).stdout).path,
      oldest.path,
    );
    const hashOf = async (...words: string[]) =>
      (await runCommand(['hashkv', `--rev=${middle.revision}`, ...words])).stdout;
    assert.equal(await hashOf(server.dataDir, '--backups', middle.path), await hashOf(middle.path));
  },
);
