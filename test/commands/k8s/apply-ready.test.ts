import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRegistryKey } from '../../../src/format/kube/registry.ts';
import { type JsonObject } from '../../../src/format/proto/json-ids.ts';
import { applyReady, reasonToLeaveOut } from '../../../src/commands/k8s/apply-ready.ts';

const place = (key: string): NonNullable<ReturnType<typeof parseRegistryKey>> =>
  parseRegistryKey(`/registry/${key}`)!;

function ready(key: string, object: JsonObject, keepsVolume = false): JsonObject {
  return applyReady(object, place(key), { keepsVolume });
}

test('strips status and server-set metadata', () => {
  const object = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: {
      name: 'a',
      namespace: 'b',
      uid: '1',
      generation: 2,
      creationTimestamp: 'now',
      finalizers: ['x'],
      ownerReferences: [{ kind: 'Widget' }],
      labels: { app: 'a' },
      annotations: { 'kubectl.kubernetes.io/last-applied-configuration': '{}' },
    },
    data: { a: '1' },
    status: { phase: 'x' },
  };
  assert.deepEqual(ready('configmaps/b/a', object), {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'a', namespace: 'b', labels: { app: 'a' } },
    data: { a: '1' },
  });
});

test('strips the cluster IP of a service unless it is headless', () => {
  const spec = (clusterIP: string): JsonObject => ({ clusterIP, clusterIPs: [clusterIP], ports: [] });
  assert.deepEqual(ready('services/specs/b/a', { spec: spec('10.0.0.1') })['spec'], { ports: [] });
  assert.deepEqual(ready('services/specs/b/a', { spec: spec('None') })['spec'], {
    clusterIP: 'None',
    ports: [],
  });
});

test('keeps volumeName only for retained volumes and binds volumes by claim name', () => {
  const claim = { spec: { volumeName: 'pv-1', storageClassName: 'fast' } };
  const key = 'persistentvolumeclaims/b/a';
  assert.deepEqual(ready(key, claim)['spec'], { storageClassName: 'fast' });
  assert.deepEqual(ready(key, claim, true)['spec'], claim.spec);
  const volume = { spec: { claimRef: { namespace: 'b', name: 'a', uid: '1', resourceVersion: '2' } } };
  assert.deepEqual(ready('persistentvolumes/pv-1', volume)['spec'], {
    claimRef: { namespace: 'b', name: 'a' },
  });
});

test('strips the selector of a job unless it is manual', () => {
  const labels = { app: 'a', 'controller-uid': '1', 'job-name': 'a' };
  const spec = {
    selector: { matchLabels: { 'controller-uid': '1' } },
    template: { metadata: { labels }, spec: {} },
  };
  assert.deepEqual(ready('jobs/b/a', { spec })['spec'], {
    template: { metadata: { labels: { app: 'a' } }, spec: {} },
  });
  const manual = { ...spec, manualSelector: true };
  assert.deepEqual(ready('jobs/b/a', { spec: manual })['spec'], manual);
});

test('strips pod scheduling fields and service account tokens', () => {
  const pod = { spec: { nodeName: 'n', priority: 1, ephemeralContainers: [], containers: [] } };
  assert.deepEqual(ready('pods/b/a', pod)['spec'], { containers: [] });
  const token = { type: 'kubernetes.io/service-account-token', data: { token: 'eA==' } };
  assert.deepEqual(ready('secrets/b/a', token), { type: token.type, metadata: {} });
  const secret = { type: 'Opaque', data: { token: 'eA==' } };
  assert.deepEqual(ready('secrets/b/a', secret)['data'], secret.data);
});

test('skips only objects that the cluster recreates or that have finished', () => {
  const reason = (key: string, object: JsonObject = {}): string | undefined => {
    const metadata = { name: 'a', ...(object['metadata'] as JsonObject) };
    return reasonToLeaveOut({ ...object, metadata }, place(key));
  };
  const owned = { metadata: { ownerReferences: [{ kind: 'X', controller: true }] } };
  assert.match(reason('pods/b/a', owned)!, /owner/);
  assert.equal(reason('pods/b/a'), undefined);
  // Controllers cannot recreate the data of a secret or a volume.
  assert.equal(reason('secrets/b/a', owned), undefined);
  assert.equal(reason('persistentvolumeclaims/b/a', owned), undefined);
  assert.match(
    reason('jobs/b/a', { status: { conditions: [{ type: 'Complete', status: 'True' }] } })!,
    /again/,
  );
  for (const key of [
    'minions/a',
    'events/b/a',
    'configmaps/b/kube-root-ca.crt',
    'services/specs/default/kubernetes',
  ])
    assert.match(reason(key)!, /cluster/, key);
  assert.equal(reason('services/specs/b/kubernetes'), undefined);
  // A custom resource may have the name of a built-in one.
  assert.equal(reason('example.com/events/b/a'), undefined);
});

test('does not throw on objects of an unexpected shape', () => {
  const folders = ['services/specs/b', 'persistentvolumeclaims/b', 'persistentvolumes', 'pods/b', 'jobs/b'];
  for (const folder of [...folders, 'namespaces', 'secrets/b']) {
    for (const odd of [undefined, null, 'x', 1, [], [null]]) {
      const object = { spec: odd, metadata: odd, status: odd, data: odd };
      assert.doesNotThrow(() => reasonToLeaveOut(object, place(`${folder}/a`)));
      assert.doesNotThrow(() => ready(`${folder}/a`, object));
    }
  }
});

test('keeps a deleted volume whose policy has retained its disk', () => {
  const spec = { persistentVolumeReclaimPolicy: 'Retain', claimRef: { name: 'c' } };
  const volume = { metadata: { name: 'v' }, spec };
  assert.equal(reasonToLeaveOut(volume, place('persistentvolumes/v'), { isDeleted: true }), undefined);
});
