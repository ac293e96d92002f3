/** Checks that every fixture object decodes to the JSON of Kubernetes' Go types, and that decoding never throws. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { membersOf } from '../../../src/format/kube/members.ts';
import type { JsonObject } from '../../../src/format/proto/json-ids.ts';
import { decodeKubeHead, decodeKubeValue, type KubeValue } from '../../../src/format/kube/value.ts';
import { type MessageInit } from '../../../src/format/proto/field.ts';
import { bytes, embed, text } from '../../../src/format/proto/field.ts';
import { message } from '../../../src/format/proto/message.ts';
import {
  expectedKeys,
  KUBERNETES_DATABASES,
  kubernetesDatabase,
  kubernetesVectors,
  storedValues,
} from '../../support/kubernetes.ts';
import { randomFor } from '../../support/mutate.ts';
import { SEED } from '../../support/tier.ts';

const VECTORS = kubernetesVectors();

const ENVELOPE = message('Unknown', {
  typeMeta: embed(1, message('TypeMeta', { apiVersion: text(1), kind: text(2) })),
  raw: bytes(2),
});

function stored(
  envelope: MessageInit<{ typeMeta: { apiVersion: string; kind: string }; raw: Uint8Array }>,
): Buffer {
  return Buffer.concat([Buffer.from('k8s\0'), ENVELOPE.encode(envelope)]);
}

/** Extracts the head fields from a fully decoded value. */
function headOf(value: KubeValue): object {
  const head = { ...value };
  for (const key of ['object', 'fields', 'unknownFields', 'text'] as const) delete head[key];
  return head;
}

test('decodes 402 objects of 67 kinds, including 64-bit numbers, unusual strings and empty objects', () => {
  assert.equal(VECTORS.length, 402);
  for (const { name, value, object } of VECTORS) {
    const decoded = decodeKubeValue(value);
    assert.deepEqual(decoded.object, object, name);
    assert.equal(decoded.unknownFields, undefined, name);
    assert.deepEqual(decodeKubeHead(value), headOf(decoded), name);
  }
});

for (const database of KUBERNETES_DATABASES) {
  test(`decodes every key of ${database}`, () => {
    const values = storedValues(kubernetesDatabase(database));
    for (const { key, modRevision, encoding, valueBytes, ...expected } of expectedKeys(database)) {
      const value = values.get(modRevision)!;
      assert.equal(value.length, valueBytes, key);
      const decoded = decodeKubeValue(value);
      assert.equal(decoded.encoding, encoding === 'aescbc' ? 'encrypted' : encoding, key);
      assert.deepEqual(decoded.object, expected.object, key);
      for (const name of ['apiVersion', 'kind', 'namespace', 'name', 'text'] as const) {
        assert.equal(decoded[name], expected[name], `${key}: ${name}`);
      }
      assert.deepEqual(decodeKubeHead(value), headOf(decoded), key);
    }
  });
}

describe('recognizes encrypted values', () => {
  const cases: Array<[value: string | Uint8Array, head: Partial<KubeValue>]> = [
    ['k8s:enc:aescbc:v1:key1:\u0001', { provider: 'aescbc', providerVersion: 'v1', keyName: 'key1' }],
    ['k8s:enc:aesgcm:v1:key-2:\u0001', { provider: 'aesgcm', providerVersion: 'v1', keyName: 'key-2' }],
    ['k8s:enc:secretbox:v1:a:\u0001', { provider: 'secretbox', providerVersion: 'v1', keyName: 'a' }],
    ['k8s:enc:kms:v1:vault:\0\u0003abc', { provider: 'kms', providerVersion: 'v1', keyName: 'vault' }],
    [
      'k8s:enc:kms:v2:vault:\n\u0003abc\u0012\u0005key-7',
      { provider: 'kms', providerVersion: 'v2', keyName: 'vault', keyId: 'key-7' },
    ],
    ['k8s:enc:kms:v2:vault:\n\u0003a', { provider: 'kms', providerVersion: 'v2', keyName: 'vault' }],
    ['k8s:enc:cut', {}],
  ];
  for (const [value, head] of cases) {
    test(JSON.stringify(value), () => {
      const expected = { encoding: 'encrypted', ...head };
      assert.deepEqual(decodeKubeValue(Buffer.from(value)), expected);
      assert.deepEqual(decodeKubeHead(Buffer.from(value)), expected);
    });
  }
});

