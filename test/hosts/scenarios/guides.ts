/** Scenarios that follow the guides as a new user does. Each command must succeed at the first try. */
import assert from 'node:assert/strict';
import { VERSION } from '../../../src/version.ts';
import { commandsIn, type SECTIONS } from '../../support/pages.ts';
import type { Host } from '../host.ts';
import type { Operator } from '../operator.ts';
import type { Scenario } from '../scenario.ts';
import { expectSuccess } from './replace.ts';

const PLATFORM = `linux-${process.arch}`;

/** Runs the commands of a section in a directory of the host. */
async function follow(
  operator: Operator,
  host: Host,
  section: keyof typeof SECTIONS,
  directory = '.',
): Promise<void> {
  for (const command of commandsIn(section))
    await expectSuccess(operator, host, `cd ${directory} && ${command.replaceAll('linux-x64', PLATFORM)}`);
}

/** Runs a command, and returns the first command in its output. */
async function nextCommand(operator: Operator, host: Host, command: string): Promise<string> {
  const { status, stdout } = await operator.enter(host, command);
  assert.equal(status, 0);
  return /^ +((?:etcdkit|kubectl) .*)/m.exec(stdout)![1]!;
}

export const nightlyBackup: Scenario = {
  name: 'nightly-backup',
  title: 'installs the release archive, and stores a good backup with its units',
  async run({ h1 }, operator) {
    await h1.run('rm /usr/local/bin/etcdkit; cp /rig/release/* .');
    await follow(operator, h1, 'installBinary');
    await follow(operator, h1, 'nightlyBackup', `etcdkit-${VERSION}-${PLATFORM}`);
    await h1.run('systemctl is-active etcdkit-backup.timer');
    await h1.run('gunzip -c /var/backups/etcd/*.gz | grep -qaF /rig/0/50');
    await h1.run('systemctl disable --now etcdkit-backup.timer');
    await follow(operator, h1, 'backupAlert', `etcdkit-${VERSION}-${PLATFORM}`);
    await follow(operator, h1, 'weeklyDrill', `etcdkit-${VERSION}-${PLATFORM}`);
    await h1.run('systemctl disable --now etcdkit-list.timer etcdkit-drill.timer');
    await follow(operator, h1, 'findCause');
  },
};

export const defragCluster: Scenario = {
  name: 'defrag-cluster',
  title: 'shrinks the database of each member',
  async run({ h1, hosts }, operator) {
    const sizeOf = async (host: Host): Promise<number> =>
      Number(await host.run('stat -c %s "$DATA_DIR/member/snap/db"'));
    await h1.run('for count in {1..10}; do head -c 1M /dev/zero | ctl put /ballast; done; ctl del /ballast');
    await h1.run('ctl compaction --physical "$(ctl put /probe x -w json | jq .header.revision)"');
    for (const host of hosts) await host.waitUntil('is_mostly_free');
    const before = await Promise.all(hosts.map(sizeOf));
    await follow(operator, h1, 'defragCluster');
    for (const [at, host] of hosts.entries()) assert.ok((await sizeOf(host)) < before[at]!);
  },
};

export const deletedNamespace: Scenario = {
  name: 'deleted-namespace',
  title: 'brings back the objects of a namespace from a running member',
  async run({ h1 }, operator) {
    await h1.run('kubectl delete namespace shop --ignore-not-found');
    await h1.run(
      'kube create namespace shop; kube -n shop create secret generic db --from-literal user=shop',
    );
    await h1.run('kubectl delete namespace shop');
    const [save, list] = commandsIn('deletedNamespace');
    await expectSuccess(operator, h1, save!);
    const extract = await nextCommand(operator, h1, list!);
    await expectSuccess(operator, h1, await nextCommand(operator, h1, extract));
    assert.equal(await h1.run('kube -n shop get secret db -o jsonpath={.data.user} | base64 -d'), 'shop');
  },
};

export const upgrade: Scenario = {
  name: 'upgrade',
  title: 'takes the members from etcd 3.6 to 3.7, one at a time',
  async run({ hosts }, operator) {
    for (const host of hosts) {
      await follow(operator, host, 'checkUpgrade');
      await host.run('upgrade_etcd');
      await follow(operator, host, 'checkUpgrade');
    }
  },
};
