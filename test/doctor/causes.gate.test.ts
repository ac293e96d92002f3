/** Causes each fault in a cluster of real etcd. `doctor` must name it, and its commands must repair the cluster. */
// @needs etcd
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { skipReason, type Version } from '../oracle/cache.ts';
import { assertNoAlarm, examine, ownWarnings, record, runSteps } from '../oracle/doctor-runs.ts';
import { type CausedFault, databaseOf, HOST_FAULTS, overwrite } from '../oracle/host-faults.ts';
import { Site } from '../oracle/host-site.ts';
import { runTool, succeeded } from '../oracle/tools.ts';
import { fullOnly } from '../support/tier.ts';

/** The commands that repair a cluster also run on one with users. */
function listVariants({
  versions = [],
  isRepaired,
}: CausedFault): Array<{ version: Version; hasUsers: boolean }> {
  const all = ['3.6' as const, ...versions];
  return (isRepaired ? [false, true] : [false]).flatMap((hasUsers) =>
    all.map((version) => ({ version, hasUsers })),
  );
}

for (const fault of HOST_FAULTS)
  for (const { version, hasUsers } of listVariants(fault)) {
    const isInGate = fault.isInGate && version === '3.6' && hasUsers === (fault.hasUsersInGate ?? false);
    const skip = (!isInGate && fullOnly) || fault.skip || skipReason(version);
    test(
      `names ${fault.title} as ${fault.id}, with etcd ${version}${hasUsers ? ' and users' : ''}`,
      { skip },
      async (t) => {
        const site = await Site.start(t, fault.layout ?? 'kubeadm', version, fault.flags);
        const [a] = site.nodes;
        if (hasUsers) await site.enableUsers();
        await fault.cause(a, site);
        const report = await examine(a, fault.doctorFlags);
        if (version === '3.6' && !hasUsers) record(fault.title, report, a);
        assert.equal(report.cause?.id, fault.id, report.json);
        a.deleteLog();
        const withoutLog = await examine(a, fault.doctorFlags);
        assert.equal(withoutLog.cause?.id, fault.isOnlyInLog ? undefined : fault.id, withoutLog.json);
        if (!fault.isRepaired) return;
        await runSteps(a, report);
        // The alarm CORRUPT outlasts the member that has caused it.
        const next = await examine(a);
        if (next.cause?.id === 'corrupt-alarm') await runSteps(a, next);
        await site.assertHealthy();
        await assertNoAlarm(a, [], '--compare');
      },
    );
  }

const skip = fullOnly || skipReason('3.6');

for (const layout of ['kubeadm', 'systemd'] as const)
  test(`raises no alarm in the healthy states, with ${layout}`, { skip }, async (t) => {
    const site = await Site.start(t, layout, '3.6');
    const [a, b, c] = site.nodes;
    a.configure({ 'initial-cluster-token': 'another', 'initial-cluster-state': 'existing' });
    if (layout === 'kubeadm') mkdirSync(a.path('/var/lib/etcd/member'), { recursive: true });
    await assertNoAlarm(a);
    // The log then has the fatal line of an earlier start, and the lost connections of a restart.
    await a.stop('SIGTERM');
    a.configure({ 'cert-file': '/etc/kubernetes/pki/etcd/none.crt' });
    await a.failToStart(/fatal/);
    a.configure({ 'cert-file': '/etc/kubernetes/pki/etcd/server.crt' });
    a.start();
    await a.untilServing();
    for (const name of ['server', 'peer']) await a.issue(name);
    await b.changeMembers('add', 'd', '--learner', '--peer-urls=https://127.0.0.1:1');
    await site.enableUsers();
    for (const node of site.nodes) await assertNoAlarm(node, ['peer-learner'], '--compare');
    await c.stop();
    await assertNoAlarm(a, ['peer-down', 'peer-learner']);
    await a.issue('server', { until: 10 });
    await assertNoAlarm(a, ['certificate-expiring', 'peer-down', 'peer-learner']);
  });

test(
  'asks for a hash only on request, and only while the quorum can spare a voter',
  { skip: skipReason('3.6') },
  async (t) => {
    const site = await Site.start(t, 'kubeadm', '3.6');
    const [a, , c] = site.nodes;
    const hashCountWith = async (flags: string): Promise<number> =>
      (await examine(a, flags)).members.filter(({ hashKv }) => hashKv !== null).length;
    await c.restartAfter(() => overwrite(databaseOf(c), 'value-7', 'valuE-7'));
    const silent = await examine(a);
    assert.deepEqual([silent.verdict, silent.notes.length], ['healthy', 1]);
    assert.equal(await hashCountWith(''), 0);
    assert.equal(await hashCountWith('--compare'), 3);
    await c.stop();
    assert.equal(await hashCountWith('--compare'), 0);
  },
);

test(
  'removes the members that an upgrade has brought back',
  { skip: skip || skipReason('3.4') },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.4', { 'snapshot-count': '1' });
    const [a, b, c] = site.nodes;
    const backup = join(site.folder, 'backup.db');
    await succeeded(b.etcdctl('snapshot', 'save', backup));
    await Promise.all([a.stop(), b.stop(), c.stop()]);
    rmSync(a.dataDir, { recursive: true });
    // etcdctl 3.4 leaves the old members in the database.
    const member = ['--name=a', `--data-dir=${a.dataDir}`, `--initial-advertise-peer-urls=${a.peerUrl}`];
    await succeeded(
      runTool('3.4', 'etcdctl', [
        'snapshot',
        'restore',
        backup,
        ...member,
        `--initial-cluster=a=${a.peerUrl}`,
      ]),
    );
    for (const version of ['3.4', '3.6'] as const) {
      await a.stop('SIGTERM');
      a.version = version;
      a.configure();
      a.start();
      await a.untilServing();
      await succeeded(a.etcdctl('put', 'after', version));
    }
    const report = await examine(a);
    assert.equal(report.cause?.id, 'stale-members', report.json);
    record('stale members', report, a);
    await runSteps(a, report);
    await a.untilServing();
    assert.match((await a.etcdctl('member', 'list')).stdout, /^.*, started, a, .*\n$/);
    await assertNoAlarm(a);
  },
);

test('registers the URL of a peer that has moved to TLS', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b] = site.nodes;
  const plainUrl = a.peerUrl.replace('https:', 'http:');
  await b.changeMembers('update', await a.memberId(), `--peer-urls=${plainUrl}`);
  await site.enableUsers();
  const report = await examine(a);
  record('peer that has moved to TLS', report, a);
  assert.deepEqual(report.cause?.proof, [
    `the cluster has ${plainUrl} for this member`,
    `its settings have ${a.peerUrl}`,
  ]);
  await runSteps(a, report);
  await site.assertHealthy();
  await assertNoAlarm(a);
});

test('warns of a clock that differs', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const clock = join(site.folder, 'clock.cjs');
  writeFileSync(clock, 'const { now } = Date; Date.now = () => now() + 600_000;');
  const report = await examine(site.nodes[0], '', { NODE_OPTIONS: `--require=${clock}` });
  assert.deepEqual(ownWarnings(report), ['clock-skew']);
});

test('starts the members one after the other when all are down', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  await Promise.all(site.nodes.map((node) => node.stop()));
  for (const node of site.nodes) {
    await runSteps(node, await examine(node));
    await node.untilLogged(/serving peer traffic/);
  }
  await site.assertHealthy();
});
