// Follows the hints of `upgrade check`. Afterwards the directory must be ready, and the real target must start.
// @needs etcd
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { encodeMember } from '../../src/format/proto/member-json.ts';
import { fixture } from '../support/fixtures.ts';
import type { FindingJson } from '../../src/ui/report-entry.ts';
import { copyFixture, copyMember, editRows } from '../support/member-copy.ts';
import { runMigrate } from '../support/migration.ts';
import { until } from '../support/wait.ts';
import {
  ask,
  type EtcdServer,
  etcdutl,
  freeMemberPorts,
  peerUrlOf,
  skipReason,
  startCluster,
  startEtcd,
  type StartOptions,
  succeeded,
} from './etcd.ts';
import { assertReady, assertRight, type Target, verdictOn } from './upgrade-verdict.ts';

const TARGETS: readonly Target[] = ['3.5', '3.6', '3.7'];
const skip = TARGETS.map((version) => skipReason(version)).find((reason) => reason !== false) ?? false;

let folder = '';
before(() => {
  folder = mkdtempSync(join(tmpdir(), 'etcdkit-cures-'));
});
after(() => rmSync(folder, { recursive: true, force: true }));

/** Runs an etcd version briefly on the directory. */
async function runOnce(
  t: TestContext,
  version: Target,
  dataDir: string,
  more: Partial<StartOptions> = {},
): Promise<void> {
  const server = await startEtcd(version, { dataDir, unsafeNoFsync: true, ...more });
  t.after(() => server.kill());
  await ask(server, ['put', 'a', 'b']);
  await server.stop();
}

const zombie = encodeMember({
  id: 77n,
  peerUrls: ['http://127.0.0.1:9'],
  isLearner: false,
  name: 'gone',
  clientUrls: [],
});

describe('following a hint resolves the finding', { skip, concurrency: 3 }, () => {
  test('3.5 to 3.6 to 3.7 in quick succession: a snapshot supersedes the v2 requests', async (t) => {
    const dataDir = join(folder, 'hurry');
    const ports = await freeMemberPorts();
    await runOnce(t, '3.5', dataDir, { ports });
    await runOnce(t, '3.6', dataDir, { ports });
    const findObstacle = async (targetRelease?: string): Promise<FindingJson | undefined> =>
      (await verdictOn(dataDir, '3.7', { targetRelease })).findings.find(
        ({ code }) => code === 'upgrade.v2-request',
      );
    for (const release of [undefined, '3.7.3'])
      assert.match((await findObstacle(release))!.hint!, /^upgrade to etcd 3\.7\.4 or later/);
    assert.equal(await findObstacle('3.7.4'), undefined);
    const copy = copyMember(folder, join(dataDir, 'member'), 'hurry-copy');
    assert.deepEqual(await assertRight(copy, '3.7', { start: { ports } }), []);
    await runOnce(t, '3.6', dataDir, { ports, snapshotCount: 1 });
    assert.equal(await findObstacle(), undefined);
    assert.deepEqual(await assertRight(dataDir, '3.7', { start: { ports } }), []);
  });

  test('a removed member: a newer 3.5 repairs the database', async (t) => {
    const dataDir = copyFixture(folder, '3.5', 'zombie');
    await editRows(dataDir, 'members', { '4d': zombie });
    assert.equal((await verdictOn(dataDir, '3.6')).findings[0]?.code, 'upgrade.membership');
    await runOnce(t, '3.5', dataDir);
    assert.deepEqual(await assertRight(dataDir, '3.6'), []);
  });

  test('a removed member after the upgrade to 3.6: migrate repairs the database', async () => {
    const dataDir = copyFixture(folder, '3.6', 'brought');
    await editRows(dataDir, 'members', { '4d': zombie });
    assert.equal((await verdictOn(dataDir, '3.7')).findings[0]?.code, 'upgrade.membership');
    await runMigrate(dataDir, '3.6', { fixClusterVersion: true });
    assert.deepEqual(await assertRight(dataDir, '3.7'), []);
  });

  test('a database at its quota, and the resulting alarm', async () => {
    const dataDir = copyFixture(folder, '3.6', 'full');
    const full = { start: { args: ['--quota-backend-bytes=16384'] }, check: { quotaBytes: 16384 } };
    assert.deepEqual(await assertRight(dataDir, '3.7', full), ['upgrade.size']);
    assert.deepEqual(await assertRight(dataDir, '3.7'), ['upgrade.alarm']);
  });

  test('checks a running member in its current state', async (t) => {
    const dataDir = join(folder, 'running');
    const server = await startEtcd('3.6', { dataDir, unsafeNoFsync: true, snapshotCount: 5 });
    t.after(() => server.kill());
    for (let i = 0; i < 8; i++) {
      await ask(server, ['put', 'a', String(i)]);
      const report = await verdictOn(dataDir, '3.7');
      assertReady(report);
      assert.ok(report.running);
    }
  });

  const restored = TARGETS.flatMap((from) => TARGETS.map((to) => ({ from, to })));
  for (const { from, to } of restored) {
    test(`a backup of ${from}, restored by the tools of ${to}`, async () => {
      const backup = fixture(`snap/snap-${from}.db`);
      const report = await verdictOn(backup, to);
      const dataDir = join(folder, `restored-${from}-${to}`);
      const ports = await freeMemberPorts();
      const url = peerUrlOf(ports);
      const names = ['--name=m1', `--initial-cluster=m1=${url}`, `--initial-advertise-peer-urls=${url}`];
      await succeeded(etcdutl(to, ['snapshot', 'restore', backup, `--data-dir=${dataDir}`, ...names]));
      const codes = await assertRight(dataDir, to, { start: { ports, name: 'm1' } });
      assert.equal(report.findings.length === 0, codes.length === 0);
    });
  }
});

