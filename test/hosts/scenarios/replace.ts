/** Scenarios in which `member replace` runs. */
import assert from 'node:assert/strict';
import { type Cluster, OLD_KEY } from '../cluster.ts';
import type { Host } from '../host.ts';
import { commandsOf, type Operator } from '../operator.ts';
import type { Scenario } from '../scenario.ts';

const REPLACE = 'etcdkit member replace';
const EXIT_USAGE = 2;
export const EXIT_REFUSED = 4;

/** Steps of `member replace`, in order. */
export const STEPS = ['stop', 'set-join', 'remove', 'move-aside', 'add', 'start', 'promote'] as const;

type Step = (typeof STEPS)[number];

/** Stops a member, damages its files with a command, and lets it fail at its next start. */
export async function damage(cluster: Cluster, host: Host, command: string): Promise<void> {
  await cluster.stopMember(host);
  await host.run(command);
  await host.run('start_etcd');
  await host.waitUntil('has_failed');
}

/**
 * Moves the leadership to h2, and lets it see this member acknowledge a write. A leader that does not know how far the
 * member was would send it all entries again after a wipe, and no fault might remain.
 */
async function becomeFollower(cluster: Cluster, host: Host): Promise<void> {
  await cluster.h2.waitUntil('take_leadership');
  await cluster.writeKeys(host);
}

/** Asserts that `doctor` names the cause and prints only `member replace`. Returns the printed line. */
async function expectReplaceStep(operator: Operator, host: Host, cause: string): Promise<string> {
  const report = await operator.expectCause(host, cause);
  const { script } = await operator.consult(host);
  assert.deepEqual(commandsOf(report), [script.trim()]);
  assert.match(script, /^ +etcdkit member replace(?: --peer \S+)?$/);
  return script;
}

export async function expectSuccess(
  operator: Operator,
  host: Host,
  command: string,
  input?: string,
): Promise<void> {
  const { status } = await operator.enter(host, command, input);
  assert.equal(status, 0, `${host.name}: ${command} has exit code ${status}`);
}

/** Runs a command, and asserts that the member keeps its process, data, settings and peers. Returns the exit code. */
async function runWithoutChange(operator: Operator, host: Host, command: string): Promise<number | null> {
  const probe = 'print_fingerprint; pidof etcd';
  const before = await host.run(probe);
  const { status } = await operator.enter(host, command);
  assert.equal(await host.run(probe), before);
  return status;
}

export const zeroedPage: Scenario = {
  name: 'zeroed-page',
  title: 'replaces a member with a damaged database, after a confirmation on a terminal',
  async run(cluster, operator) {
    const { h2 } = cluster;
    await damage(cluster, h2, `zero_pages ${OLD_KEY}`);
    const command = await expectReplaceStep(operator, h2, 'database-damaged');
    await expectSuccess(operator, h2, `script --quiet --return --command '${command}' /dev/null`, 'y\n');
  },
};

export const wipedMember: Scenario = {
  name: 'wiped-member',
  title: 'replaces a member whose data was deleted',
  async run(cluster, operator) {
    const { h3 } = cluster;
    await becomeFollower(cluster, h3);
    await damage(cluster, h3, 'wipe_member');
    const command = await expectReplaceStep(operator, h3, 'data-wiped');
    await expectSuccess(operator, h3, `${command} --yes`);
  },
};

/** Only for Debian's unit, whose user may not create `/var/lib/etcd`. */
export const deletedHome: Scenario = {
  name: 'deleted-home',
  title: 'replaces a member after the directory above its data was deleted',
  async run(cluster, operator) {
    const { h3 } = cluster;
    await damage(cluster, h3, 'rm -r /var/lib/etcd');
    const command = await expectReplaceStep(operator, h3, 'data-wiped');
    await expectSuccess(operator, h3, `${command} --yes --deadline 2m`);
  },
};

export const replaceInterrupted: Scenario = {
  name: 'replace-interrupted',
  title: 'continues after Ctrl-C, and promotes a learner that doctor has named',
  async run(cluster, operator) {
    const { h2 } = cluster;
    await damage(cluster, h2, `zero_pages ${OLD_KEY}`);
    const { stdout } = await operator.enter(h2, 'kill_at add INT replace');
    assert.match(stdout, /the plan is unfinished/);
    await expectSuccess(operator, h2, `${REPLACE} --yes --standby`);
    await operator.expectCause(h2, 'learner');
    await expectSuccess(operator, h2, `${REPLACE} --yes`);
  },
};

