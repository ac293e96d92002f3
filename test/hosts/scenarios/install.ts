/** Scenarios with `member stop`, `member start` and `member install`. */
import assert from 'node:assert/strict';
import { commandsIn } from '../../support/pages.ts';
import type { Host } from '../host.ts';
import { assertManualStep, commandsOf, type Operator } from '../operator.ts';
import type { Scenario } from '../scenario.ts';
import { EXIT_REFUSED, expectSuccess } from './replace.ts';
import {
  confirm,
  install,
  installOf,
  listMembers,
  rejoin,
  restore,
  restoreAsPrinted,
  restoreCluster,
  restoreOf,
  saveBackup,
  STOP,
  stop,
  stopForReceipts,
} from './restore-steps.ts';

/** The lines of `doctor` that must have the first command. */
const FIRST_LINES = 15;

async function revisionOf(host: Host): Promise<number> {
  const { header } = JSON.parse(await host.run('ctl get /probe -w json')) as { header: { revision: number } };
  return header.revision;
}

async function expectNothingRestored(operator: Operator, host: Host, folder: string): Promise<void> {
  const { status, stderr } = await operator.enter(host, `etcdkit member ${installOf(host, folder)} --yes`);
  assert.match(stderr, /nothing was restored/);
  assert.equal(status, EXIT_REFUSED);
}

export const stopAndStart: Scenario = {
  name: 'stop-and-start',
  title: 'keeps a member stopped past a reboot, until it is started',
  async run(cluster, operator) {
    const { h1, h2 } = cluster;
    await expectSuccess(operator, h2, STOP);
    await h2.cutPower();
    await h2.boot();
    if (cluster.installation === 'kubeadm') await h2.waitUntil('curl -sf http://127.0.0.1:10248/healthz');
    await h1.waitUntil('is_serving');
    await cluster.writeKeys(h1);
    await operator.expectCause(h2, 'member-stopped');
    const { script } = await operator.consult(h2);
    assert.match(script, /^ +etcdkit member start(?: --installation \S+)?$/);
    await expectSuccess(operator, h2, `${script} --yes`);
  },
};

export const restoreTwice: Scenario = {
  name: 'restore-twice',
  title: 'returns to a backup twice, and raises the revision each time',
  async run(cluster, operator) {
    const { h1 } = cluster;
    const isKubernetes = cluster.installation === 'kubeadm';
    await saveBackup(cluster);
    for (let round = 0; round < 2; round++) {
      await h1.run('ctl put /rig/later x');
      if (isKubernetes) await h1.waitUntil('kube create configmap rig-later');
      const before = await revisionOf(h1);
      await restoreCluster(cluster, operator, 'backup.db');
      if (isKubernetes) await cluster.h3.run('kubectl get nodes');
      await cluster.assertIntact();
      assert.ok((await revisionOf(h1)) > before);
      if (isKubernetes) await h1.run(`deploy after-${round}`);
    }
    await cluster.writeKeys(h1);
    if (cluster.installation === 'compose') await expectNothingRestored(operator, h1, 'out');
  },
};

export const restoreAlone: Scenario = {
  name: 'restore-alone',
  title: 'restores a cluster of one member, and then three members again',
  async run(cluster, operator) {
    const { h1 } = cluster;
    await saveBackup(cluster);
    const [own] = await listMembers(cluster);
    await restoreAsPrinted(
      operator,
      h1,
      restoreOf(`backup.db --initial-cluster ${own}`),
      ' --gone h2 --gone h3',
    );
    await h1.run('is_serving');
    await restoreAsPrinted(operator, h1, restoreOf('backup.db'));
  },
};

export const lostContainers: Scenario = {
  name: 'lost-quorum',
  title: 'returns to three members with every write of the only survivor',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await cluster.writeKeys(h1);
    for (const host of [h2, h3]) await host.run(`${STOP}; wipe_member`);
    const [stopCommand, restoreCommand] = commandsIn('quorumLost');
    await expectSuccess(operator, h1, `${stopCommand} --yes`);
    await restoreAsPrinted(operator, h1, restoreCommand!.replace('/var/lib/etcd', '"$DATA_DIR"'));
  },
};

