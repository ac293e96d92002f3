/** Combines faults so that the usual remedy would do harm, and runs the commands of `doctor` on real etcd. */
import assert from 'node:assert/strict';
import {
  copyFileSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Authority } from '../support/authority.ts';
import { fullOnly } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { skipReason } from '../oracle/cache.ts';
import {
  assertNoAlarm,
  doctorOf,
  examine,
  printedOn,
  runAsPrinted,
  withConditionsMet,
} from '../oracle/doctor-runs.ts';
import { databaseOf, overwrite, wipe } from '../oracle/host-faults.ts';
import { type Node, PKI, Site } from '../oracle/host-site.ts';
import { freePorts } from '../oracle/server.ts';
import { runTool, succeeded } from '../oracle/tools.ts';

const skip = fullOnly || skipReason('3.6');

async function makeCorruptLeader(node: Node): Promise<void> {
  await node.restartAfter(() => overwrite(databaseOf(node), 'value-7', 'valuE-7'));
  const endpoints = node.site.nodes.map(({ clientUrl }) => clientUrl).join();
  await succeeded(node.etcdctl(`--endpoints=${endpoints}`, 'move-leader', await node.memberId()));
}

test('moves the leadership before it replaces a corrupt leader', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  await makeCorruptLeader(a);
  const printed = await printedOn(a);
  assert.match(printed, /move-leader[^]*systemctl stop/);
  await runAsPrinted(a, printed);
  await site.assertHealthy();
});

test('does not copy a corrupt leader to a wiped member', { skip }, async (t) => {
  const [, b, c] = (await Site.start(t, 'systemd', '3.6')).nodes;
  await makeCorruptLeader(b);
  await c.stop();
  wipe(c);
  const { causes, text } = await examine(c);
  assert.deepEqual(causes, ['data-wiped']);
  assert.match(text, /hashes of the other members differ/);
  assert.doesNotMatch(text, /member add/);
});

test('stops no member that the quorum needs, and overwrites no backup', { skip }, async (t) => {
  const [a, , c] = (await Site.start(t, 'systemd', '3.6')).nodes;
  await c.stop();
  wipe(a);
  a.write('/backup.db', 'older');
  await runAsPrinted(a, await printedOn(a));
  await succeeded(a.etcdctl('put', 'still', 'served'));
  assert.equal(readFileSync(a.path('/backup.db'), 'utf8'), 'older');
});

test('judges the process of a unit whose data directory was edited', { skip }, async (t) => {
  const [a] = (await Site.start(t, 'systemd', '3.6')).nodes;
  mkdirSync(a.path('/run/systemd/units'), { recursive: true });
  symlinkSync('abc', a.path('/run/systemd/units/invocation:etcd.service'));
  await a.restartAfter(() => (a.wrapper = ['env', 'INVOCATION_ID=abc']));
  a.configure({ 'data-dir': '/srv/etcd' });
  await assertNoAlarm(a, ['not-loaded']);
  a.write('/etc/default/etcd', '');
  await assertNoAlarm(a, ['not-loaded']);
});

test('restarts an etcd that still uses an expired certificate', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  await a.issue('next');
  await a.issue('server', { from: -2, until: -1 });
  a.configure({ 'cert-file': `${PKI}/next.crt`, 'key-file': `${PKI}/next.key` });
  assert.deepEqual((await examine(a)).causes, ['certificate-not-loaded']);
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
});

for (const [layout, version] of [
  ['kubeadm', '3.5'],
  ['systemd', '3.6'],
] as const)
  test(
    `names the lost WAL of a running single member, with ${layout} and etcd ${version}`,
    { skip },
    async (t) => {
      const [a, b, c] = (await Site.start(t, layout, version)).nodes;
      for (const node of [c, b]) await succeeded(a.etcdctl('member', 'remove', await node.memberId()));
      await a.stop('SIGTERM');
      rmSync(join(a.dataDir, 'member/wal'), { recursive: true });
      a.start();
      await a.untilLogged(/became leader/);
      assert.deepEqual((await examine(a)).causes, ['wal-damaged']);
    },
  );