interface Cluster {
  members: (StartOptions & { name: string })[];
  servers: EtcdServer[];
}

async function makeCluster(
  t: TestContext,
  version: Target | '3.4',
  name: string,
  writeCount = 40,
): Promise<Cluster> {
  const members: Cluster['members'] = [];
  for (const id of ['a', 'b', 'c']) {
    const ports = await freeMemberPorts();
    members.push({
      name: id,
      dataDir: join(folder, `${name}-${id}`),
      ports,
      ...(writeCount > 10 && { snapshotCount: 10 }),
    });
  }
  const initialCluster = members.map((one) => `${one.name}=${peerUrlOf(one.ports!)}`).join(',');
  const placed = members.map((one) => ({ ...one, initialCluster, env: { ETCD_VERIFY: '' } }));
  const servers = await startCluster(version, placed);
  t.after(() => Promise.all(servers.map((server) => server.kill())));
  for (let i = 0; i < writeCount; i++) await ask(servers[0]!, ['put', `k${i}`, 'x']);
  return { members: placed, servers };
}

test('skipping a minor version in a cluster gives the new member a wrong list', { skip }, async (t) => {
  const { members, servers } = await makeCluster(t, '3.5', 'skipping');
  await servers[2]!.stop();
  const { findings } = await verdictOn(members[2]!.dataDir, '3.7');
  assert.deepEqual(
    findings.filter(({ severity }) => severity === 'fatal').map(({ code }) => code),
    ['upgrade.order'],
  );
  const upgraded = await startEtcd('3.7', members[2]!);
  t.after(() => upgraded.kill());
  await servers[1]!.stop();
  const again = await startEtcd('3.5', { ...members[1]!, name: 'renamed' });
  t.after(() => again.kill());
  await ask(upgraded, ['put', 'a', 'b']);
  // etcd 3.7 skips the v2 request with which a member of 3.5 publishes itself. Before 3.7.4, it exits there.
  assert.match((await ask(again, ['member', 'list'])).stdout, /renamed/);
  assert.doesNotMatch((await ask(upgraded, ['member', 'list'])).stdout, /renamed/);
});