export const lostQuorum: Scenario = {
  name: 'lost-quorum',
  title: 'returns to three members with every write of the only survivor, as doctor leads',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await cluster.writeKeys(h1);
    for (const host of [h2, h3]) await host.run(`${STOP}; wipe_member`);
    await operator.expectCause(h1, 'no-quorum');
    const { stdout } = await operator.enter(h1, `etcdkit doctor | head -n ${FIRST_LINES}`);
    const [first] = /(?<=^ {5})\S.*/m.exec(stdout)!;
    const { status, stderr } = await operator.enter(h1, first);
    assert.equal(status, EXIT_REFUSED);
    const [r2 = '', r3 = ''] = await stopForReceipts(operator, h2, h3);
    const [second] = /etcdkit member restore .*/.exec(stderr)!;
    await confirm(operator, h1, second.replace('RECEIPT-OF-h2', r2).replace('RECEIPT-OF-h3', r3));
    for (const [at, host] of [h2, h3].entries()) {
      assert.doesNotMatch((await operator.consult(host)).script, /start/);
      const joins = commandsOf(await operator.expectCause(h1, 'members-missing'));
      assert.equal(joins.length, 2 - at);
      await confirm(operator, host, joins[0]!);
    }
  },
};

export const neverStarted: Scenario = {
  name: 'never-started',
  title: 'returns the quorum to a single member after the addition of one that never starts',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    const wrongUrl = 'https://192.0.2.1:2380';
    await stop(operator, h2, h3);
    await expectSuccess(operator, h1, 'etcdkit member restore --gone h2 --gone h3 --yes');
    await cluster.writeKeys(h1);
    await h1.run(`ctl member add second --peer-urls ${wrongUrl}`);
    await h1.waitUntil(`eval '! is_serving'`);
    const report = await operator.expectCause(h1, 'never-started');
    assert.ok(report.cause!.proof[0]!.includes(wrongUrl));
    assertManualStep(report);
    for (const command of commandsOf(report)) await confirm(operator, h1, command);
    await operator.expectHealthy(h1);
    await rejoin(operator, h1, h2, h3);
  },
};

export const installRefused: Scenario = {
  name: 'install-refused',
  title: 'changes nothing for a directory that it must not install',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    const expectRefusal = async (host: Host, words: string, reason: RegExp): Promise<void> => {
      const probe = 'sha256sum "$SETTINGS"; ls -i "$DATA_DIR"; find /etc/systemd/system; pidof etcd || true';
      const before = await host.run(probe);
      const { status, stderr } = await operator.enter(host, `etcdkit member ${words} --yes --timeout 2s`);
      assert.match(stderr.replaceAll(/\s+/g, ' '), reason);
      assert.deepEqual([status, await host.run(probe)], [EXIT_REFUSED, before]);
    };
    await saveBackup(cluster);
    await h1.run('ctl put /probe later');
    await restore(cluster, 'low', '--bump-revision 0');
    await restore(cluster, 'chosen', '--initial-cluster-token chosen');
    await restore(cluster, 'other');
    await restore(cluster, 'out');
    await expectRefusal(h1, installOf(h1, 'out'), /runs the old cluster/);
    await stop(operator, h2, h3);
    await expectRefusal(h1, installOf(h2, 'out'), /the directory is for h2/);
    await expectRefusal(h1, installOf(h1, 'low'), /is below the/);
    await expectRefusal(h1, installOf(h1, 'chosen'), /may share its token/);
    await h1.run('rm -rf bad; cp -a out bad; truncate -s -8192 bad/h1.etcd/member/snap/db');
    await expectRefusal(h1, installOf(h1, 'bad'), /is DAMAGED/);
    await h1.run('disconnect h3');
    await expectRefusal(h1, installOf(h1, 'out'), /h3 may still run the old cluster/);
    await expectSuccess(operator, h1, `etcdkit member ${installOf(h1, 'out')} --yes --gone h3`);
    await h1.run('reconnect');
    await expectRefusal(h2, installOf(h2, 'other'), /h1 runs the old cluster, or one of another restore/);
    await h2.run('fill_disk; truncate -s -150M /var/lib/etcd/ballast');
    await expectRefusal(h2, installOf(h2, 'out'), /are free/);
    await h2.run('free_disk; restore_disk');
    for (const host of [h2, h3]) await install(operator, host, 'out');
  },
};