test('ends within ten seconds if the resolver hangs', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  const script = `#!/bin/sh\ntouch ${a.path('/asked')}\nexec sleep 60\n`;
  writeFileSync(join(site.folder, 'getent'), script, { mode: 0o755 });
  const began = performance.now();
  await a.shell(`etcdkit doctor --root ${a.root} --peer https://peer.invalid:2380`);
  assert.ok(performance.now() - began < 10_000);
  assert.equal(readFileSync(a.path('/asked'), 'utf8'), '');
});

test('blames the database if it is older than the raft snapshot', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6', { 'snapshot-count': '5' });
  const [a] = site.nodes;
  await a.restartAfter(() => copyFileSync(databaseOf(a), a.path('/old.db')));
  for (let count = 0; count < 15; count++) await succeeded(a.etcdctl('put', 'later', 'x'));
  await a.stop('SIGTERM');
  copyFileSync(a.path('/old.db'), databaseOf(a));
  await a.failToStart(/failed to recover v3 backend/);
  assert.deepEqual((await examine(a)).causes, ['database-damaged']);
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
});

test('joins a first node that was removed and has founded a cluster', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b] = site.nodes;
  await a.stop('SIGTERM');
  await succeeded(b.etcdctl('member', 'remove', await a.memberId()));
  await a.restartAfter(() => renameSync(join(a.dataDir, 'member'), join(a.dataDir, 'member.bak')));
  assert.deepEqual((await examine(a)).causes, ['split-cluster']);
  const commands = withConditionsMet(await printedOn(a)).match(/^ {5}\S.*/gm)!;
  await runAsPrinted(a, (await a.shell(`${commands.join('\n')} --timeout 15s`)).stdout);
  await site.assertHealthy();
});

test('warns of a peer certificate that lacks the source address of its host', { skip }, async (t) => {
  const [a, b] = (await Site.start(t, 'systemd', '3.6')).nodes;
  // Linux calls every loopback address from 127.0.0.1.
  const url = a.peerUrl.replace('127.0.0.1', '127.0.0.2');
  await succeeded(b.etcdctl('member', 'update', await a.memberId(), `--peer-urls=${url}`));
  await a.untilServing();
  await a.stop('SIGTERM');
  await a.issue('peer', { names: ['127.0.0.2'] });
  a.configure({ 'listen-peer-urls': url, 'initial-advertise-peer-urls': url });
  a.start();
  await b.untilLogged(/not 127.0.0.1/);
  await a.untilServing();
  await assertNoAlarm(a, ['certificate-mismatch']);
  await a.issue('peer', { names: ['127.0.0.1', '127.0.0.2'] });
  await assertNoAlarm(a);
});

test('verifies the data directory together with the wal-dir of its host', { skip }, async (t) => {
  const [a] = (await Site.start(t, 'systemd', '3.6', { 'wal-dir': '/var/lib/etcd/w' })).nodes;
  await a.stop('SIGTERM');
  const { code, output } = await a.shell(`etcdkit verify ${a.dataDir}`, { ETCDKIT_ROOT: a.root });
  assert.equal(code, 0, output);
});

