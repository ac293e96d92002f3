import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRegistryKey } from '../../../src/format/kube/registry.ts';
import { expectedKeys } from '../../support/kubernetes.ts';

test('parsed keys agree with the stored objects', () => {
  const rows = expectedKeys('k8s-small').filter(({ name }) => name !== undefined);
  assert.equal(rows.length, 86);
  for (const { key, kind, apiVersion, namespace, name } of rows) {
    const parsed = parseRegistryKey(key);
    assert.deepEqual([parsed?.namespace, parsed?.name], [namespace, name], key);
    const group = apiVersion!.includes('/') ? apiVersion!.split('/')[0] : '';
    assert.equal(parsed?.group, group, key);
    // The key of a custom resource does not determine its kind.
    assert.equal(parsed?.kind, group === 'example.com' ? undefined : kind, key);
  }
});

test('maps folders that differ from the resource name', () => {
  const of = (key: string): string | undefined => parseRegistryKey(key)?.resource;
  assert.equal(of('/registry/minions/node-1'), 'nodes');
  assert.equal(of('/registry/services/specs/shop/web'), 'services');
  assert.equal(of('/registry/services/endpoints/shop/web'), 'endpoints');
  assert.equal(of('/registry/ingress/shop/web'), 'ingresses');
  assert.equal(of('/registry/controllers/shop/web'), 'replicationcontrollers');
});

test('parses keys in an unknown folder', () => {
  assert.deepEqual(parseRegistryKey('/registry/masterleases/10.0.0.1'), {
    resource: 'masterleases',
    name: '10.0.0.1',
  });
  assert.deepEqual(parseRegistryKey('/registry/gadgets/shop/a'), {
    resource: 'gadgets',
    namespace: 'shop',
    name: 'a',
  });
});

test('accepts other prefixes in any spelling', () => {
  const pod = { group: '', resource: 'pods', kind: 'Pod', namespace: 'a', name: 'b' };
  for (const prefix of ['/kubernetes.io', 'kubernetes.io/', 'kubernetes.io']) {
    assert.deepEqual(parseRegistryKey('/kubernetes.io/pods/a/b', prefix), pod);
  }
  assert.deepEqual(parseRegistryKey('/pods/a/b', '/'), pod);
  assert.deepEqual(parseRegistryKey('/kubernetes.io/pods/a/b'), pod);
  assert.equal(parseRegistryKey('/kubernetes.io/pods/a/b', '/registry'), undefined);
  assert.equal(parseRegistryKey('/other/pods/a/b'), undefined);
});

test('rejects keys that do not name an object', () => {
  for (const key of [
    'compact_rev_key',
    '/registry',
    '/registry/pods',
    '/registry/pods/a/b/c',
    '/registry/a.b/c',
  ]) {
    assert.equal(parseRegistryKey(key), undefined, key);
  }
});

test('takes no namespace and no resource from the value of a damaged record', () => {
  const fields = '\x10\x04\x18\x04\x20\x01\x2a\x35';
  for (const key of [`/registry/example.com/cfg${fields}db:/secret/a`, `/registry/cfg${fields}a.b/secret/a`])
    assert.equal(parseRegistryKey(key), undefined);
});
