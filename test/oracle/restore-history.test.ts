/** Starts real etcd on restores that leave out the history. */
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../src/context.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import {
  ask,
  compactPhysically,
  etcdutl,
  freeMemberPorts,
  getAll,
  hashKv,
  peerUrlOf,
  runLoad,
  skipReason,
  snapshotSave,
  startAlone,
  startCluster,
  succeeded,
  type Version,
  VERSIONS,
} from './etcd.ts';

const BUMP = 1000;
const NAMES = ['a', 'b', 'c'];

/** Returns a backup with transactions, deletions, leases and mostly history. */
async function backupOf(t: TestContext, version: Version): Promise<string> {
  const server = await startAlone(version, { dataDir: join(scratch(t), 'data'), unsafeNoFsync: true });
  t.after(() => server.kill());
  await runLoad(server, { kind: 'mixed', operations: 300, seed: 11 });
  await runLoad(server, { kind: 'bench', revisions: 2000, keys: 100 });
  const path = join(scratch(t), 'b.db');
  await snapshotSave(server, path);
  await server.stop();
  return path;
}

for (const version of VERSIONS)
  test(
    `etcd ${version} serves the same keys and leases as with the history`,
    { skip: skipReason(version) },
    async (t) => {
      const backup = await backupOf(t, version);
      const contents = [];
      for (const layout of ['packed', 'preserved'] as const) {
        const [dataDir, ports] = [join(scratch(t), 'data'), await freeMemberPorts()];
        const target = { name: 'm', dataDir, peerUrls: peerUrlOf(ports) };
        const options = { target, initialCluster: `m=${target.peerUrls}`, bump: BUMP, layout };
        assert.equal(
          (await restoreSnapshot(backup, options, plainContext())).omittedCount > 0,
          layout === 'packed',
        );
        const server = await startAlone(version, { name: 'm', dataDir, ports });
        t.after(() => server.kill());
        const { header, kvs } = await getAll(server);
        const leases = (await ask(server, ['lease', 'list'])).stdout.split('\n').sort();
        contents.push({ revision: header.revision, kvs, leases });
      }
      assert.ok(contents[0]!.kvs.some(({ lease }) => lease));
      assert.deepEqual(contents[0], contents[1]);
    },
  );

for (const version of VERSIONS)
  test(
    `etcd ${version} gives a copied and a packed restore the same hash`,
    { skip: skipReason(version) },
    async (t) => {
      const backup = await backupOf(t, version);
      const hashes = [];
      for (const bump of [0, BUMP])
        for (const layout of ['packed', 'preserved'] as const) {
          const [dataDir, ports] = [join(scratch(t), 'data'), await freeMemberPorts()];
          const target = { name: 'm', dataDir, peerUrls: peerUrlOf(ports) };
          const options = { target, initialCluster: `m=${target.peerUrls}`, bump, layout };
          assert.equal((await restoreSnapshot(backup, options, plainContext())).layout, layout);
          const server = await startAlone(version, { name: 'm', dataDir, ports });
          t.after(() => server.kill());
          // A write and its compaction end the one that the bump has scheduled.
          await ask(server, ['put', 'after', 'restore']);
          const { revision } = (await getAll(server)).header;
          if (bump > 0) await compactPhysically(server, revision);
          hashes.push((await hashKv(server)).hash);
          await server.stop();
        }
      assert.deepEqual([hashes[0], hashes[2]], [hashes[1], hashes[3]]);
      assert.notEqual(hashes[0], hashes[2]);
    },
  );

for (const version of ['3.5', '3.6', '3.7'] as const)
  test(
    `etcd ${version} finds no corruption beside a member from etcdutl`,
    { skip: skipReason(version) },
    async (t) => {
      const backup = await backupOf(t, version);
      const ports = await Promise.all(NAMES.map(() => freeMemberPorts()));
      const initialCluster = NAMES.map((name, i) => `${name}=${peerUrlOf(ports[i]!)}`).join(',');
      const checks =
        version === '3.5'
          ? ['--experimental-initial-corrupt-check', '--experimental-corrupt-check-time=1s']
          : ['--feature-gates=InitialCorruptCheck=true', '--corrupt-check-time=1s'];
      const members = NAMES.map((name, i) => ({
        name,
        dataDir: join(scratch(t), 'data'),
        ports: ports[i]!,
        args: checks,
      }));
      for (const { name, dataDir, ports: own } of members) {
        const peerUrls = peerUrlOf(own);
        const flags = [
          `--name=${name}`,
          `--data-dir=${dataDir}`,
          `--initial-cluster=${initialCluster}`,
          `--initial-advertise-peer-urls=${peerUrls}`,
          '--initial-cluster-token=t',
        ];
        const options = {
          target: { name, dataDir, peerUrls },
          initialCluster,
          initialClusterToken: 't',
          bump: BUMP,
        };
        if (name === 'a')
          await succeeded(
            etcdutl(version, [
              'snapshot',
              'restore',
              backup,
              ...flags,
              `--bump-revision=${BUMP}`,
              '--mark-compacted',
            ]),
          );
        else assert.ok((await restoreSnapshot(backup, options, plainContext())).omittedCount > 0);
      }
      const servers = await startCluster(version, members);
      t.after(() => Promise.all(servers.map((server) => server.kill())));
      await ask(servers[0]!, ['put', 'after', 'restore']);
      const passedCount = (): number =>
        servers.flatMap((server) => server.log().match(/finished peer corruption check/g) ?? []).length;
      const before = passedCount();
      await until(() => passedCount() > before + 1);
      const { revision } = (await getAll(servers[0]!)).header;
      const hashes = await Promise.all(servers.map(async (server) => (await hashKv(server, revision)).hash));
      assert.equal(new Set(hashes).size, 1);
      assert.equal((await ask(servers[0]!, ['alarm', 'list'])).stdout, '');
    },
  );