test('issues nothing from a CA that no peer has confirmed, except under a condition', { skip }, async (t) => {
  const { nodes } = await Site.start(t, 'kubeadm', '3.6');
  await Promise.all(nodes.map((node) => node.stop()));
  const authority = await Authority.create('etcd-ca', 99);
  nodes[0].write(`${PKI}/ca.crt`, authority.cert);
  assert.doesNotMatch(await printedOn(nodes[0]), /kubeadm init/);
  nodes[0].write(`${PKI}/ca.key`, await authority.exportKey());
  const printed = await printedOn(nodes[0]);
  assert.match(printed, /# kubeadm init phase certs/);
  assert.doesNotMatch(printed, /^ +kubeadm/m);
});

for (const layout of ['kubeadm', 'systemd'] as const)
  test(`names an unset CA for the clients, with ${layout}`, { skip }, async (t) => {
    const [a] = (await Site.start(t, layout, '3.6')).nodes;
    await a.stop('SIGTERM');
    a.configure({ 'trusted-ca-file': undefined });
    a.start();
    await a.untilLogged(/serving client traffic/);
    assert.match(await printedOn(a), /^CAUSE FOUND: this member has no CA for its clients/);
  });

for (const version of ['3.5', '3.6', '3.7'] as const)
  test(
    `names cipher suites without one for HTTP/2, with etcd ${version}`,
    { skip: skip || skipReason(version) },
    async (t) => {
      const [a] = (await Site.start(t, 'kubeadm', version)).nodes;
      await a.stop('SIGTERM');
      a.configure({ 'cipher-suites': 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384' });
      await a.failToStart(/HTTP\/2-required/);
      assert.deepEqual((await examine(a)).causes, ['bad-setting']);
    },
  );

test('makes the registration of a peer URL without TLS conditional', { skip }, async (t) => {
  const [a] = (await Site.start(t, 'systemd', '3.6')).nodes;
  const url = a.peerUrl.replace('https', 'http');
  await a.restartAfter(() => a.configure({ 'listen-peer-urls': url, 'initial-advertise-peer-urls': url }));
  assert.match(await printedOn(a), /# etcdkit ctl .* member update/);
});

test('saves a member without a leader, and says that it may be behind', { skip }, async (t) => {
  const [a, b, c] = (await Site.start(t, 'kubeadm', '3.6')).nodes;
  const save = async (file: string): Promise<string> =>
    (await a.shell(`etcdkit snapshot save ${file}; etcdkit verify ${file}`, { ETCDKIT_ROOT: a.root })).output;
  assert.doesNotMatch(await save('led.db'), /has no leader/);
  a.output = '';
  await Promise.all([b.stop(), c.stop()]);
  await a.untilLogged(/lost leader/);
  assert.match(await save('alone.db'), /has no leader.*GOOD/s);
});

test('renews the peer certificate of a wiped first node before it joins', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a, b] = site.nodes;
  await a.issue('peer', { from: -2, until: -1 });
  await a.restartAfter(() => wipe(a));
  for (const cause of [/^CAUSE FOUND: a certificate has expired/, /^CAUSE FOUND: .* another cluster/]) {
    const { stdout } = await a.shell(`${doctorOf(a)} --peer ${b.peerUrl}`);
    assert.match(stdout, cause);
    await runAsPrinted(a, stdout.split(/^(?:ALSO|WARNING)/m)[0]!);
  }
  await site.assertHealthy();
});

test('says at once that a restore of keys waits for a leader', { skip }, async (t) => {
  const [a, b, c] = (await Site.start(t, 'kubeadm', '3.6')).nodes;
  await succeeded(a.etcdctl('snapshot', 'save', a.path('/b.db')));
  await succeeded(a.etcdctl('del', 'key-1'));
  a.output = '';
  await Promise.all([b.stop(), c.stop()]);
  await a.untilLogged(/lost leader/);
  a.write('/notes', '');
  const restore = a.shell('etcdkit kv restore b.db key-1 --host 2>notes', { ETCDKIT_ROOT: a.root });
  await until(() => readFileSync(a.path('/notes'), 'utf8').includes('Waiting for a leader'), 50);
  b.start();
  assert.equal((await restore).code, 0);
  assert.match((await succeeded(a.etcdctl('get', 'key-1'))).stdout, /value-1/);
});

test('keeps the quorum if two running peers have an unnoticed damaged page', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, b, c] = site.nodes;
  for (let count = 0; count < 8; count++)
    await succeeded(a.etcdctl('put', `large-${count}`, 'x'.repeat(1500)));
  await succeeded(a.etcdctl('defrag', '--cluster'));
  for (const path of [b, c].map(databaseOf)) {
    const bytes = readFileSync(path);
    const at = bytes.indexOf('value-7') & -4096;
    writeFileSync(path, bytes.fill(0, at, at + 4096), { flag: 'r+' });
  }
  assert.match((await examine(a)).text, /has failed at the request for its hash/);
  await succeeded(a.etcdctl('put', 'still', 'served'));
  await examine(a);
  const writes = await Promise.all(
    [b, c].map((node) => node.etcdctl('--command-timeout=10s', 'put', 'x', 'y')),
  );
  assert.ok(writes.some(({ code }) => code === 0));
});

