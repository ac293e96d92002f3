import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apply, type JSONValue } from 'json-p3';
import { createTestedPatch } from '../../../src/format/kube/json-patch.ts';
import type { JsonObject } from '../../../src/format/proto/json-ids.ts';
import * as fc from '../../support/fast-check.ts';

const scalar = fc.constantFrom(1, 'a', true);
const named = fc.uniqueArray(fc.record({ name: fc.constantFrom('a', 'b', 'c', 'd'), value: scalar }), {
  selector: ({ name }) => name,
});
const members = fc.dictionary(fc.constantFrom('x', 'a/b', '~'), fc.oneof(scalar, named, fc.array(scalar)));
const object = fc.record({ env: named, spec: members });

test('another implementation reaches the target with the patch', async () => {
  await fc.assert(
    fc.property(object, object, (current, target) => {
      // Only the API server tests an absent member with null.
      const patch = createTestedPatch(current, target).filter(({ value }) => value !== null);
      const patched = apply(structuredClone(patch) as never, structuredClone(current) as JSONValue);
      assert.deepEqual(structuredClone(patched), structuredClone(target));
    }),
  );
});

test('tests the name of each item on the path, and other lists whole', () => {
  const pod = (n: number): JsonObject => ({
    containers: [{ name: 'same' }, { name: 'api', args: ['a', n], env: [{ name: 'A', value: n }] }],
  });
  assert.deepEqual(createTestedPatch(pod(2), pod(1)), [
    { op: 'test', path: '/containers/1/name', value: 'api' },
    { op: 'test', path: '/containers/1/args', value: ['a', 2] },
    { op: 'replace', path: '/containers/1/args', value: ['a', 1] },
    { op: 'test', path: '/containers/1/env/0/name', value: 'A' },
    { op: 'test', path: '/containers/1/env/0/value', value: 2 },
    { op: 'replace', path: '/containers/1/env/0/value', value: 1 },
  ]);
});

test('tests absence with null, also for a name that objects inherit', () => {
  assert.deepEqual(createTestedPatch({}, { constructor: 2n ** 60n }), [
    { op: 'test', path: '/constructor', value: null },
    { op: 'add', path: '/constructor', value: 2n ** 60n },
  ]);
});
