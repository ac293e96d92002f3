import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Root } from '../../src/host/root.ts';
import { findPodTraces, isInPods, isKeptByKubelet } from '../../src/host/static-pods.ts';
import { Authority } from '../support/authority.ts';
import { hostTree, podManifest } from '../support/host-trees.ts';

const [UID, OTHER_UID] = ['a1'.repeat(16), 'b2'.repeat(16)];
const [ID, OTHER_ID] = ['c3'.repeat(32), 'd4'.repeat(32)];
const PARKED = 'etc/kubernetes/stopped/etcd.yaml';
const MANIFEST = { [PARKED]: podManifest({ args: [] }) };

const CGROUPS: Record<string, (uid: string, id: string) => string> = {
  'v2 and systemd': (uid) =>
    `0::/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod${uid}.slice/a.scope\n`,
  'v2 and cgroupfs': (uid) => `0::/kubepods/burstable/pod${uid}/a\n`,
  'v1 and systemd': (uid) => `5:cpuset:/\n4:memory:/kubepods.slice/kubepods-pod${uid}.slice/a.scope\n0::/\n`,
  'v1 and cgroupfs': (uid) => `4:cpu,cpuacct:/kubepods/pod${uid}/a\n1:name=systemd:/\n`,
  'a runtime with another driver than the kubelet': (uid) =>
    `0::/system.slice/containerd.service/kubepods-besteffort-pod${uid}.slice:cri-containerd:a\n`,
  'a container without a cgroup of its pod': (_, id) => `0::/k8s.io/${id}\n`,
  'the scope of such a container': (_, id) => `0::/system.slice/cri-containerd-${id}.scope\n`,
};

for (const [name, cgroupsOf] of Object.entries(CGROUPS))
  test(`tells the processes of a pod from others with ${name}`, () => {
    const traces = [{ uid: UID, containerId: ID }];
    assert.equal(isInPods(cgroupsOf(UID, ID), traces), true);
    assert.equal(isInPods(cgroupsOf(OTHER_UID, OTHER_ID), traces), false);
    assert.equal(isInPods(cgroupsOf(`${UID}0`, `0${ID}`), traces), false);
  });

test('takes no service for a pod', () => {
  for (const cgroups of ['', '0::/\n', '0::/system.slice/etcd.service\n', `0::/user.slice/pod${UID}\n`])
    assert.equal(isInPods(cgroups, [{ uid: UID }]), false);
});

test('finds the static pod of this node by its logs, and no pod with a similar name', async (t) => {
  const { cert } = await (await Authority.create()).issue({ commonName: 'system:node:n1' });
  const others = [
    `kube-system_etcd-events-n1_${OTHER_UID}`,
    `kube-system_etcd-n10_${OTHER_UID}`,
    `default_etcd-n1_${OTHER_UID}`,
    'kube-system_etcd-n1_0b1f6a52-7c1e-4a57-9f0e-3f3c1d2e4a5b',
  ];
  const own = `kube-system_etcd-n1_${UID}`;
  const root = new Root(
    hostTree(t, {
      ...MANIFEST,
      'var/lib/kubelet/pki/kubelet-client-current.pem': cert,
      [`var/lib/kubelet/pods/${UID}/etc-hosts`]: '',
      ...Object.fromEntries([own, ...others].map((name) => [`var/log/pods/${name}/etcd/0.log`, ''])),
    }),
  );
  const links = root.resolve('/var/log/containers');
  mkdirSync(links);
  symlinkSync(`/var/log/pods/${own}/etcd/0.log`, join(links, `etcd-n1_kube-system_etcd-${ID}.log`));
  symlinkSync(
    `/var/log/pods/${others[0]}/etcd/0.log`,
    join(links, `etcd-events-n1_kube-system_etcd-${OTHER_ID}.log`),
  );
  const traces = findPodTraces(root, [`/${PARKED}`, '/absent.yaml']);
  assert.deepEqual(
    traces.map(({ uid, containerId }) => [uid, containerId]),
    [
      [UID, undefined],
      [UID, ID],
    ],
  );
  assert.deepEqual(
    [isKeptByKubelet(root, { uid: UID }), isKeptByKubelet(root, { uid: OTHER_UID })],
    [true, false],
  );
});

test('finds a pod whose logs were deleted by the bundle of containerd', (t) => {
  const tasks = 'run/containerd/io.containerd.runtime.v2.task/k8s.io';
  const annotations = {
    'io.kubernetes.cri.sandbox-name': `etcd-${hostname().toLowerCase()}`,
    'io.kubernetes.cri.sandbox-namespace': 'kube-system',
    'io.kubernetes.cri.sandbox-uid': UID,
  };
  const root = hostTree(t, {
    ...MANIFEST,
    [`${tasks}/${ID}/config.json`]: JSON.stringify({ annotations }),
    [`${tasks}/${OTHER_ID}/config.json`]: '{"annot',
  });
  const traces = findPodTraces(new Root(root), [`/${PARKED}`]);
  assert.deepEqual(
    traces.map(({ uid, containerId }) => [uid, containerId]),
    [[UID, ID]],
  );
});

test('leaves out a pod of which the kubelet has a further manifest', (t) => {
  const manifests = 'etc/kubernetes/manifests';
  const root = new Root(
    hostTree(t, {
      ...MANIFEST,
      [`${manifests}/.etcd.yaml.swp`]: MANIFEST[PARKED],
      [`var/log/pods/kube-system_etcd-${hostname().toLowerCase()}_${UID}/etcd/0.log`]: '',
    }),
  );
  assert.equal(findPodTraces(root, [`/${PARKED}`]).length, 1);
  writeFileSync(root.resolve(`/${manifests}/etcd.yaml.bak`), MANIFEST[PARKED]);
  assert.deepEqual(findPodTraces(root, [`/${PARKED}`]), []);
});
