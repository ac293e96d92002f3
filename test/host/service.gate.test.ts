/** The hold on a full disk. The scenario `stop-without-room` runs it on real hosts. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { sh, type ShellText } from '../../src/base/text/shell.ts';
import { Root } from '../../src/host/root.ts';
import { runServiceCommands, startCommands } from '../../src/host/service.ts';
import { POD_SERVICE } from '../../src/host/services/pod.ts';
import { UNIT_SERVICE } from '../../src/host/services/unit.ts';
import { diagnoseRoot, pod, unit } from '../support/doctor-facts.ts';
import { hostTree } from '../support/host-trees.ts';
import { needsLinux } from '../support/needs.ts';

const NEEDS = needsLinux('mv', 'sync', 'mkdir', 'rm');
const FOREIGN = { 'etc/machine-id': 'another' };

const runOnFiles = (commands: readonly ShellText[]): Promise<void> =>
  runServiceCommands(commands.filter((command) => !command.startsWith('systemctl')));
const listEtc = (root: string): string[] =>
  readdirSync(join(root, 'etc'), { recursive: true, encoding: 'utf8' }).sort();

async function assertStartUndoes(root: string, before: readonly string[]): Promise<void> {
  const { host } = (await diagnoseRoot(root)).facts;
  assert.equal(host.stop?.purpose, 'unknown');
  assert.equal(listEtc(root).length, before.length);
  await runOnFiles(startCommands(host.control!, host));
  assert.deepEqual(listEtc(root), before);
}

test('hides the manifests in place, and brings them back', NEEDS, async (t) => {
  const root = hostTree(t, {
    ...FOREIGN,
    ...pod(),
    'etc/kubernetes/manifests/kube-scheduler.yaml': 'kind: Pod\n',
  });
  const before = listEtc(root);
  const { control } = (await diagnoseRoot(root)).facts.host;
  assert.equal(control?.kind, 'pod');
  await runOnFiles(POD_SERVICE.holdWithoutRoom(control, new Root(root), 'stop'));
  assert.ok(readdirSync(join(root, 'etc/kubernetes/manifests')).every((name) => name.startsWith('.')));
  await assertStartUndoes(root, before);
});

test('hides the link that starts a unit at a boot, and brings it back after one', NEEDS, async (t) => {
  const root = hostTree(t, { ...FOREIGN, ...unit('') });
  const wants = join(root, 'etc/systemd/system/multi-user.target.wants');
  mkdirSync(wants, { recursive: true });
  for (const name of ['etcd.service', 'ssh.service'])
    symlinkSync(`/lib/systemd/system/${name}`, join(wants, name));
  const before = listEtc(root);
  await runOnFiles(UNIT_SERVICE.holdWithoutRoom({ kind: 'unit', unit: 'etcd' }, new Root(root), 'stop'));
  assert.deepEqual(readdirSync(wants).sort(), ['.etcd.service.stopped', 'ssh.service']);
  assert.match((await diagnoseRoot(root)).facts.host.stop!.path, /\/run\/systemd\/.*etcdkit-stop.conf$/);
  rmSync(join(root, 'run'), { recursive: true });
  await assertStartUndoes(root, before);
});

test('reports the lines of a failed command as one', async () => {
  await assert.rejects(runServiceCommands([sh`printf 'Job failed.\\n  See the journal.\\n' >&2; false`]), {
    code: 'host.service',
    message: /has failed: Job failed\. See the journal\.$/,
  });
});
