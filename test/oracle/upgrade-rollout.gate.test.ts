// `upgrade check` and `doctor` beside a real cluster whose members run different versions.
// @needs etcd
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { doctor, upgradeCheck, type UpgradeCheckResult } from '../../src/index.ts';
import { encodeMember } from '../../src/format/proto/member-json.ts';
import { TRAITS } from '../../src/store/versions.ts';
import { editRows } from '../support/member-copy.ts';
import { until } from '../support/wait.ts';
import { freePorts } from './server.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { program, skipReason, type Version } from './cache.ts';
import { type Node, Site } from './host-site.ts';

const skip = skipReason('3.5') || skipReason('3.6');

const check = ({ root }: Node, targetVersion: string) => upgradeCheck(undefined, { root, targetVersion });

async function obstaclesOf(node: Node, targetVersion: string): Promise<string[]> {
  const { findings } = await check(node, targetVersion);
  return findings.filter(({ severity }) => severity !== 'note').map(({ code }) => code);
}

const nextOf = async (node: Node): Promise<string> =>
  (await check(node, '3.6')).steps.map(({ text }) => text).join('\n');

async function risksOf({ root }: Node): Promise<string[]> {
  const { risks } = await doctor({ root, timeout: 15_000 });
  return risks.map(({ id }) => id).filter((id) => /version|program/.test(id));
}

function install(node: Node, version: Version): void {
  node.version = version;
  node.configure();
}

async function restart(node: Node): Promise<void> {
  await node.stop();
  node.start();
  await node.untilServing();
}

test('leads through an upgrade, and refuses each wrong step', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.5');
  const [a, leader, c] = site.nodes;
  assert.deepEqual(await obstaclesOf(a, 'v3.7.1'), ['upgrade.order']);
  assert.match(await nextOf(a), /^save a backup\ninstall etcd 3\.6 here/);
  assert.match(await nextOf(leader), /^next is a, because the leader/);

  install(a, '3.7');
  assert.deepEqual(await obstaclesOf(a, '3.6'), ['upgrade.installed']);
  assert.deepEqual(await risksOf(a), ['version-gap', 'other-program']);
  install(a, '3.6');
  assert.deepEqual(await risksOf(a), ['other-program']);
  await restart(a);
  assert.deepEqual(await obstaclesOf(a, '3.7'), ['upgrade.order']);
  assert.match(await nextOf(a), /^next is c;/);
  const { members } = await doctor({ root: a.root, timeout: 15_000 });
  assert.deepEqual(
    members.map(({ release }) => release?.slice(0, 3)),
    ['3.6', '3.5', '3.5'],
  );

  const tls = Object.entries({ cacert: 'ca.crt', cert: 'admin.crt', key: 'admin.key' });
  const flags = [
    `--endpoints=${a.clientUrl}`,
    ...tls.map(([name, file]) => `--${name}=${join(site.folder, file)}`),
  ];
  const elsewhere = { environment: { ETCDKIT_ROOT: scratch(t) } };
  const checkAlone = () => runCommand(['upgrade', 'check', '--to=3.6', ...flags], elsewhere);
  const alone = await checkAlone();
  assert.equal(alone.exitCode, 1, alone.stderr);
  assert.match(alone.stdout, /UNCHECKED[^]*cluster version 3\.5\.0[^]* b +leader +3\.5\.\d+[^]*Next is c;/);

  await c.stop();
  assert.deepEqual(await obstaclesOf(leader, '3.6'), ['upgrade.quorum']);
  assert.deepEqual(await obstaclesOf(c, '3.6'), []);
  assert.match((await checkAlone()).stdout, /^Member c cannot serve/m);
  for (const node of [c, leader]) {
    assert.equal((await check(node, '3.6')).complete, false);
    install(node, '3.6');
    await restart(node);
  }
  while (/within seconds/.test(await nextOf(a)));
  assert.equal((await check(a, '3.6')).complete, true);
  assert.deepEqual(
    await obstaclesOf(a, '3.5').then((codes) => codes.includes('upgrade.cluster-version')),
    true,
  );

  const enabled = await runCommand(['ctl', ...flags, 'downgrade', 'enable', '3.5']);
  assert.equal(enabled.exitCode, 0, enabled.stderr);
  const downgrading = await checkAlone();
  assert.equal(downgrading.exitCode, 3, downgrading.stdout);
  assert.match(downgrading.stdout, /downgrade to 3\.5\.0 is enabled[^]*--endpoints .* downgrade cancel/);
});

test(
  'refuses the old version beside a member that has skipped one',
  { skip: skip || skipReason('3.7') },
  async (t) => {
    const [a, , c] = (await Site.start(t, 'systemd', '3.5')).nodes;
    install(c, '3.7');
    await restart(c);
    assert.deepEqual(await obstaclesOf(a, '3.5'), ['upgrade.order']);
    assert.deepEqual(await obstaclesOf(a, '3.6'), []);
    install(c, '3.5');
    assert.deepEqual(await obstaclesOf(c, '3.5'), []);
  },
);

