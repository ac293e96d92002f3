/** Compares dumped objects with those decoded by the Go types of Kubernetes, for each kind of input. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { type DumpedObject, dumpObjects } from '../../../src/commands/k8s/dump.ts';
import type { ObjectsOptions } from '../../../src/commands/k8s/objects.ts';
import { unpacked } from '../../support/fixtures.ts';
import { type ExpectedKey, expectedKeys, kubernetesDatabase } from '../../support/kubernetes.ts';

const REGISTRY = { registryPrefix: '/registry' };

async function dump(path: string, options: Partial<ObjectsOptions> = {}): Promise<DumpedObject[]> {
  const found: DumpedObject[] = [];
  const findings: Finding[] = [];
  const report = (finding: Finding): void => void findings.push(finding);
  await dumpObjects(path, { ...REGISTRY, report, ...options }, plainContext(), (object) => {
    found.push(object);
    return true;
  });
  assert.deepEqual(findings, []);
  return found;
}

function assertSame(found: readonly DumpedObject[], expected: readonly ExpectedKey[]): void {
  const rows = expected.filter(({ key }) => key.startsWith('/registry/'));
  assert.deepEqual(
    found.map(({ key }) => key),
    rows.map(({ key }) => key),
  );
  for (const [i, { key, entry, value }] of found.entries()) {
    const row = rows[i]!;
    assert.deepEqual(
      [entry.createRevision, entry.modRevision, entry.version, String(entry.lease), entry.valueSize],
      [row.createRevision, row.modRevision, row.version, row.lease ?? '0', row.valueBytes],
      key,
    );
    assert.deepEqual(
      [value.apiVersion, value.kind, value.object],
      [row.apiVersion, row.kind, row.object],
      key,
    );
  }
}

test('dumps the objects before and after a namespace deletion', async () => {
  assertSame(await dump(kubernetesDatabase('k8s-small')), expectedKeys('k8s-small'));
  assertSame(await dump(kubernetesDatabase('k8s-small-after')), expectedKeys('k8s-small-after'));
});

test('dumps deleted objects at an earlier revision', async () => {
  const path = kubernetesDatabase('k8s-small-after');
  assertSame(await dump(path, { revision: 312 }), expectedKeys('k8s-small'));
});

test('dumps the data directory of a stopped member', async () => {
  const path = unpacked('kubernetes/k8s-small-datadir-3.6.tar.gz', 'k8s-small.etcd');
  assertSame(await dump(path, { revision: 362 }), expectedKeys('k8s-small-after'));
});

test('filters by kind and namespace', async () => {
  const options = { kind: 'cm,widgets', namespace: 'shop' };
  const found = await dump(kubernetesDatabase('k8s-small'), options);
  assert.deepEqual(
    found.map(({ place }) => place.name),
    ['app-config', 'kube-root-ca.crt', 'cart-display'],
  );
});

test('rejects an empty registry prefix and an unknown kind', async () => {
  const path = kubernetesDatabase('k8s-small');
  await assert.rejects(dump(path, { registryPrefix: 'kubernetes.io' }), { code: 'kube.registry' });
  await assert.rejects(dump(path, { kind: 'depoly' }), { code: 'kube.kind' });
});
