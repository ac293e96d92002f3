import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { canIndent } from '../../../src/format/proto/json-indentation.ts';
import { toIndentedJson } from '../../../src/format/kube/json.ts';
import { decodeKubeValue } from '../../../src/format/kube/value.ts';
import { type JsonObject, parseJson } from '../../../src/format/proto/json-ids.ts';
import { toYaml } from '../../../src/format/yaml.ts';
import { explainUnreadable } from '../../../src/inspect/kube/unreadable.ts';
import { kubernetesVectors, nestedJson } from '../../support/kubernetes.ts';

test('prints a long list or text in proportion to its size, at any depth', () => {
  for (const inner of [`[${'1,'.repeat(2000)}1]`, `"${'x\\n'.repeat(2000)}"`])
    for (const depth of [1, 7, 8, 9, 40, 200]) {
      const json = nestedJson(depth, inner);
      for (const print of [toYaml, toIndentedJson]) {
        const text = print(parseJson(json) as JsonObject);
        assert.ok(text.length < 25 * json.length, `${text.length} characters at depth ${depth}`);
        assert.deepEqual(parse(text), JSON.parse(json));
      }
    }
});

test('indents the objects of every built-in kind', () => {
  for (const { name, object } of kubernetesVectors()) assert.ok(canIndent(object), name);
});

test('calls an object beyond the limit on nesting unsupported, and not damaged', () => {
  const decode = (depth: number) => decodeKubeValue(Buffer.from(nestedJson(depth, '1')));
  assert.ok(decode(1000).object);
  for (const depth of [1001, 10_000])
    assert.deepEqual(explainUnreadable('k', decode(depth)), {
      key: 'k',
      kind: 'unsupported',
      reason: 'nested deeper than the limit of 1,000 levels',
    });
});