for (const isWiped of [false, true])
  test(`clears the alarm CORRUPT of a ${isWiped ? 'wiped' : 'stopped'} member`, { skip }, async (t) => {
    const site = await Site.start(t, 'systemd', '3.6', { 'corrupt-check-time': '1s' });
    const [a, b] = site.nodes;
    await a.stop('SIGTERM');
    overwrite(databaseOf(a), 'value-7', 'valuE-7');
    a.start();
    await until(async () => (await b.etcdctl('alarm', 'list')).stdout.includes('CORRUPT'));
    await a.stop();
    a.configure({ 'initial-cluster': site.initialCluster });
    if (isWiped) wipe(a);
    assert.match((await examine(b)).text, /that of the majority.*on the host of a\./);
    await runAsPrinted(a, await printedOn(a));
    await site.assertHealthy();
  });

test('moves the directory of a proxy away before a wiped member joins', { skip }, async (t) => {
  const site = await Site.start(t, 'kubeadm', '3.6');
  const [a] = site.nodes;
  await a.stop();
  wipe(a);
  a.configure({ 'initial-cluster': site.initialCluster });
  mkdirSync(join(a.dataDir, 'proxy'), { recursive: true });
  await a.failToStart(/proxy/);
  assert.deepEqual((await examine(a)).causes, ['stray-entry', 'data-wiped']);
  // The first remedy ends with a run of doctor, which finds the second cause.
  await runAsPrinted(a, (await printedOn(a)).replace(/^ +etcdkit doctor.*/m, ''));
  assert.equal(a.isRunning, false);
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
});

test('names a lost client-cert-file, which etcd needs only to start', { skip }, async (t) => {
  const [a] = (await Site.start(t, 'systemd', '3.6')).nodes;
  await a.issue('own');
  await a.restartAfter(() =>
    a.configure({ 'client-cert-file': `${PKI}/own.crt`, 'client-key-file': `${PKI}/own.key` }),
  );
  await assertNoAlarm(a);
  rmSync(a.path(`${PKI}/own.crt`));
  await assertNoAlarm(a, ['tls-file']);
  await a.stop();
  await a.failToStart(/own.crt: no such file/);
  assert.deepEqual((await examine(a)).causes, ['tls-file']);
});