test('on three members, one hint of check and migrate resolves the v2 requests', { skip }, async (t) => {
  const { members, servers } = await makeCluster(t, '3.5', 'requests', 1);
  const restart = async (at: number, version: Target, more: Partial<StartOptions> = {}): Promise<void> => {
    await servers[at]!.stop();
    servers[at] = await startEtcd(version, { ...members[at]!, ...more });
    await ask(servers[at], ['put', 'a', 'b']);
  };
  for (const at of members.keys()) await restart(at, '3.6');
  for (const [at, { dataDir }] of members.entries()) {
    await until(async () => (await verdictOn(dataDir, '3.7')).storageVersion === '3.6.0');
    await servers[at]!.stop();
    const { findings } = await verdictOn(dataDir, '3.7');
    const { hint } = findings.find(({ code }) => code === 'upgrade.v2-request')!;
    const cure = /^(?:or, )?on each member in turn, start etcd 3\.6 with --snapshot-count=1, write a key/m;
    assert.match(hint!, cure);
    assert.doesNotMatch(hint!, /etcdkit migrate/);
    await assert.rejects(runMigrate(dataDir, '3.7', { fixClusterVersion: true }), { hint: cure });
    await restart(at, '3.6', { snapshotCount: 1 });
    await restart(at, '3.6');
  }
  for (const [at, { dataDir }] of members.entries()) {
    assertReady(await verdictOn(dataDir, '3.7'));
    await restart(at, '3.7');
  }
});

test('no server keeps running on the directory of a removed member', { skip }, async (t) => {
  const { members, servers } = await makeCluster(t, '3.6', 'removed');
  const list = (await ask(servers[0]!, ['member', 'list'])).stdout;
  const id = /^([0-9a-f]+), started, c,/m.exec(list)![1]!;
  // Its peers must have been connected for five seconds.
  await delay(6000);
  // A follower can be cut off before it learns that its removal is committed. Only the leader accepts this command.
  await Promise.any(servers.map((server) => ask(server, ['move-leader', id])));
  await ask(servers[2]!, ['member', 'remove', id]);
  await delay(3000);
  await servers[2]!.stop();
  const { findings } = await verdictOn(members[2]!.dataDir, '3.7');
  assert.match(findings[0]!.message, /which the cluster has removed/);
  await assert.rejects(async () => (await startEtcd('3.7', members[2]!)).kill());
});

for (const hasWrite of [false, true])
  test(
    `foresees whether 3.5 marks members of 3.4 as removed, ${hasWrite ? 'with' : 'without'} a write since they joined`,
    { skip: skip || skipReason('3.4') },
    async (t) => {
      const { members, servers } = await makeCluster(t, '3.4', `marked-${hasWrite}`, Number(hasWrite));
      const assertMarked = async (to: Target, isMarked: boolean): Promise<void> => {
        for (const { dataDir } of members) {
          const { findings } = await verdictOn(dataDir, to);
          assert.equal(
            findings.some(({ code }) => code === 'upgrade.marked-removed'),
            isMarked,
            to,
          );
        }
      };
      const readAndStop = async (running: EtcdServer[]): Promise<void> => {
        t.after(() => Promise.all(running.map((server) => server.kill())));
        for (const server of running) await ask(server, ['get', 'k0']);
        for (const server of running) await server.stop();
      };
      await readAndStop(servers);
      await assertMarked('3.5', !hasWrite);
      // A raft snapshot supersedes the v2 requests that /health of 3.4 has written.
      await readAndStop(
        await startCluster(
          '3.5',
          members.map((one) => ({ ...one, snapshotCount: 1 })),
        ),
      );
      await assertMarked('3.6', !hasWrite);
      for (const { dataDir } of members) await runMigrate(dataDir, '3.6', { fixClusterVersion: true });
      await assertMarked('3.6', false);
      await readAndStop(await startCluster('3.6', members));
    },
  );
