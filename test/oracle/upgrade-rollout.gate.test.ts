// `upgrade check` and `doctor` beside a real cluster whose members run different versions.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { doctor, upgradeCheck } from '../../src/index.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { skipReason, type Version } from './cache.ts';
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
  const alone = await runCommand(['upgrade', 'check', '--to=3.6', ...flags], {
    environment: { ETCDKIT_ROOT: scratch(t) },
  });
  assert.equal(alone.exitCode, 1, alone.stderr);
  assert.match(alone.stdout, /UNCHECKED[^]*cluster version 3\.5\.0[^]* b +leader +3\.5\.\d+[^]*Next is c;/);

  await c.stop();
  assert.deepEqual(await obstaclesOf(leader, '3.6'), ['upgrade.quorum']);
  assert.deepEqual(await obstaclesOf(c, '3.6'), []);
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
});
