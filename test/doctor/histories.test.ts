/** Makes the hosts of one cluster of real etcd serve two histories. `doctor` must say so, and must not choose between their writes. */
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fullOnly } from '../support/tier.ts';
import { skipReason } from '../oracle/cache.ts';
import {
  assertNoAlarm,
  doctorOf,
  examine,
  printedOn,
  runAsPrinted,
  withConditionsMet,
} from '../oracle/doctor-runs.ts';
import { type Node, Site } from '../oracle/host-site.ts';
import { databaseOf, wipe } from '../oracle/host-faults.ts';
import { freePorts } from '../oracle/server.ts';
import { etcdutl, succeeded } from '../oracle/tools.ts';

const skip = fullOnly || skipReason('3.6');
const UNCONDITIONAL_COMMAND = /^ {5}[^# ]/m;

const backupOf = ({ folder }: Site): string => join(folder, 'backup.db');

/** Replaces the data of a stopped member with a backup. */
async function restore(
  { name, dataDir, peerUrl, site }: Node,
  initialCluster: string,
  backup = backupOf(site),
  more: readonly string[] = [],
): Promise<void> {
  rmSync(dataDir, { recursive: true });
  const flags = [
    `--name=${name}`,
    `--initial-cluster=${initialCluster}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    ...more,
  ];
  await succeeded(etcdutl('3.6', ['snapshot', 'restore', backup, `--data-dir=${dataDir}`, ...flags]));
}

async function startAll(...nodes: Node[]): Promise<void> {
  for (const node of nodes) node.start();
  for (const node of nodes) await node.untilServing();
}

async function write(node: Node, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await succeeded(node.etcdctl('put', `from-${node.name}`, String(at)));
}

test('replaces a restored member that has taken writes only under a condition', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await write(b, 5);
  await Promise.all(site.nodes.map((node) => node.stop()));
  await restore(a, `a=${a.peerUrl}`);
  a.configure({ 'initial-cluster': site.initialCluster });
  await startAll(a);
  await write(a, 1);
  await startAll(b, c);
  assert.deepEqual((await examine(a)).causes, ['other-cluster']);
  assert.match(
    await b.shell(doctorOf(b)).then(({ stdout }) => stdout),
    /another cluster answers in the place of a/,
  );
  const printed = await printedOn(a);
  assert.doesNotMatch(printed, UNCONDITIONAL_COMMAND);
  await runAsPrinted(a, withConditionsMet(printed));
  await site.assertHealthy();
});

test('replaces a wiped first node although it has taken writes', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  await a.stop();
  rmSync(join(a.dataDir, 'member'), { recursive: true });
  await startAll(a);
  await write(a, 1);
  await a.untilLogged(/cluster ID mismatch/);
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
});

test('joins a rebuilt host whose new address gives it another cluster id', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  await a.stop();
  rmSync(join(a.dataDir, 'member'), { recursive: true });
  a.configure({
    'listen-peer-urls': url,
    'initial-advertise-peer-urls': url,
    'initial-cluster': site.initialCluster.replace(a.peerUrl, url),
  });
  a.start();
  await a.untilLogged(/cluster ID mismatch/);
  assert.deepEqual((await examine(a)).causes, ['other-cluster']);
  await runAsPrinted(a, withConditionsMet(await printedOn(a)).replace(/^ +etcdkit doctor.*/m, ''));
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
});

test('names members that were restored from different backups, on every host', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  const later = join(site.folder, 'later.db');
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await write(a, 5);
  // The hashes then have no common revision.
  await succeeded(a.etcdctl('compact', '--physical', '25'));
  await succeeded(a.etcdctl('snapshot', 'save', later));
  await Promise.all(site.nodes.map((node) => node.stop()));
  await restore(a, site.initialCluster, later);
  for (const node of [b, c]) await restore(node, site.initialCluster);
  await startAll(a, b, c);
  for (const node of site.nodes) {
    assert.deepEqual((await examine(node)).causes, ['diverged']);
    assert.doesNotMatch(await printedOn(node), UNCONDITIONAL_COMMAND);
  }
});

test('does not take the lag of a busy cluster for another history', { skip }, async (t) => {
  const [a, b] = (await Site.start(t, 'systemd', '3.6')).nodes;
  const examined = (async () => {
    for (let count = 0; count < 5; count++) assert.deepEqual((await examine(a)).causes, []);
  })();
  await Promise.all([examined, write(a, 100), write(b, 100)]);
});

test('names an empty cluster of wiped members beside the restored one', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop()));
  for (const { dataDir } of [b, c]) rmSync(join(dataDir, 'member'), { recursive: true });
  await startAll(b, c);
  await restore(a, `a=${a.peerUrl}`);
  await startAll(a);
  assert.deepEqual((await examine(b)).causes, ['new-cluster']);
});

test('names hosts that were each restored alone', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  await succeeded(site.nodes[0].etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop()));
  for (const { dataDir } of site.nodes) {
    rmSync(dataDir, { recursive: true });
    await succeeded(etcdutl('3.6', ['snapshot', 'restore', backupOf(site), `--data-dir=${dataDir}`]));
  }
  await startAll(...site.nodes);
  assert.deepEqual((await examine(site.nodes[1])).causes, ['split-cluster']);
});

/** Builds the cluster again as kubeadm does: a founds it, and the others join. A wiped a then gets the same ids. */
async function growFromFirstNode({ nodes }: Site): Promise<void> {
  const [a] = nodes;
  await Promise.all(nodes.map((node) => node.stop()));
  nodes.forEach(wipe);
  await startAll(a);
  for (const node of nodes.slice(1)) {
    const { stdout } = await succeeded(a.etcdctl('member', 'add', node.name, `--peer-urls=${node.peerUrl}`));
    const listed = /ETCD_INITIAL_CLUSTER="(.*)"/.exec(stdout)![1]!;
    node.configure({ 'initial-cluster': listed, 'initial-cluster-state': 'existing' });
    await startAll(node);
  }
}

async function verdictAgainst({ site, clientUrl }: Node, path: string): Promise<string | undefined> {
  const tls = `--cacert=${site.folder}/ca.crt --cert=${site.folder}/admin.crt --key=${site.folder}/admin.key`;
  const { stdout } = await site.nodes[0].shell(`etcdkit verify ${path} --endpoints ${clientUrl} ${tls}`);
  return /: ([A-Z]+)/.exec(stdout)?.[1];
}

for (const version of ['3.5', '3.6'] as const)
  test(
    `names a stopped first node that has begun anew with the same ids, with etcd ${version}`,
    { skip: skip || skipReason(version) },
    async (t) => {
      const site = await Site.start(t, 'kubeadm', version);
      const [a, b, c] = site.nodes;
      await growFromFirstNode(site);
      await write(b, 9);
      await succeeded(b.etcdctl('compact', '--physical', '10'));
      await a.stop('SIGTERM');
      await b.untilServing();
      assert.equal(await verdictAgainst(b, a.dataDir), 'GOOD');
      await Promise.all([b.stop(), c.stop()]);
      wipe(a);
      await startAll(a);
      await a.stop('SIGTERM');
      await startAll(b, c);
      a.deleteLog();
      assert.equal(await verdictAgainst(b, a.dataDir), 'FOREIGN');
      const { stdout } = await a.shell(`${doctorOf(a)} --peer ${b.peerUrl}`);
      assert.match(stdout, /belongs to another cluster/);
      await runAsPrinted(a, stdout.split(/^WARNING/m)[0]!);
      await a.untilServing();
      assert.equal((await succeeded(a.etcdctl('get', 'from-b', '--print-value-only'))).stdout, '8\n');
    },
  );

test('does not start a forced member beside the members that it has removed', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await Promise.all(site.nodes.map((node) => node.stop()));
  a.configure({ 'force-new-cluster': 'true' });
  await startAll(a);
  await a.stop('SIGTERM');
  a.configure({ 'force-new-cluster': undefined, 'initial-cluster': site.initialCluster });
  await startAll(b, c);
  await write(b, 5);
  assert.equal(await verdictAgainst(b, a.dataDir), 'FOREIGN');
  assert.deepEqual((await examine(a)).causes, ['other-cluster']);
  const printed = await printedOn(a);
  assert.doesNotMatch(printed, UNCONDITIONAL_COMMAND);
  await runAsPrinted(a, withConditionsMet(printed));
  await site.assertHealthy();
});

test(
  'takes a backup for foreign although its cluster was created again with the same ids',
  { skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a] = site.nodes;
    await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
    await Promise.all(site.nodes.map((node) => node.stop()));
    site.nodes.forEach(wipe);
    a.configure({ 'initial-cluster': site.initialCluster });
    await startAll(...site.nodes);
    await write(a, 25);
    assert.equal(await verdictAgainst(a, backupOf(site)), 'FOREIGN');
    await succeeded(a.etcdctl('compact', '--physical', '25'));
    assert.equal(await verdictAgainst(a, backupOf(site)), 'FOREIGN');
  },
);

test(
  'neither starts nor joins beside a first node that has begun anew, except under a condition',
  { skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a, b, c] = site.nodes;
    await growFromFirstNode(site);
    await write(a, 5);
    await Promise.all(site.nodes.map((node) => node.stop('SIGTERM')));
    [a, b].forEach(wipe);
    await startAll(a);
    await write(a, 1);
    assert.deepEqual((await examine(b)).causes, ['bad-join']);
    assert.match(await printedOn(b), /# systemctl start etcd/);
    assert.deepEqual((await examine(c)).causes, ['no-quorum']);
    for (const node of [b, c])
      assert.doesNotMatch(await printedOn(node), /^ +(?:systemctl start|etcdkit ctl)/m);
  },
);

test('names a member to join that a plain restore has registered at localhost', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop()));
  [a, b].forEach(wipe);
  await succeeded(etcdutl('3.6', ['snapshot', 'restore', backupOf(site), `--data-dir=${a.dataDir}`]));
  await startAll(a);
  b.configure({ 'initial-cluster-state': 'existing' });
  await b.failToStart(/member count is unequal/);
  assert.deepEqual((await examine(b)).causes, ['bad-join']);
});

test('replaces a member that is ahead only by a bump under a condition', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await a.stop();
  const bump = ['--initial-cluster-token=new', '--bump-revision=1000', '--mark-compacted'];
  await restore(a, site.initialCluster, backupOf(site), bump);
  a.start();
  await a.untilLogged(/cluster ID mismatch/);
  const printed = await printedOn(a);
  assert.doesNotMatch(printed, UNCONDITIONAL_COMMAND);
  await runAsPrinted(a, withConditionsMet(printed));
  await site.assertHealthy();
});

test('joins a stopped member to a restored one under a condition', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop()));
  await restore(a, `a=${a.peerUrl}`);
  await startAll(a);
  await write(a, 3);
  const printed = await printedOn(b);
  assert.doesNotMatch(printed, /^ +(?:mv|systemctl start)/m);
  await runAsPrinted(b, withConditionsMet(printed).replace(/^ +etcdkit doctor.*/m, ''));
  // A reboot between the two remedies must found no cluster.
  await b.failToStart(/member count is unequal/);
  await runAsPrinted(b, withConditionsMet(await printedOn(b)));
  await b.untilServing();
  assert.equal((await succeeded(b.etcdctl('get', 'from-a', '--print-value-only'))).stdout, '2\n');
});

const BUMP = ['--bump-revision=1000', '--mark-compacted'];
const START = /^ +systemctl start/m;

test('does not start a member that a restore has left out, with or without a leader', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop('SIGTERM')));
  for (const node of [b, c]) await restore(node, site.initialCluster, backupOf(site), BUMP);
  await startAll(b, c);
  await write(b, 30);
  assert.equal(await verdictAgainst(b, a.dataDir), 'FOREIGN');
  await Promise.all([b.stop('SIGTERM'), c.stop('SIGTERM')]);

  for (const [running, stopped, isStarted] of [
    [a, b, false],
    [b, a, false],
    [b, c, true],
  ] as const) {
    running.deleteLog();
    running.start();
    await running.untilLogged(/starting a new election/);
    assert.equal(START.test(await printedOn(stopped)), isStarted, stopped.name);
    await running.stop();
  }
});

test('names a member that is back on its data from before a restore', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await write(a, 30);
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop('SIGTERM')));
  cpSync(a.dataDir, a.path('/old'), { recursive: true });
  for (const node of site.nodes) await restore(node, site.initialCluster, backupOf(site), BUMP);
  await startAll(a, b, c);
  await a.stop('SIGTERM');
  await b.untilServing();
  wipe(a);
  renameSync(a.path('/old/member'), join(a.dataDir, 'member'));
  assert.equal(await verdictAgainst(b, a.dataDir), 'FOREIGN');
  a.configure({ 'heartbeat-interval': 'x' });
  assert.deepEqual((await examine(a)).causes, ['bad-setting', 'diverged']);
});

test('does not take a restore nearby for the data of a wiped member', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await b.stop();
  await restore(b, site.initialCluster);
  renameSync(b.dataDir, `${b.dataDir}-restore`);
  await a.untilServing();
  await runAsPrinted(b, await printedOn(b));
  await site.assertHealthy();
});

test('replaces no member beside a restored voter and an empty one', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop()));
  await restore(a, site.initialCluster);
  [b, c].forEach(wipe);
  await startAll(b, c, a);
  await b.stop('SIGTERM');
  await a.untilServing();
  wipe(b);
  assert.match((await examine(b)).text, /hashes of the other members differ/);
});

for (const isLeftOut of [true, false])
  test(
    `compares a member with new certificates before it meets ${isLeftOut ? 'restored' : 'its'} peers`,
    { skip },
    async (t) => {
      const site = await Site.start(t, 'kubeadm', '3.6');
      const [a, b, c] = site.nodes;
      await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
      await Promise.all(site.nodes.map((node) => node.stop('SIGTERM')));
      for (const node of isLeftOut ? [b, c] : [])
        await restore(node, site.initialCluster, backupOf(site), BUMP);
      for (const name of ['server', 'peer', 'healthcheck-client'])
        await a.issue(name, { from: -2, until: -1 });
      await startAll(b, c);
      a.deleteLog();
      a.start();
      await a.untilLogged(/starting a new election/);
      await runAsPrinted(a, (await printedOn(a)).replace(/^ +etcdkit doctor.*/m, ''));
      assert.deepEqual((await examine(a)).causes, [isLeftOut ? 'diverged' : 'manifest-moved']);
      if (isLeftOut) return;
      await runAsPrinted(a, await printedOn(a));
      await site.assertHealthy();
    },
  );

test('does not blame a restored cluster for an old member that starts again', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await rescueFirstNode(site);
  const startOldMember = async (): Promise<void> => {
    c.deleteLog();
    c.start();
    await c.untilLogged(/cluster ID mismatch/);
    await assertNoAlarm(a, ['old-cluster']);
  };
  await startOldMember();
  b.configure({ 'initial-cluster': site.initialCluster });
  wipe(b);
  const { text } = await examine(b);
  assert.match(text, /intended restore, stop etcd on c/);
  assert.doesNotMatch(text, /quorum-lost/);
  await c.stop();
  await runAsPrinted(b, withConditionsMet(await printedOn(b)));
  await startOldMember();
});

/** Stops all members, and starts a restore of the first one alone. Its old data stays beside the new. */
async function rescueFirstNode(site: Site): Promise<void> {
  const [a] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop('SIGTERM')));
  renameSync(join(a.dataDir, 'member'), a.path('/old'));
  await restore(a, `a=${a.peerUrl}`, backupOf(site), BUMP);
  renameSync(a.path('/old'), join(a.dataDir, 'member.old'));
  await startAll(a);
}

test('repairs a running member of a replaced cluster only under a condition', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [, b, c] = site.nodes;
  await rescueFirstNode(site);
  await b.issue('peer', { from: -2, until: -1 });
  for (const node of [b, c]) {
    node.deleteLog();
    node.start();
    await node.untilLogged(/starting a new election/);
  }
  const printed = await printedOn(b);
  assert.match(printed, /# kubeadm certs renew/);
  assert.doesNotMatch(printed, UNCONDITIONAL_COMMAND);
});

test('names both sides if the old majority returns beside a restore that has grown', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b, c] = site.nodes;
  await rescueFirstNode(site);
  await succeeded(a.etcdctl('member', 'add', 'd', '--learner', '--peer-urls=https://127.0.0.1:1'));
  await a.stop('SIGTERM');
  await startAll(a, b, c);
  assert.deepEqual((await examine(a)).causes, ['other-cluster']);
  assert.deepEqual((await examine(b)).causes, ['split-cluster']);
  for (const node of [b, c]) await node.stop('SIGTERM');
  assert.match(await printedOn(b), /# etcdkit doctor .* --peer/);
});

test(
  'keeps a member whose unreadable database has a higher revision than the others',
  { skip },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.6');
    const [a, b, c] = site.nodes;
    const later = join(site.folder, 'later.db');
    await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
    await write(a, 5);
    await succeeded(a.etcdctl('snapshot', 'save', later));
    await Promise.all(site.nodes.map((node) => node.stop()));
    for (const node of site.nodes) await restore(node, site.initialCluster, node === a ? later : undefined);
    await startAll(a, b, c);
    await a.stop('SIGTERM');
    await b.untilServing();
    writeFileSync(databaseOf(a), new Uint8Array(8192), { flag: 'r+' });
    const { text } = await examine(a);
    assert.match(text, /it is at revision \d+, and the others only/);
    assert.doesNotMatch(text, /member remove/);
  },
);

test('starts no old member beside a restore whose peer port is of no use', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b] = site.nodes;
  await rescueFirstNode(site);
  await a.issue('peer', { from: -2, until: -1 });
  assert.match(await printedOn(b), /# systemctl start/);
  const [port] = await freePorts(1);
  await a.restartAfter(() => a.configure({ 'listen-peer-urls': `https://127.0.0.1:${port}` }));
  assert.match(await printedOn(b), /# systemctl start/);
  await a.stop();
  assert.match(await printedOn(b), /restored without this member, stop here/);
});

test('starts no left-out member beside restored ones with expired certificates', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  await succeeded(a.etcdctl('snapshot', 'save', backupOf(site)));
  await Promise.all(site.nodes.map((node) => node.stop('SIGTERM')));
  for (const node of [a, b]) await restore(node, site.initialCluster);
  await startAll(a, b);
  for (const node of [a, b]) await node.issue('peer', { from: -2, until: -1 });
  assert.match(await printedOn(c), /# systemctl start/);
  assert.match(await printedOn(a), /no member was left out/);
});