test('does not answer for the etcd of this host if the endpoints are down', { skip }, async (t) => {
  const [a, only, c] = (await Site.start(t, 'systemd', '3.5')).nodes;
  for (const node of [a, c]) await only.changeMembers('remove', await node.memberId());
  assert.equal((await check(only, '3.6')).memberCount, 1);
  const { exitCode, stdout } = await runCommand(['upgrade', 'check', '--to=3.6', '--endpoints=127.0.0.1:0'], {
    environment: { ETCDKIT_ROOT: only.root },
  });
  assert.equal(exitCode, 1, stdout);
  assert.match(stdout, /UNCHECKED[^]*127\.0\.0\.1:0/);
});

/** Restarts the members with a copy of etcd that reports another release, whose text has the same length. */
async function pretendRelease(site: Site, release: string): Promise<void> {
  const copy = join(site.folder, 'older');
  const bytes = readFileSync(program(site.version, 'etcd').file);
  const current = TRAITS[site.version].release;
  for (let at = bytes.indexOf(current); at >= 0; at = bytes.indexOf(current, at)) bytes.write(release, at);
  writeFileSync(copy, bytes, { mode: 0o755 });
  for (const node of site.nodes) node.wrapper = ['sh', '-c', `exec ${copy} "$@"`];
  await Promise.all(site.nodes.map(restart));
}

for (const [from, release, to] of [
  ['3.5', '3.5.24', '3.6'],
  ['3.6', '3.6.08', '3.7'],
] as const)
  test(`warns of the release ${release}, and refuses only a stale member`, { skip }, async (t) => {
    const site = await Site.start(t, 'kubeadm', from);
    await pretendRelease(site, release);
    const [a] = site.nodes;
    await until(async () => (await check(a, to)).clusterVersion === `${from}.0`);
    const { verdict, warnings, steps } = await check(a, to);
    assert.equal(verdict, 'ready');
    assert.match(warnings.join('\n'), /a, b and c run etcd \S+, but etcd recommends/);
    assert.ok(steps.length > 0);

    await a.stop('SIGTERM');
    const row = { id: 77n, name: 'gone', peerUrls: ['http://127.0.0.1:0'], clientUrls: [], isLearner: false };
    await editRows(a.dataDir, 'members', { '4d': encodeMember(row) });
    assert.equal((await check(a, to)).verdict, 'not-ready');
    assert.deepEqual(await obstaclesOf(a, to), ['upgrade.membership']);
  });

test(
  'judges a member that runs the target by its release',
  { skip: skip || skipReason('3.7') },
  async (t) => {
    const site = await Site.start(t, 'systemd', '3.5');
    const [a] = site.nodes;
    for (const version of ['3.6', '3.7'] as const) {
      for (const node of site.nodes) install(node, version);
      await Promise.all(site.nodes.map(restart));
      await until(async () => (await check(a, version)).complete);
    }
    // With a file of settings, the check does not look at the program of the host.
    const configFile = join(site.folder, 'etcd.yml');
    writeFileSync(configFile, 'name: a\n');
    const options = { ...connectionOf(site), configFile, targetVersion: '3.7' };
    const { verdict, toRelease } = await upgradeCheck(a.dataDir, options);
    assert.deepEqual([verdict, toRelease], ['ready', TRAITS['3.7'].release]);
  },
);

function connectionOf({ folder, nodes }: Site) {
  const [cacert, cert, key] = ['ca.crt', 'admin.crt', 'admin.key'].map((name) => join(folder, name));
  return { endpoints: [nodes[0].clientUrl], cacert, cert, key };
}

test('counts no wiped member that serves a cluster of its own', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.5');
  const [, , c] = site.nodes;
  await c.stop();
  rmSync(join(c.dataDir, 'member'), { recursive: true });
  c.configure({ 'initial-cluster': `c=${c.peerUrl}` });
  await restart(c);
  const flags = Object.entries(connectionOf(site)).map(([name, value]) => `--${name}=${String(value)}`);
  const elsewhere = { environment: { ETCDKIT_ROOT: scratch(t) } };
  const checked = await runCommand(['upgrade', 'check', '--to=3.6', ...flags], elsewhere);
  assert.match(checked.stdout, /^Member c cannot serve/m);
  const defrag = await runCommand(['ctl', ...flags, 'defrag', '--cluster', '--dry-run']);
  assert.deepEqual([defrag.exitCode, /another cluster/.test(defrag.stderr)], [1, true], defrag.stderr);
});

test('learns the cluster version at ports without HTTP, and otherwise names no step', { skip }, async (t) => {
  const site = await Site.start(t, 'systemd', '3.5');
  const ports = await freePorts(3);
  for (const [at, node] of site.nodes.entries())
    node.configure({ 'listen-client-http-urls': `https://127.0.0.1:${ports[at]}` });
  await Promise.all(site.nodes.map(restart));
  const flags = Object.entries(connectionOf(site)).map(([name, value]) => `--${name}=${String(value)}`);
  const checkAlone = async (): Promise<UpgradeCheckResult> => {
    const environment = { ETCDKIT_ROOT: scratch(t) };
    return JSON.parse(
      (await runCommand(['upgrade', 'check', '--to=3.6', '--json', ...flags], { environment })).stdout,
    );
  };
  const known = await checkAlone();
  assert.deepEqual([known.clusterVersion, known.steps.length], ['3.5.0', 1]);
  assert.equal((await check(site.nodes[0], '3.6')).verdict, 'ready');

  await Promise.all(site.nodes.slice(1).map((node) => node.stop()));
  const { clusterVersion, steps, complete } = await checkAlone();
  assert.deepEqual([clusterVersion, steps, complete], [null, [], false]);
});