test(
  'gives no vote to a member without keys after all WALs were deleted',
  { skip: skip || skipReason('3.5') },
  async (t) => {
    const { nodes } = await Site.start(t, 'systemd', '3.5');
    const [a, b] = nodes;
    await Promise.all(nodes.map((node) => node.etcdctl('defrag')));
    await Promise.all(nodes.map((node) => node.stop()));
    a.configure({ 'initial-cluster': a.site.initialCluster });
    for (const node of nodes) {
      rmSync(join(node.dataDir, 'member/wal'), { recursive: true });
      node.start();
    }
    await Promise.all(nodes.map((node) => node.untilServing()));
    assert.match(await printedOn(a), /lost\s+their\s+WALs\s+too/);

    // Once the new entries have passed the databases, nothing on a wiped host shows the loss.
    await until(async () => (await b.etcdctl('put', 'late', 'x', '--command-timeout=300ms')).code === 0);
    await a.stop();
    wipe(a);
    const [joining, promotion] = (await printedOn(a)).split('Give it a vote');
    assert.match(promotion!, /until .*"caughtUp":true' && .*member promote/);
    await runAsPrinted(a, joining!);
    await a.untilLogged(/ready to serve client requests/);
    assert.match((await examine(a)).text, /"caughtUp":false/);
  },
);

test('ignores the old SHA-256 in a database that began as a copy of a backup', { skip }, async (t) => {
  const [a] = (await Site.start(t, 'systemd', '3.6')).nodes;
  // With free pages, the file does not grow over its trailer.
  await succeeded(a.etcdctl('put', 'large', 'x'.repeat(100_000)));
  await succeeded(a.etcdctl('snapshot', 'save', a.path('/b.db')));
  await succeeded(a.etcdctl('del', 'large'));
  await succeeded(a.etcdctl('compaction', '--physical', '23'));
  await succeeded(a.etcdctl('snapshot', 'save', a.path('/b.db')));
  await a.restartAfter(() => copyFileSync(a.path('/b.db'), databaseOf(a)));
  await a.stop('SIGTERM');
  assert.equal(readFileSync(databaseOf(a)).length % 512, 32);
  assert.deepEqual((await examine(a)).causes, []);
  const { code, output } = await a.shell(
    `etcdkit verify ${a.dataDir}; etcdkit defrag --data-dir ${a.dataDir}`,
  );
  assert.equal(code, 0, output);
});

test('restarts an etcd that could not create its next WAL segment', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a] = site.nodes;
  const obstacle = join(a.dataDir, 'member/wal/0.tmp');
  await a.restartAfter(() => {
    rmSync(obstacle, { force: true });
    mkdirSync(obstacle);
  });
  rmSync(obstacle, { recursive: true });
  await assertNoAlarm(a, ['no-next-segment']);
  await runAsPrinted(a, (await a.shell(doctorOf(a))).stdout);
  await site.assertHealthy();
  await assertNoAlarm(a);
});

test('warns if all members have begun empty beside their data', { skip }, async (t) => {
  const { nodes, initialCluster } = await Site.start(t, 'systemd', '3.6');
  await Promise.all(nodes.map((node) => node.stop()));
  for (const node of nodes) {
    node.configure({ 'initial-cluster': initialCluster });
    renameSync(node.dataDir, `${node.dataDir}.bak`);
    node.start();
  }
  await Promise.all(nodes.map((node) => node.untilServing()));
  for (const node of nodes) await assertNoAlarm(node, ['new-cluster']);
});

test('replaces a member of which only a separate WAL is left', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6', { 'wal-dir': '/wal' });
  const [a] = site.nodes;
  await a.stop('SIGTERM');
  const { stdout } = await a.shell(`etcdkit verify ${a.dataDir} --wal-dir ${a.path('/wal')}`);
  assert.match(stdout, /starts +with etcd 3\.6/);
  rmSync(a.dataDir, { recursive: true });
  assert.deepEqual((await examine(a)).causes, ['database-damaged']);
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
});

for (const [layout, cause, damage] of [
  ['systemd', 'data-wiped', wipe],
  ['kubeadm', 'database-damaged', (node: Node) => writeFileSync(databaseOf(node), Buffer.alloc(32_768))],
] as const)
  test(`replaces a moved member with outdated settings after ${cause}`, { skip }, async (t) => {
    const site = await Site.start(t, layout, '3.6');
    const [, b, c] = site.nodes;
    const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
    await succeeded(b.etcdctl('member', 'update', await c.memberId(), `--peer-urls=${url}`));
    await c.restartAfter(() => c.configure({ 'listen-peer-urls': url }));
    await assertNoAlarm(c);
    await c.stop('SIGTERM');
    damage(c);
    assert.deepEqual((await examine(c)).causes, [cause]);
    await runAsPrinted(c, await printedOn(c));
    await site.assertHealthy();
    await assertNoAlarm(c);
  });

test('neither adds nor promotes a member beside voters that differ', { skip }, async (t) => {
  const [a, , c] = (await Site.start(t, 'systemd', '3.6')).nodes;
  await c.stop();
  wipe(c);
  await runAsPrinted(c, (await printedOn(c)).split('Give it a vote')[0]!);
  await until(async () => (await examine(c)).text.includes('"caughtUp":true'));
  await a.restartAfter(() => overwrite(databaseOf(a), 'value-7', 'valuE-7'));
  await until(async () => (await examine(c)).causes.includes('diverged'));
  assert.match((await examine(c)).text, /No majority shows.*"caughtUp":false/);
  await c.stop();
  wipe(c);
  assert.match((await examine(c)).text, /hashes of the other members differ/);
});