export const installKilled: Scenario = {
  name: 'install-killed',
  title: 'finishes after a kill at each step, and founds no cluster at a reboot',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await saveBackup(cluster);
    await restore(cluster, 'out');
    await stop(operator, h2, h3);
    for (const step of ['copy', 'stop', 'move-aside', 'put-in-place', 'start']) {
      await operator.enter(h1, `kill_at ${step} KILL ${installOf(h1, 'out')}`);
      if (step !== 'copy' && step !== 'stop') await operator.expectCause(h1, 'restore-unfinished');
    }
    await expectSuccess(operator, h1, `${(await operator.consult(h1)).script} --yes`);
    // A power cut between the two renames.
    await h2.run('mv "$DATA_DIR/member" "$DATA_DIR/member.old-99999999T999999"');
    await h2.reboot();
    assert.equal((await operator.enter(h2, 'etcdkit member start --yes')).status, EXIT_REFUSED);
    await h2.run('is_down; test ! -e "$DATA_DIR/member"');
    await operator.enter(h3, `kill_at stop KILL ${installOf(h3, 'out')}`);
    await expectSuccess(operator, h3, `cd /; ${(await operator.consult(h3)).script} --yes`);
    await install(operator, h2, 'out');
  },
};

export const earlierRestore: Scenario = {
  name: 'earlier-restore',
  title: 'does not start the cluster of an earlier restore beside that of a later one',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await saveBackup(cluster);
    await restore(cluster, 'first');
    await stop(operator, h2, h3);
    for (const host of cluster.hosts) await install(operator, host, 'first');
    await h1.run('ctl put /probe ruined');
    await restore(cluster, 'second');
    await stop(operator, h2, h3);
    await install(operator, h1, 'second');
    for (const host of [h2, h3]) {
      await expectNothingRestored(operator, host, 'first');
      assert.equal((await operator.enter(host, 'etcdkit member start --yes')).status, EXIT_REFUSED);
      await host.run('is_down');
      await operator.expectCause(host, 'restore-unfinished');
    }
    for (const host of [h2, h3]) await install(operator, host, 'second');
    assert.equal(await h3.run('ctl get /probe --print-value-only | grep -c ruined || true'), '0\n');
  },
};

export const installAgain: Scenario = {
  name: 'install-again',
  title: 'finishes after a failed start, and refuses the directory of a member that was replaced since',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    const dropIn = '/etc/systemd/system/etcd.service.d/fail.conf';
    await saveBackup(cluster);
    await restore(cluster, 'out');
    await stop(operator, h2, h3);
    await h1.run(`printf '[Unit]\\nAssertPathExists=/absent\\n' | install -D -m 644 /dev/stdin ${dropIn}`);
    const failed = await operator.enter(h1, `etcdkit member ${installOf(h1, 'out')} --yes --deadline 20s`);
    assert.equal(failed.status, 1);
    await h1.run(`rm ${dropIn}`);
    await operator.expectCause(h1, 'restore-unfinished');
    await install(operator, h1, 'out');
    await h1.run('stop_etcd');
    for (const host of cluster.hosts) await install(operator, host, 'out');
    await expectSuccess(operator, h2, 'etcdkit member replace --copy-from h1 --yes');
    await expectNothingRestored(operator, h2, 'out');
  },
};

export const wayBack: Scenario = {
  name: 'way-back',
  title: 'returns to the data from before a restore, with the commands of the guide',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await cluster.runOnEach('rm -rf "$DATA_DIR"/member.old-*');
    await saveBackup(cluster);
    await cluster.writeKeys(h1);
    await restore(cluster, 'out');
    await stop(operator, h2, h3);
    for (const host of cluster.hosts) await install(operator, host, 'out');
    const [stopCommand, ...others] = commandsIn('wayBack');
    const startCommand = others.pop();
    for (const host of cluster.hosts) await expectSuccess(operator, host, `${stopCommand} --yes`);
    for (const host of cluster.hosts) {
      const kept = await host.run('cd "$DATA_DIR"; printf %s member.old-*');
      await host.run(
        others.join('\n').replace('/var/lib/etcd', '"$DATA_DIR"').replace('member.old-TIME', kept),
      );
      await expectSuccess(operator, host, `${startCommand} --yes`);
    }
  },
};
