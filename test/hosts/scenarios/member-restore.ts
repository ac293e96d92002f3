/** Scenarios of `member restore`: one host restores, and the others join it as it prints. None uses ssh. */
import assert from 'node:assert/strict';
import { encodeReceipt, parseReceipt } from '../../../src/commands/member/receipt.ts';
import { commandsIn } from '../../support/pages.ts';
import type { Cluster } from '../cluster.ts';
import type { Host } from '../host.ts';
import type { Operator } from '../operator.ts';
import type { Scenario } from '../scenario.ts';
import { expectSuccess } from './replace.ts';
import {
  rejoin,
  restoreAndJoin,
  restoreFirst,
  restoreWords,
  saveBackup,
  stopForReceipts,
} from './restore-steps.ts';

const REFUSED = 4;
const HOURS_2_MS = 7_200_000;

/** Runs a `member` command that must fail, and asserts that the member keeps its process and its data. */
async function expectRefusal(
  operator: Operator,
  host: Host,
  words: string,
  reason: RegExp,
  exitCode = REFUSED,
): Promise<void> {
  const probe = 'ls -di "$DATA_DIR"/* 2>&1 || true; pidof etcd || true';
  const before = await host.run(probe);
  const { status, stderr } = await operator.enter(host, `etcdkit member ${words} --yes`);
  assert.match(stderr.replaceAll(/\s+/g, ' '), reason);
  assert.deepEqual([status, await host.run(probe)], [exitCode, before]);
}

async function reboot({ installation }: Cluster, host: Host): Promise<void> {
  await host.reboot();
  // The kubelet fails, and starts again, if containerd is not ready.
  if (installation === 'kubeadm') await host.run('wait_until ctr version; systemctl restart kubelet');
}

export const restoreBackup: Scenario = {
  name: 'member-restore',
  title: 'restores a backup with two commands on a host, and refuses each wrong receipt',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await saveBackup(cluster);
    await h1.run('ctl put /rig/later given-up; head -c 20000 backup.db >short.db');
    await expectRefusal(operator, h1, 'restore short.db', /missing/, 3);
    await expectRefusal(operator, h1, 'restore backup.db', /gives up \d+ writes?.* etcdkit member stop/);
    const [r2 = ''] = await stopForReceipts(operator, h2);
    await expectRefusal(operator, h1, restoreWords('backup.db --gone h3', [r2]), /h3 still runs/);
    const [r3 = ''] = await stopForReceipts(operator, h3);
    const parsed = parseReceipt(r3);
    const old = encodeReceipt({ ...parsed, timeMs: parsed.timeMs - HOURS_2_MS });
    await expectRefusal(operator, h1, restoreWords('backup.db', [r2, old]), /older than an hour/);
    await expectRefusal(operator, h1, restoreWords('backup.db', [r2, r3.slice(0, -1)]), /mistyped/, 2);
    await expectRefusal(operator, h1, restoreWords('backup.db', [r2, r2]), /two receipts/, 2);
    await expectRefusal(operator, h2, restoreWords('', [r2, r3]), /that of this host/);

    const words = restoreWords('backup.db', [r2, r3]);
    const joins = await restoreFirst(cluster, operator, h1, words);
    await expectRefusal(operator, h2, `replace --copy-from h1 --stopped ${r3}`, /another host/);
    await expectSuccess(operator, h2, joins[0]!.command);
    // Each command can be repeated, and then does nothing.
    assert.match((await operator.enter(h2, joins[0]!.command)).stdout, /nothing was changed/);
    assert.deepEqual(await restoreFirst(cluster, operator, h1, words), joins.slice(1));
    await expectSuccess(operator, h3, joins[1]!.command);
    await expectRefusal(operator, h1, words, /nothing was restored/);
  },
};

export const rescueBehind: Scenario = {
  name: 'member-rescue',
  title: 'sends a rescue to the host that is ahead, and no pasted step goes on after that refusal',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await stopForReceipts(operator, h1);
    await cluster.writeKeys(h2);
    await h2.run('stop_etcd; wipe_member');
    const [r2 = '', r3 = ''] = await stopForReceipts(operator, h2, h3);
    await expectRefusal(operator, h1, restoreWords('--accept-loss', [r2, r3]), /h3 has later writes/);
    await expectRefusal(operator, h3, `replace --copy-from h1 --stopped ${r3}`, /no other member/);
    const [r1 = ''] = await stopForReceipts(operator, h1);
    await restoreAndJoin(cluster, operator, h3, restoreWords('', [r1, r2]));
  },
};

export const rescueLeftOut: Scenario = {
  name: 'member-rescue-left-out',
  title: 'refuses a rescue on a host that an earlier restore has left out',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await h2.run('ctl snapshot save backup.db');
    const receipts = await stopForReceipts(operator, h1, h3);
    const [, join] = await restoreFirst(cluster, operator, h2, restoreWords('backup.db', receipts));
    await expectSuccess(operator, h3, join!.command);
    await cluster.writeKeys(h2);
    await h2.run('stop_etcd; wipe_member');
    const [r1 = '', r2 = '', r3 = ''] = await stopForReceipts(operator, h1, h2, h3);
    await expectRefusal(operator, h1, restoreWords('', [r2, r3]), /h3 has data of another history/);
    await expectRefusal(operator, h3, restoreWords('', [r1, r2]), /receipt of h1 is of another cluster/);
    await restoreAndJoin(cluster, operator, h3, restoreWords('', [r2]));
    await rejoin(operator, h3, h1);
  },
};

export const restoreOnWipedHost: Scenario = {
  name: 'member-restore-wiped',
  title: 'counts the old members of a host without data, so that their reboot starts no second cluster',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await saveBackup(cluster);
    await cluster.runOnEach('stop_etcd');
    await h1.run('wipe_member');
    await expectRefusal(
      operator,
      h1,
      'restore backup.db',
      /unknown which writes.* h2 and h3 must stop first/,
    );
    const [r2 = '', r3 = ''] = await stopForReceipts(operator, h2, h3);
    assert.deepEqual(commandsIn('restoreInReadme'), commandsIn('restoreCluster'));
    const [, restore, join] = commandsIn('restoreCluster').map((command) =>
      command
        .replace('BACKUP', 'backup.db')
        .replace('R2', () => r2)
        .replace('R3', () => r3),
    );
    const joins = await restoreFirst(cluster, operator, h1, restore!.replace('etcdkit member ', ''));
    assert.ok(joins[0]!.command.startsWith(join!));
    await Promise.all([reboot(cluster, h2), reboot(cluster, h3)]);
    for (const host of [h2, h3]) await host.run('is_down');
    for (const { host, command } of joins) await expectSuccess(operator, host, command);
  },
};

/** `input` is a backup, or empty for a rescue. */
export const restoreKilled = (input: string): Scenario => ({
  name: `member-${input ? 'restore' : 'rescue'}-killed`,
  title: 'continues after a kill and a reboot at each step',
  async run(cluster, operator) {
    const { h1, h2, h3 } = cluster;
    await saveBackup(cluster);
    const words = restoreWords(input, await stopForReceipts(operator, h2, h3));
    for (const step of [
      ...(input ? ['write', 'stop'] : ['stop', 'write']),
      'move-aside',
      'put-in-place',
      'start',
    ]) {
      await expectSuccess(operator, h1, `kill_at ${step} KILL ${words}`);
      await reboot(cluster, h1);
    }
    await restoreAndJoin(cluster, operator, h1, words);
    assert.equal(await h1.run('find "$DATA_DIR" -name "*.etcdkit-new"'), '');
  },
});
