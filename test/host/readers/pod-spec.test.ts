import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examine, MANIFEST, pod } from '../../support/doctor-facts.ts';

const field = (line: string): [string, string] => ['    image:', `    ${line}\n    image:`];

/** Each row has an edit of the manifest, and whether kube-apiserver 1.34 accepts the result. */
const EDITS: ReadonlyArray<[edit: [string, string], isValid: boolean]> = [
  [field('resources: { requests: { cpu: 700m, memory: 1e9 }, limits: { cpu: 0.7, memory: 1Gi } }'), true],
  [field('resources: { requests: { memory: 1024Mi }, limits: { memory: 1Gi } }'), true],
  [field('resources: { requests: { memory: 1Gi }, limits: { memory: 1G } }'), false],
  [field('resources: { requests: { memory: 2GB } }'), false],
  [field('resources: { limits: { memory: 2gi } }'), false],
  [field('resources: { limits: null }'), true],
  [field('env: [{ name: GOGC, value: "50" }, { name: EMPTY, value: null }]'), true],
  [field('env: [{ name: GOGC, value: 50 }]'), false],
  [field('env: [{ name: ETCD_ENABLE_PPROF, value: true }]'), false],
  [field('imagePullPolicy: Never'), true],
  [field('imagePullPolicy: never'), false],
  [['image:', 'imag:'], false],
  [['etcd-data', 'etcd_data'], false],
  [['etcd-data', 'etcd-certs'], false],
  [['mountPath: /etc/kubernetes/pki/etcd', 'mountPath: /var/lib/etcd'], false],
  [['hostPath:', 'hostPath:\n      type: DirectoryOrCreate'], true],
  [['hostPath:', 'hostPath:\n      type: directory'], false],
];

for (const [[from, to], isValid] of EDITS)
  test(`${isValid ? 'accepts' : 'rejects'} a manifest with ${JSON.stringify(to)}`, async (t) => {
    const { cause } = await examine(t, { [MANIFEST]: pod()[MANIFEST]!.replaceAll(from, to) });
    assert.equal(cause?.id !== 'manifest-invalid', isValid);
  });
