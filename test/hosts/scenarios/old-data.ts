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
  listMembers,
  printSteps,
  restore,
  restoreAsPrinted,
  restoreOf,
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
  title: 'refuses a rescue from a member that was behind before any install, and joins both directories',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await cluster.runOnEach('rm -rf "$DATA_DIR"/member.old-* rescue*');
    await h1.run(STOP);
    await cluster.writeKeys(h2);
    await h3.run('is_serving');
    for (const host of [h2, h3]) await host.run(STOP);
    await h2.run('wipe_member');
    const rescue = commandsIn('quorumLost')[1]!.replace('/var/lib/etcd', '"$DATA_DIR"');
    const commands = await printSteps(operator, h1, rescue);
    const checks = commands.slice(
      0,
      commands.findIndex((command) => command.includes('member install')),
    );
    for (const command of checks.slice(0, -1)) await confirm(operator, h1, command);
    const refused = await operator.enter(h1, `${checks.at(-1)} --yes`);
    assertRefused(refused, /has \d+ writes? that the restore lacks/);
    await cluster.runOnEach('! ls -d "$DATA_DIR"/member.old-*');

    const printed = refused.stderr.match(/(?:scp|etcdkit recover) .*/g)!;
    const { status, stdout } = await operator.enter(h3, `set -e; ${printed.join('\n')}`);
    assert.equal(status, 0);
    await restoreAsPrinted(operator, h3, /etcdkit restore .*/.exec(stdout)![0]);
  },
};

export const oldMajority: Scenario = {
  name: 'old-majority',
  title: 'wants --gone for members that are merely down, and prints their stop when they return',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    const members = await listMembers(cluster);
    for (const host of [h2, h3]) await host.run('stop_etcd');
    await stop(operator, h1);
    const alone = restoreOf(`"$DATA_DIR" --keep-tail --initial-cluster ${members[0]}`);
    const commands = await printSteps(operator, h1, alone);
    assert.equal(commands.filter((command) => /^ssh .* member stop/.test(command)).length, 2);
    assertRefused(await operator.enter(h1, `${commands.at(-1)} --yes`), /leaves out h[23] and h[23]/);

    // The operator skips the stops, and gives a false assurance.
    await expectSuccess(operator, h1, `${commands.at(-1)} --yes --gone h2 --gone h3`);
    await cluster.writeKeys(h1);
    await Promise.all([h2.reboot(), h3.reboot()]);
    await h2.waitUntil('is_serving');
    const report = await operator.expectCause(h1, 'old-cluster');
    for (const command of commandsOf(report).filter((one) => one.startsWith('ssh')))
      await confirm(operator, h1, command);
    await Promise.all([h2.reboot(), h3.reboot()]);
    for (const host of [h2, h3]) await host.run('is_down');
    await operator.expectHealthy(h1);
    await saveBackup(cluster);
    await restoreAsPrinted(operator, h1, restoreOf(`backup.db --initial-cluster ${members.join()}`));
  },
};

export const noWal: Scenario = {
  name: 'no-wal',
  title: 'installs over an empty database, and over a full one, that have no WAL',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await saveBackup(cluster);
    await cluster.runOnEach('stop_etcd');
    await h2.run(
      'wipe_member; cp "$SETTINGS" settings; echo ETCD_INITIAL_CLUSTER_STATE=existing >>"$SETTINGS"',
    );
    await h2.run('start_etcd; wait_until has_failed; stop_etcd; cp settings "$SETTINGS"');
    await h3.run('rm -r "$DATA_DIR/member/wal"');
    for (const host of [h2, h3])
      await host.run('test -e "$DATA_DIR/member/snap/db" -a ! -e "$DATA_DIR/member/wal"');
    await restoreAsPrinted(operator, h1, restoreOf('backup.db'));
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