test('tells a stopped member without the restored keys from one that lags', { skip }, async (t) => {
  const { nodes, initialCluster } = await Site.start(t, 'systemd', '3.6');
  const [a, , c] = nodes;
  await succeeded(a.etcdctl('snapshot', 'save', a.path('/b.db')));
  await Promise.all(nodes.map((node) => node.stop()));
  for (const node of nodes) {
    rmSync(node.dataDir, { recursive: true });
    const member = [
      `--name=${node.name}`,
      `--data-dir=${node.dataDir}`,
      `--initial-advertise-peer-urls=${node.peerUrl}`,
    ];
    const cluster = [`--initial-cluster=${initialCluster}`, '--bump-revision=1000', '--mark-compacted'];
    await succeeded(
      runTool('3.6', 'etcdutl', ['snapshot', 'restore', a.path('/b.db'), ...member, ...cluster]),
    );
    node.start();
  }
  await Promise.all(nodes.map((node) => node.untilServing()));
  await c.stop('SIGTERM');
  for (const key of 'xyz') await succeeded(a.etcdctl('put', key, 'x'));
  await succeeded(a.etcdctl('compaction', '1024'));
  assert.deepEqual((await examine(c)).causes, []);

  rmSync(join(c.dataDir, 'member/snap'), { recursive: true });
  c.start();
  await c.untilServing();
  await c.stop('SIGTERM');
  assert.deepEqual((await examine(c)).causes, ['diverged']);
  await runAsPrinted(c, withConditionsMet(await printedOn(c)));
  assert.match((await succeeded(c.etcdctl('get', 'key-7'))).stdout, /value-7/);
});

test('starts no member behind the compaction of voters that differ', { skip }, async (t) => {
  const [a, b, c] = (await Site.start(t, 'systemd', '3.6')).nodes;
  await a.restartAfter(() => overwrite(databaseOf(a), 'value-7', 'valuE-7'));
  await c.stop('SIGTERM');
  for (const key of 'xyz') await succeeded(b.etcdctl('put', key, 'x'));
  await succeeded(b.etcdctl('compaction', '--physical', '23'));
  const printed = await printedOn(c);
  assert.match(printed, /^CAUSE FOUND: the other members have different data/);
  assert.doesNotMatch(printed, /systemctl start/);

  mkdirSync(join(c.dataDir, 'proxy'));
  assert.deepEqual((await examine(c)).causes, ['stray-entry', 'diverged']);
  assert.doesNotMatch(await printedOn(c), /systemctl start/);
});

test('starts a sound member after the stop of a corrupt one, and then replaces that', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [a, , c] = site.nodes;
  await a.restartAfter(() => overwrite(databaseOf(a), 'value-7', 'valuE-7'));
  await c.stop('SIGTERM');
  c.configure({ 'feature-gates': 'InitialCorruptCheck=true' });
  const printed = await printedOn(c);
  assert.match(printed, /stopped\s+etcd\s+on\s+a,.*# systemctl start/s);
  await a.stop();
  await runAsPrinted(c, withConditionsMet(printed));
  await c.untilServing();
  await runAsPrinted(a, await printedOn(a));
  await site.assertHealthy();
});

test('names the state new on a founder that was added again', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.6');
  const [, b, c] = site.nodes;
  await c.stop();
  wipe(c);
  await succeeded(b.etcdctl('member', 'remove', await c.memberId()));
  await succeeded(b.etcdctl('member', 'add', 'c', '--learner', `--peer-urls=${c.peerUrl}`));
  c.configure({ 'initial-cluster': site.initialCluster, 'initial-cluster-state': 'new' });
  assert.deepEqual((await examine(c)).causes, ['bad-join']);
  await runAsPrinted(c, await printedOn(c));
  await site.assertHealthy();
});