export const replaceCutShort: Scenario = {
  name: 'replace-cut-short',
  title: 'warns of two voters and of a learner, whose start is no success',
  async run(cluster, operator) {
    const { h1, h3 } = cluster;
    const listWarnings = async (): Promise<string[]> =>
      (await operator.diagnose(h1)).risks.map(({ id }) => id).filter((id) => /voters|learner/.test(id));
    const expectLearner = async (): Promise<void> => {
      const { status, stderr } = await operator.enter(h3, 'etcdkit member start --yes');
      assert.match(stderr, /is a learner[^]*etcdkit member replace/);
      assert.equal(status, 1);
    };
    await expectSuccess(operator, h3, 'kill_at add KILL replace --copy-from h1');
    await h3.reboot();
    // A kubelet that starts before containerd fails, and systemd starts it again 10 s later.
    if (cluster.installation === 'kubeadm') await h3.waitUntil('has_booted');
    assert.deepEqual(await listWarnings(), ['two-voters']);
    await expectSuccess(operator, h3, 'kill_at promote KILL replace');
    await h3.reboot();
    await h3.waitUntil('ctl endpoint status');
    await cluster.writeKeys(h1);
    assert.deepEqual(await listWarnings(), ['two-voters', 'peer-learner']);
    await expectLearner();
    await expectSuccess(operator, h3, 'etcdkit member stop --yes');
    await expectLearner();
    await expectSuccess(operator, h3, `${REPLACE} --yes`);
    assert.deepEqual(await listWarnings(), []);
  },
};

/** Only for kubeadm, whose first node has no peers in its settings until it is replaced. */
export const wipedFirstNode: Scenario = {
  name: 'wiped-first-node',
  title: 'replaces a wiped first node that has founded a cluster of its own',
  needsNewCluster: true,
  async run(cluster, operator) {
    const { h1 } = cluster;
    await becomeFollower(cluster, h1);
    await cluster.stopMember(h1);
    // The new cluster has the id of the old one. It serves only until the real leader reaches it.
    await h1.run('wipe_member; disconnect h2 h3; start_etcd');
    await h1.waitUntil('is_serving');
    await h1.run('reconnect');
    await h1.waitUntil('has_failed');
    const command = await expectReplaceStep(operator, h1, 'other-cluster');
    await expectSuccess(operator, h1, `${command} --yes`);
  },
};

/** Returns a scenario that kills `member replace` when the step after `step` starts. */
export function killedAfter(step: Step): Scenario {
  const next = STEPS[STEPS.indexOf(step) + 1]!;
  return {
    name: `replace-killed-after-${step}`,
    title: 'finishes on the second run, and keeps the old data',
    async run(cluster, operator) {
      const { h2 } = cluster;
      await h2.run('rm -rf "$DATA_DIR"/member.old-*');
      await damage(cluster, h2, `zero_pages ${OLD_KEY}`);
      const damaged = await h2.run('hash_databases "$DATA_DIR/member"');
      await expectSuccess(operator, h2, `kill_at ${next} KILL replace`);
      await expectSuccess(operator, h2, `${REPLACE} --yes`);
      const kept = await h2.run('hash_databases "$DATA_DIR"/member.old-*');
      assert.ok(kept.includes(damaged), 'no member.old-* has the old database');
    },
  };
}

export const replaceWithoutQuorum: Scenario = {
  name: 'replace-without-quorum',
  title: 'refuses to replace a member while another one is down',
  async run(cluster, operator) {
    const { h1, h3 } = cluster;
    await cluster.stopMember(h3);
    assert.equal(await runWithoutChange(operator, h1, `${REPLACE} --yes`), EXIT_REFUSED);
    await cluster.writeKeys(h1);
    await h3.run('start_etcd');
  },
};

export const replaceUnconfirmed: Scenario = {
  name: 'replace-unconfirmed',
  title: 'changes nothing on a sound member, with --dry-run, or without a terminal and --yes',
  async run({ h1 }, operator) {
    assert.equal(await runWithoutChange(operator, h1, `${REPLACE} --yes`), 0);
    assert.equal(await runWithoutChange(operator, h1, `${REPLACE} --copy-from h2 --dry-run`), 0);
    assert.equal(await runWithoutChange(operator, h1, `${REPLACE} --copy-from h2`), EXIT_USAGE);
  },
};
