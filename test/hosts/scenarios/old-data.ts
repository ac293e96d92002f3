/** Scenarios in which the old data, or the old cluster, matters to a restore. */
import assert from 'node:assert/strict';
import { commandsIn } from '../../support/pages.ts';
import type { Outcome } from '../host.ts';
import { commandsOf } from '../operator.ts';
import type { Scenario } from '../scenario.ts';
import { EXIT_REFUSED, expectSuccess } from './replace.ts';
import {
  confirm,
  install,
  installOf,
  printChain,
  rejoin,
  restore,
  restoreAsPrinted,
  restoreCluster,
  saveBackup,
  STOP,
  stop,
} from './restore-steps.ts';

function assertRefused({ status, stdout, stderr }: Outcome, reason: RegExp): void {
  assert.match((stdout + stderr).replaceAll(/\s+/g, ' '), reason);
  assert.equal(status, EXIT_REFUSED);
}

export const survivorBehind: Scenario = {
  name: 'survivor-behind',
  title: 'refuses a rescue from a member that was behind before any install, and goes on from the one ahead',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await cluster.runOnEach('rm -rf "$DATA_DIR"/member.old-* rescue*');
    await h1.run(STOP);
    await cluster.writeKeys(h2);
    await h3.run('is_serving');
    for (const host of [h2, h3]) await host.run(STOP);
    await h2.run('wipe_member');
    const rescue = commandsIn('quorumLost')[1]!.replace('/var/lib/etcd', '"$DATA_DIR"');
    const refused = await operator.enter(h1, await printChain(operator, h1, rescue));
    assertRefused(refused, /has \d+ writes? that the restore lacks/);
    await cluster.runOnEach('! ls -d "$DATA_DIR"/member.old-*');

    const { status, stdout } = await operator.enter(h3, /etcdkit recover .*/.exec(refused.stderr)![0]);
    assert.equal(status, 0);
    await restoreAsPrinted(operator, h3, /etcdkit restore .*/.exec(stdout)![0]);
  },
};

export const oldMajority: Scenario = {
  name: 'old-majority',
  title: 'wants --gone for members that are merely down, and names them when they return',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    for (const host of [h2, h3]) await host.run('stop_etcd');
    assertRefused(await operator.enter(h1, 'etcdkit member restore --yes'), /h2 and h3 must stop first/);

    // The operator skips the stops, and gives a false assurance.
    await expectSuccess(operator, h1, 'etcdkit member restore --yes --gone h2 --gone h3');
    await cluster.writeKeys(h1);
    await Promise.all([h2.reboot(), h3.reboot()]);
    await h2.waitUntil('is_serving');
    const report = await operator.expectCause(h1, 'old-cluster');
    assert.match(report.steps[0]!.text, /member stop on the hosts of h2 and h3/);
    assert.deepEqual(commandsOf(report), []);
    await stop(operator, h2, h3);
    await Promise.all([h2.reboot(), h3.reboot()]);
    for (const host of [h2, h3]) await host.run('is_down');
    await operator.expectHealthy(h1);
    await rejoin(operator, h1, h2, h3);
  },
};

export const noWal: Scenario = {
  name: 'no-wal',
  title: 'restores beside an empty database, and a full one, that have no WAL',
  async run(cluster, operator) {
    const { h2, h3 } = cluster;
    await saveBackup(cluster);
    await cluster.runOnEach('stop_etcd');
    await h2.run(
      'wipe_member; cp "$SETTINGS" settings; echo ETCD_INITIAL_CLUSTER_STATE=existing >>"$SETTINGS"',
    );
    await h2.run('start_etcd; wait_until has_failed; stop_etcd; cp settings "$SETTINGS"');
    await h3.run('rm -r "$DATA_DIR/member/wal"');
    for (const host of [h2, h3])
      await host.run('test -e "$DATA_DIR/member/snap/db" -a ! -e "$DATA_DIR/member/wal"');
    await restoreCluster(cluster, operator, 'backup.db');
  },
};

export const emptyCluster: Scenario = {
  name: 'empty-cluster',
  title: 'finishes an install, during which a rewritten manifest has founded an empty cluster',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await saveBackup(cluster);
    await restore(cluster, 'out');
    for (const host of [h2, h3]) await host.run(STOP);
    await h1.run(`kill_at put-in-place KILL ${installOf(h1, 'out')}`);
    await h1.run('kubeadm init phase etcd local --config kubeadm.yaml');
    await h1.waitUntil('ctl put /rig/unwanted x');
    const report = await operator.expectCause(h1, 'restore-unfinished');
    assert.ok(report.risks.every(({ id }) => id !== 'unused-restore'));
    assertRefused(await operator.enter(h1, 'etcdkit member start --yes'), /an unfinished install expects/);
    await confirm(operator, h1, commandsOf(report)[0]!);
    for (const host of [h2, h3]) await install(operator, host, 'out');
    await expectSuccess(operator, h1, 'etcdkit member start --yes');
  },
};
