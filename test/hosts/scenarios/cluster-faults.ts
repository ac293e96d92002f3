/** Scenarios that are the same for each installation, and need no replacement. */
import assert from 'node:assert/strict';
import { assertManualStep, commandsOf } from '../operator.ts';
import type { Scenario } from '../scenario.ts';

/** These warnings are true on a machine that is slow or busy. */
const DEPEND_ON_MACHINE = ['slow-disk', 'leader-changes'];

export const healthy: Scenario = {
  name: 'healthy',
  title: 'raises no warning on any host',
  async run(cluster, operator) {
    await cluster.assertIntact();
    for (const host of cluster.hosts) {
      const { verdict, risks } = await operator.diagnose(host);
      assert.equal(verdict, 'healthy');
      assert.deepEqual(
        risks.filter(({ id }) => !DEPEND_ON_MACHINE.includes(id)),
        [],
      );
    }
  },
};

export const stoppedService: Scenario = {
  name: 'stopped-service',
  title: 'starts a stopped member',
  async run(cluster, operator) {
    const { h3 } = cluster;
    await cluster.stopMember(h3);
    await operator.expectCause(h3, 'service-stopped');
    await operator.follow(h3);
  },
};

export const wrongOwner: Scenario = {
  name: 'wrong-owner',
  title: 'returns files that root owns to the user of etcd',
  async run(cluster, operator) {
    const { h1 } = cluster;
    await cluster.stopMember(h1);
    await h1.run('chown -R root: "$DATA_DIR/member"; start_etcd');
    await h1.waitUntil('has_failed');
    await operator.expectCause(h1, 'permissions');
    await operator.follow(h1);
  },
};

export const badFlag: Scenario = {
  name: 'bad-flag',
  title: 'names an unknown flag',
  async run(cluster, operator) {
    const { h1 } = cluster;
    await cluster.stopMember(h1);
    await h1.run('add_bad_flag; start_etcd');
    await h1.waitUntil('has_failed');
    const report = await operator.expectCause(h1, 'bad-setting');
    assert.match(JSON.stringify(report.cause), /no-such-flag/);
    assertManualStep(report);
    await h1.run('remove_bad_flag');
    await operator.follow(h1);
  },
};

export const fullDisk: Scenario = {
  name: 'full-disk',
  title: 'names a full disk',
  async run(cluster, operator) {
    const { h3 } = cluster;
    await cluster.stopMember(h3);
    await h3.run('fill_disk; start_etcd');
    await h3.waitUntil('has_started');
    await cluster.writeKeys(cluster.h1);
    const report = await operator.expectCause(h3, 'disk-full');
    assertManualStep(report);
    assert.match(report.steps[0]!.text, /outside of the data directory|Move \S+ballast /);
    await h3.run('free_disk');
    await operator.follow(h3);
    await cluster.assertIntact();
    await h3.run('stop_etcd; restore_disk; start_etcd');
  },
};

export const nospace: Scenario = {
  name: 'nospace',
  title: 'frees a quota that history has filled',
  async run(cluster, operator) {
    await cluster.h1.run('fill_quota');
    await operator.expectCause(cluster.h1, 'nospace');
    await operator.follow(...cluster.hosts);
    await cluster.writeKeys(cluster.h1);
  },
};

export const diskFullOfWal: Scenario = {
  name: 'disk-full-of-wal',
  title: 'asks for a larger volume if the member alone fills it',
  async run(cluster, operator) {
    const { h3 } = cluster;
    await cluster.stopMember(h3);
    await h3.run('fill_disk; free_disk; fit_disk; start_etcd');
    await h3.waitUntil('has_started');
    const report = await operator.expectCause(h3, 'disk-full');
    assertManualStep(report);
    assert.match(report.steps[0]!.text, /^Enlarge the volume/);
    await h3.run('mount -o remount,size=1g /var/lib/etcd');
    await operator.follow(h3);
    await cluster.assertIntact();
    await h3.run('stop_etcd; restore_disk; start_etcd');
  },
};

export const liveKeys: Scenario = {
  name: 'nospace-by-live-keys',
  title: 'names the kind that fills the quota, and frees it after a deletion',
  async run(cluster, operator) {
    await cluster.h1.run('fill_quota /registry/policy.example/reports/shop/');
    const report = await operator.expectCause(cluster.h1, 'nospace');
    assert.deepEqual(commandsOf(report), []);
    assert.match(report.steps[0]!.text, /^Decide whether to delete some reports\.policy\.example objects/);
    await cluster.h1.run('ctl del --prefix /registry/policy.example/');
    await operator.follow(...cluster.hosts);
    await cluster.writeKeys(cluster.h1);
  },
};

export const slowDisk: Scenario = {
  name: 'slow-disk',
  title: 'names the member whose syncs take 50 ms, from another host',
  async run({ h1, h3 }, operator) {
    await h3.run('stop_etcd; start_etcd; wait_until is_serving; slow_writes');
    const { risks } = await operator.diagnose(h1);
    assert.match(risks.find(({ id }) => id === 'slow-disk')!.proof.join('\n'), /^h3: .* WAL syncs /m);
  },
};

export const powerCut: Scenario = {
  name: 'power-cut',
  title: 'loses no write in a power cut of all hosts',
  async run({ hosts }, operator) {
    await Promise.all(hosts.map((host) => host.cutPower()));
    await Promise.all(hosts.map((host) => host.boot()));
    // A cause may remain, so the wait may fail.
    await Promise.all(hosts.map((host) => operator.enter(host, 'wait_until is_serving')));
    for (const host of hosts) {
      const { verdict } = await operator.diagnose(host);
      assert.notEqual(verdict, 'undecided');
    }
    await operator.follow(...hosts);
  },
};
