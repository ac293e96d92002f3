import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shownKeyParts } from '../../../src/inspect/keys/shown-key.ts';
import type { StoredValue } from '../../../src/inspect/value-diff/stored.ts';
import { diffValues, type ValueChange } from '../../../src/inspect/value-diff/values.ts';
import { kubernetesDatabase, kubernetesVectors, storedValues } from '../../support/kubernetes.ts';

type Content = Uint8Array | string;

const stored = (content: Content): StoredValue => {
  const bytes = Buffer.from(content);
  return { size: bytes.length, parts: shownKeyParts(bytes) };
};
const diff = (before: Content, after: Content): ValueChange[] => diffValues(stored(before), stored(after));

test('compares Kubernetes objects by field, ignoring managedFields', () => {
  const values = storedValues(kubernetesDatabase('k8s-small-after'));
  assert.deepEqual(diff(values.get(132)!, values.get(230)!), [
    { path: 'metadata.generation', before: 1, after: 2 },
    {
      path: 'spec.template.spec.containers[web].image',
      before: 'registry.example.com/shop/web:1.4.0',
      after: 'registry.example.com/shop/web:1.5.0',
    },
  ]);
});

test('reports managedFields if nothing else changed', () => {
  const object = (manager: string): string =>
    JSON.stringify({ metadata: { managedFields: [{ manager, time: 1 }] }, spec: {} });
  assert.deepEqual(diff(object('a'), object('b')), [
    { path: 'metadata.managedFields[0].manager', before: 'a', after: 'b' },
  ]);
});

test('finds every kind of object equal to itself and different from an empty one', () => {
  let empty: Uint8Array | undefined;
  let kind = '';
  for (const { name, value } of kubernetesVectors()) {
    assert.deepEqual(diff(value, value), [], name);
    const of = name.replace(/[^/]*$/, '');
    if (of !== kind || !empty) [kind, empty] = [of, value];
    else if (!Buffer.from(empty).equals(value)) assert.ok(diff(empty, value).length > 0, name);
  }
});

test('compares JSON without losing integer precision', () => {
  assert.deepEqual(diff('{"a":9007199254740993}', '{"a":9007199254740992}'), [
    { path: 'a', before: 9007199254740993n, after: 9007199254740992n },
  ]);
  assert.deepEqual(diff('[1,2]', '[1,3]'), [{ path: '[1]', before: 2, after: 3 }]);
});

test('compares YAML by path, and by line for comments and aliases', () => {
  const before = 'server:\n  port: 80\n  hosts: [a, b]\n';
  const changed = [{ path: 'server.port', before: 80, after: 81 }];
  assert.deepEqual(diff(before, before.replace('80', '81')), changed);
  assert.deepEqual(diff(`{"server":{"port":80,"hosts":["a","b"]}}`, before.replace('80', '81')), changed);
  assert.deepEqual(diff(before, `# new\n${before}`), [
    { path: '', lines: ['@@ -1,2 +1,3 @@', '+# new', ' server:', '   port: 80'] },
  ]);
  const shared = 'a: &x 1\nb: *x\n';
  assert.deepEqual(diff(shared, shared.replace('1', '2')), [
    { path: '', lines: ['@@ -1,2 +1,2 @@', '-a: &x 1', '+a: &x 2', ' b: *x'] },
  ]);
});

test('compares multi-line text by line and one-line text as a whole', () => {
  assert.deepEqual(diff('on', 'off'), [{ path: '', before: 'on', after: 'off' }]);
  assert.deepEqual(diff('', 'x'), [{ path: '', before: '', after: 'x' }]);
  const lines = Array.from({ length: 50 }, (_, line) => `line ${line}`);
  assert.deepEqual(diff(lines.join('\n'), lines.with(25, 'other').join('\n')), [
    {
      path: '',
      lines: ['@@ -24,5 +24,5 @@', ' line 23', ' line 24', '-line 25', '+other', ' line 26', ' line 27'],
    },
  ]);
});

test('compares other values by size and first differing byte', () => {
  assert.deepEqual(diff(Uint8Array.of(0, 1, 2), Uint8Array.of(0, 1, 3, 4)), [
    { beforeSize: 3, afterSize: 4, firstDifference: 2 },
  ]);
  assert.deepEqual(diff('k8s:enc:aescbc:v1:key:abc', 'k8s:enc:aescbc:v1:key:abd'), [
    { beforeSize: 25, afterSize: 25, firstDifference: 24 },
  ]);
  assert.deepEqual(diff(Uint8Array.of(0, 1), 'text'), [{ beforeSize: 2, afterSize: 4, firstDifference: 0 }]);
});

test('falls back to a cheap comparison for very large or very different values', () => {
  const large = Buffer.alloc(5 << 20, 'x');
  const other = Buffer.from(large);
  other[3 << 20] = 0x79;
  assert.deepEqual(diff(large, other), [
    { beforeSize: 5 << 20, afterSize: 5 << 20, firstDifference: 3 << 20 },
  ]);
  const [before, after] = ['a', 'b'].map((mark) =>
    Array.from({ length: 20_000 }, (_, line) => `${mark}${line}`).join('\n'),
  ) as [string, string];
  assert.deepEqual(diff(before, after), [{ path: '', before, after }]);
});