test('shows the raw fields of an unknown kind', () => {
  const pod = VECTORS.find(({ name }) => name === 'v1/Pod#1')!;
  const { raw } = ENVELOPE.decode(pod.value.subarray(4));
  const typeMeta = { apiVersion: 'v9', kind: 'Pod' };
  const { metadata } = pod.object as { metadata: { name: string } };
  const decoded = decodeKubeValue(stored({ typeMeta, raw }));
  assert.equal(decoded.object, undefined);
  assert.equal(decoded.name, metadata.name);
  assert.deepEqual(
    decoded.fields?.map(({ field }) => field),
    [1, 2, 3],
  );
  assert.deepEqual((decoded.fields![0]!['message'] as object[])[0], { field: 1, text: metadata.name });
});

describe('newer or damaged objects', () => {
  const typeMeta = { apiVersion: 'v1', kind: 'ConfigMap' };
  const metadata = Buffer.from('\n\u0006\n\u0001a\u001a\u0001b');

  test('lists unknown fields', () => {
    const raw = Buffer.concat([metadata, Buffer.from([0x98, 0x06, 1])]);
    const decoded = decodeKubeValue(stored({ typeMeta, raw }));
    assert.deepEqual({ ...decoded.object }, { ...typeMeta, metadata: decoded.object!['metadata'] });
    assert.deepEqual(decoded.unknownFields, ['v1.ConfigMap field 99']);
  });

  test('omits the fields after the damage and reports the error', () => {
    const decoded = decodeKubeValue(
      stored({ typeMeta, raw: Buffer.concat([metadata, Buffer.from([0x12, 9])]) }),
    );
    assert.equal(decoded.object, undefined);
    assert.match(decoded.problem!, /claims 9 bytes/);
    assert.deepEqual([decoded.kind, decoded.namespace, decoded.name], ['ConfigMap', 'b', 'a']);
    assert.deepEqual(decoded.fields, [
      {
        field: 1,
        message: [
          { field: 1, text: 'a' },
          { field: 3, text: 'b' },
        ],
      },
    ]);
  });

  test('reports a damaged envelope', () => {
    const decoded = decodeKubeValue(Buffer.from('k8s\0\n\u0009abc'));
    assert.equal(decoded.encoding, 'protobuf');
    assert.match(decoded.problem!, /claims 9 bytes/);
  });
});

test('classifies other values as text or binary', () => {
  assert.deepEqual(decodeKubeValue(Buffer.from('182')), { encoding: 'text', text: '182' });
  assert.deepEqual(decodeKubeValue(Buffer.from('{"a":')), { encoding: 'text', text: '{"a":' });
  assert.deepEqual(decodeKubeValue(Buffer.from([0xff, 0])), { encoding: 'binary', stored: '/wA=' });
  assert.deepEqual(decodeKubeValue(Buffer.from('')), { encoding: 'text', text: '' });
});

test('preserves JSON integers above 2^53', () => {
  const { object } = decodeKubeValue(
    Buffer.from('{"kind":"Widget","spec":{"big":9007199254740993,"ratio":0.75}}\n'),
  );
  assert.deepEqual({ ...(object!['spec'] as object) }, { big: 9007199254740993n, ratio: 0.75 });
});

test('never throws on damaged bytes', () => {
  const seed = SEED;
  for (let round = 0; round < 3000; round++) {
    const random = randomFor(seed, round);
    const value = Uint8Array.from(random.pick(VECTORS).value);
    for (let i = random.below(4); i >= 0; i--) value[4 + random.below(value.length - 4)] = random.below(256);
    const damaged = random.chance(0.3) ? value.subarray(0, random.below(value.length)) : value;
    assert.doesNotThrow(
      () => [decodeKubeValue(damaged), decodeKubeHead(damaged)],
      `seed ${seed}, round ${round}`,
    );
  }
});

test('finds the same faults and the same kept fields, whichever part it keeps', () => {
  const random = randomFor(SEED);
  for (const { value } of VECTORS)
    for (let round = 0; round < 5; round++) {
      const changed = Buffer.from(value);
      if (round > 0) changed[random.below(changed.length)] = random.below(256);
      const { object: whole, ...facts } = decodeKubeValue(changed);
      const { object: served, ...servedFacts } = decodeKubeValue(changed, 'served');
      const { object: head, ...headFacts } = decodeKubeValue(changed, 'metadata');
      assert.deepEqual([servedFacts, headFacts], [facts, facts]);
      const shown = (object: typeof whole): JsonObject | undefined =>
        object && { ...object, metadata: { ...membersOf(object['metadata']), managedFields: undefined } };
      assert.deepEqual(shown(served), shown(whole));
      assert.deepEqual(shown(head)?.['metadata'], shown(whole)?.['metadata']);
    }
});
