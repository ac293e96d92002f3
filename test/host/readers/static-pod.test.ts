/** Reads the hold of a static pod, and derives the commands that undo it. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { findHost } from '../../../src/host/find.ts';
import { POD_SERVICE } from '../../../src/host/services/pod.ts';
import { hostTree, podManifest } from '../../support/host-trees.ts';

const ETCD = podManifest({ args: ['--name=a'] });

function startOf(t: TestContext, files: Record<string, string>): { isHeld: boolean; commands: string[] } {
  const root = hostTree(
    t,
    Object.fromEntries(Object.entries(files).map(([name, text]) => [`etc/kubernetes/${name}`, text])),
  );
  const { control } = findHost({ root }).service!;
  assert.ok(control.kind === 'pod');
  const commands = POD_SERVICE.start(control, []).map((one) => one.replaceAll(`${root}/etc/kubernetes/`, ''));
  return { isHeld: control.heldBy !== undefined, commands };
}

test('a start moves back the manifests of the control plane, and no other file', (t) => {
  const files = {
    'manifests/.keep': '',
    'stopped/etcd.yaml': ETCD,
    'stopped/kube-scheduler.yaml': '',
    'stopped/notes': '',
  };
  assert.deepEqual(startOf(t, files), {
    isHeld: true,
    commands: ['mv stopped/etcd.yaml manifests/etcd.yaml', 'mv stopped/kube-scheduler.yaml manifests'],
  });
});

test('copies of live manifests are no hold, and are never moved over them', (t) => {
  const files = {
    'manifests/etcd.yaml': ETCD,
    'manifests/kube-scheduler.yaml': '',
    'stopped/etcd.yaml': ETCD,
    'stopped/kube-scheduler.yaml': '',
  };
  assert.deepEqual(startOf(t, files), { isHeld: false, commands: ['systemctl restart kubelet'] });
});
