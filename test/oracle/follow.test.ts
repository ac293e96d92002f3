/** `backup --follow` under the faults of three real members. Each result must have the hash that real etcd had. */
// @needs etcd
import assert from 'node:assert/strict';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { recover } from '../../src/index.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import {
  ask,
  endpointStatus,
  etcdctl,
  etcdutl,
  type EtcdServer,
  freeMemberPorts,
  peerUrlOf,
  runLoad,
  skipReason,
  snapshotSave,
  startEtcd,
  succeeded,
  type Version,
} from './etcd.ts';
import { FollowJob, recoverTruth, write } from './followed-cluster.ts';

const NAMES = ['a', 'b', 'c'] as const;
type Name = (typeof NAMES)[number];

/** etcd keeps 5,000 entries for a slow follower. After more, it sends a raft snapshot. */
const WRITES_TO_SNAPSHOT = 5600;

async function startMembers(t: TestContext, version: Version) {
  const root = scratch(t);
  const ports = { a: await freeMemberPorts(), b: await freeMemberPorts(), c: await freeMemberPorts() };
  const initialCluster = NAMES.map((name) => `${name}=${peerUrlOf(ports[name])}`).join();
  const servers = {} as Record<Name, EtcdServer>;
  const start = async (...names: Name[]): Promise<void> => {
    const args = ['--heartbeat-interval=50', '--election-timeout=1000'];
    const options = { initialCluster, args, snapshotCount: 200 };
    const startOne = async (name: Name): Promise<void> => {
      servers[name] = await startEtcd(version, {
        ...options,
        name,
        dataDir: join(root, name),
        ports: ports[name],
      });
    };
    await Promise.all(names.map(startOne));
  };
  const kill = async (...names: Name[]): Promise<unknown> =>
    Promise.all(names.map((name) => servers[name].kill()));
  await start(...NAMES);
  t.after(() => kill(...NAMES));
  return { root, servers, start, kill, initialCluster, folder: join(root, 'backups') };
}

for (const version of ['3.5', '3.6', '3.7'] as const)
  test(`follows a member of etcd ${version} through each fault`, { skip: skipReason(version) }, async (t) => {
    const { root, servers, start, kill, initialCluster, folder } = await startMembers(t, version);
    await write(servers.a);
    let job = new FollowJob(t, servers.a, folder);
    const countStreams = (): number =>
      new Set(readdirSync(join(folder, 'pieces')).map((name) => /-a-(\w+)/.exec(name)?.[1])).size;
    const expectTruth = async (through: Name = 'b'): Promise<void> => {
      await job.catchUp();
      const truth = await write(servers[through]);
      await job.catchUp();
      assert.deepEqual(await recoverTruth(t, folder), truth);
    };
    await expectTruth();

    await t.test('an idle cluster adds no piece, and a time has its state', async () => {
      const [truth, pieces] = [await recoverTruth(t, folder), readdirSync(join(folder, 'pieces'))];
      const time = new Date();
      await job.catchUp();
      assert.deepEqual(readdirSync(join(folder, 'pieces')), pieces);
      await expectTruth();
      assert.deepEqual(await recoverTruth(t, folder, { until: time }), truth);
    });

    await t.test('the member is killed, and shows as lag until it is back', async () => {
      const truth = await recoverTruth(t, folder);
      await kill('a');
      await until(async () => (await etcdctl(version, ['put', 'probe', 'x'], servers.b)).code === 0);
      await until(() => job.read('follow_lag_seconds') > 2);
      assert.deepEqual(await recoverTruth(t, folder), truth);
      await start('a');
      await expectTruth();
      assert.equal(countStreams(), 1);
    });

    await t.test('it is a leader that is cut off, and its entries are overwritten', async () => {
      const { header } = await endpointStatus(servers.a);
      const endpoint = NAMES.map((name) => servers[name].endpoint).join();
      await ask({ version, endpoint }, ['move-leader', header.memberId.toString(16)]);
      const truth = await recoverTruth(t, folder);
      await kill('b', 'c');
      await etcdctl(version, ['--command-timeout=500ms', 'put', 'never', 'committed'], servers.a);
      await until(() => job.read('follow_lag_seconds') > 2);
      assert.deepEqual(await recoverTruth(t, folder, { keepTail: true }), truth);
      await kill('a');
      await start('b', 'c');
      await write(servers.b);
      await start('a');
      await expectTruth();
      assert.equal((await ask(servers.a, ['get', 'never'])).stdout, '');
    });

    await t.test('it receives a raft snapshot', async () => {
      const count = countStreams();
      await kill('a');
      await until(async () => (await etcdctl(version, ['put', 'probe', 'x'], servers.b)).code === 0);
      await runLoad(servers.b, {
        kind: 'bench',
        revisions: WRITES_TO_SNAPSHOT,
        keys: 100,
        valueMin: 100,
        valueMax: 120,
      });
      await start('a');
      await expectTruth();
      assert.ok(countStreams() > count);
    });

    await t.test('the job is killed, and a second host follows too', async () => {
      await job.stop('SIGKILL');
      await write(servers.b);
      const other = new FollowJob(t, servers.c, folder);
      job = new FollowJob(t, servers.a, folder);
      await other.catchUp();
      await expectTruth();
      await other.stop('SIGKILL');
      await expectTruth();
    });

    await t.test('a missing piece is a loss', async () => {
      const before = readdirSync(join(folder, 'pieces'));
      await expectTruth();
      const path = join(
        folder,
        'pieces',
        readdirSync(join(folder, 'pieces'))
          .sort()
          .find((name) => !before.includes(name))!,
      );
      await expectTruth();
      renameSync(path, `${path}.away`);
      assert.equal((await recover(folder)).verdict, 'partial');
      renameSync(`${path}.away`, path);
    });

    await t.test('the cluster is restored under the same id', async () => {
      const backup = join(root, 'backup.db');
      await snapshotSave(servers.a, backup);
      await expectTruth();
      await kill(...NAMES);
      for (const name of NAMES) {
        const { dataDir, peerUrl } = servers[name];
        rmSync(dataDir, { recursive: true });
        const flags = [`--name=${name}`, `--data-dir=${dataDir}`, `--initial-cluster=${initialCluster}`];
        await succeeded(
          etcdutl(version, [
            'snapshot',
            'restore',
            backup,
            ...flags,
            `--initial-advertise-peer-urls=${peerUrl}`,
          ]),
        );
      }
      await start(...NAMES);
      // The other host has a backup of the abandoned history.
      const exclude = ['*-c-r*'];
      // The first backup can have too few writes in common with the WAL.
      await until(async () => {
        const truth = await write(servers.b);
        await job.catchUp();
        const options = { exclude, until: truth.revision };
        if ((await recover(folder, options)).verdict === 'partial') return false;
        assert.deepEqual(await recoverTruth(t, folder, options), truth);
        return true;
      });
    });
  });
