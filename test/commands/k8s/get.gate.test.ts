/** Compares dumped objects with those decoded by the Go types of Kubernetes, for each kind of input. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { k8sGet, type K8sGetItem, type K8sGetOptions } from '../../../src/commands/k8s/get.ts';
import { servedObject } from '../../../src/commands/k8s/served.ts';
import { unpacked } from '../../support/fixtures.ts';
import { type ExpectedKey, expectedKeys, kubernetesDatabase } from '../../support/kubernetes.ts';

const REGISTRY = { registryPrefix: '/registry', showManagedFields: true };

async function dump(path: string, options: K8sGetOptions = {}): Promise<K8sGetItem[]> {
  const found: K8sGetItem[] = [];
  const findings: Finding[] = [];
  const onFinding = (finding: Finding): void => void findings.push(finding);
  const onItem = (item: K8sGetItem): boolean => found.push(item) > 0;
  await k8sGet(path, { ...REGISTRY, ...options, onFinding, onItem }, plainContext());
  assert.deepEqual(
    findings.map(({ code }) => code),
    found.flatMap(({ encoding }) => (encoding === 'encrypted' ? 'kube.encrypted' : [])),
  );
  return found;
}

function assertSame(found: readonly K8sGetItem[], expected: readonly ExpectedKey[]): void {
  const rows = expected.filter(({ key }) => key.startsWith('/registry/'));
  assert.deepEqual(
    found.map(({ key }) => key),
    rows.map(({ key }) => key),
  );
  for (const [i, item] of found.entries()) {
    const row = rows[i]!;
    assert.deepEqual(
      [item.createRevision, item.modRevision, item.version, item.leaseId, item.sizeBytes],
      [
        row.createRevision,
        row.modRevision,
        row.version,
        row.lease ? BigInt(row.lease).toString(16) : null,
        row.valueBytes,
      ],
      item.key,
    );
    assert.deepEqual(
      [item.apiVersion, item.object && item.kind, item.object],
      [
        row.apiVersion ?? null,
        row.kind ?? null,
        row.object ? servedObject(row.object, { ...row, showManagedFields: true }) : null,
      ],
      item.key,
    );
  }
}

test('dumps the objects before and after a namespace deletion', async () => {
  assertSame(await dump(kubernetesDatabase('k8s-small')), expectedKeys('k8s-small'));
  assertSame(await dump(kubernetesDatabase('k8s-small-after')), expectedKeys('k8s-small-after'));
});

test('dumps deleted objects at an earlier revision', async () => {
  const path = kubernetesDatabase('k8s-small-after');
  assertSame(await dump(path, { rev: 312 }), expectedKeys('k8s-small'));
});

test('dumps the data directory of a stopped member', async () => {
  const path = unpacked('kubernetes/k8s-small-datadir-3.6.tar.gz', 'k8s-small.etcd');
  assertSame(await dump(path, { rev: 362 }), expectedKeys('k8s-small-after'));
});

test('filters by kind and namespace', async () => {
  const options = { kind: 'cm,widgets', namespace: 'shop' };
  const found = await dump(kubernetesDatabase('k8s-small'), options);
  assert.deepEqual(
    found.map(({ name }) => name),
    ['app-config', 'kube-root-ca.crt', 'cart-display'],
  );
});

test('rejects an empty registry prefix and an unknown kind', async () => {
  const path = kubernetesDatabase('k8s-small');
  await assert.rejects(dump(path, { registryPrefix: 'kubernetes.io' }), { code: 'kube.registry' });
  await assert.rejects(dump(path, { kind: 'depoly' }), { code: 'kube.kind' });
});
