/** Compares objects with the output of kubectl for kube-apiserver 1.36.1 on the same database. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { parse } from 'yaml';
import { toIndentedJson } from '../../../src/format/kube/json.ts';
import { decodeKubeValue } from '../../../src/format/kube/value.ts';
import type { JsonObject } from '../../../src/format/proto/json-ids.ts';
import { servedObject } from '../../../src/commands/k8s/served.ts';
import { readFixture } from '../../support/fixtures.ts';
import { expectedKeys, kubernetesDatabase, storedValues } from '../../support/kubernetes.ts';

test('has the same values as the output of kubectl', () => {
  const values = storedValues(kubernetesDatabase('k8s-small'));
  const revisions = new Map(expectedKeys('k8s-small').map(({ key, modRevision }) => [key, modRevision]));
  const lines = gunzipSync(readFixture('kubernetes/k8s-small.kubectl.jsonl.gz'))
    .toString()
    .trim()
    .split('\n');
  assert.equal(lines.length, 85);
  for (const line of lines) {
    const { key, yaml } = JSON.parse(line) as { key: string; yaml: string };
    const modRevision = revisions.get(key)!;
    const { object } = decodeKubeValue(values.get(modRevision)!);
    const expected = parse(yaml, { intAsBigInt: true }) as JsonObject;
    assert.equal(toIndentedJson(servedObject(object!, { modRevision })), toIndentedJson(expected), key);
  }
});
