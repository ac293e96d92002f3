import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse as parseYaml } from 'yaml';
import { toIndentedJson } from '../../src/format/kube/json.ts';
import { type JsonObject, parseJson } from '../../src/format/proto/json-ids.ts';
import { parseGoYaml, parseYamlValue, toYaml, toYamlByLibrary } from '../../src/format/yaml.ts';
import { manifestSamples } from '../support/manifest-samples.ts';
import { ACCEPTED_YAML, REJECTED_YAML } from '../support/yaml-samples.ts';

test('accepts the texts that go-yaml accepts', () => {
  for (const [text, name] of ACCEPTED_YAML)
    assert.equal((parseGoYaml(text).value as { name?: unknown } | undefined)?.name, name, text);
});

test('names the line that go-yaml rejects', () => {
  for (const [text, line] of REJECTED_YAML)
    assert.match(parseGoYaml(text).fault ?? '', new RegExp(`^line ${line} is not valid YAML`), text);
});

test('reads the booleans, numbers and merges of YAML 1.1', () => {
  assert.deepEqual(parseGoYaml('a: &a { b: on }\nc: { <<: *a, d: [010, 1_000, 1e3, 0.5] }').value, {
    a: { b: true },
    c: { b: true, d: [8, 1000, 1000, 0.5] },
  });
});

test('ends on a long file that is not YAML, such as a log beside a manifest', () => {
  assert.ok(parseGoYaml(`a: [\n${'one line,\n'.repeat(10_000)}`).fault);
});

test('does not quote an unknown alias, which can be a secret', () => {
  assert.deepEqual(parseGoYaml('token: *secret'), { fault: 'it is not valid YAML' });
});

test('gives no tree for a stored value with a duplicate key, or with a collection as a key', () => {
  const read = (text: string): unknown => parseYamlValue(text, (value) => value);
  assert.deepEqual(read('a: { a: x }\nb: y'), { a: { a: 'x' }, b: 'y' });
  for (const text of ['a: { b: x, b: y }', '1: x\n"1": y', '[a]: x'])
    assert.equal(read(text), undefined, text);
});

test('reads 100 levels, and names the limit beyond them', () => {
  for (const nest of [
    (depth: number) => `${'- '.repeat(depth)}1`,
    (depth: number) => `${'['.repeat(depth)}1${']'.repeat(depth)}`,
  ]) {
    assert.equal(parseGoYaml(nest(100)).fault, undefined);
    assert.equal(parseGoYaml(nest(101)).fault, 'it is nested deeper than the limit of 100 levels');
  }
});

test('writes manifests from which YAML 1.1 and 1.2 read the same values', async () => {
  for (const object of await manifestSamples(200)) {
    const text = toYaml(object);
    for (const version of ['1.1', '1.2'] as const) {
      const back = parseYaml(text, { version, intAsBigInt: true }) as JsonObject;
      assert.equal(toIndentedJson(back), toIndentedJson(object), text);
    }
  }
});

test('writes the same text as the library alone', async () => {
  for (const sample of await manifestSamples(500)) {
    // A value stays in the test if its use as a key leaves the whole object to the library.
    const { z } = sample;
    const nested = { a: [[z ?? null, [], {}], { b: { c: z, d: undefined }, e: { f: undefined } }], z };
    for (const object of [sample, { in: [sample] }, nested])
      assert.equal(toYaml(object), toYamlByLibrary(object));
  }
});

test('writes the layout of kubectl', () => {
  const object = {
    spec: { ports: [{ port: 80, name: 'on' }], empty: {} },
    data: 'a\nb\n',
    absent: undefined,
  };
  assert.equal(
    toYaml(object),
    'data: |\n  a\n  b\nspec:\n  empty: {}\n  ports:\n  - name: "on"\n    port: 80\n',
  );
});

test('writes a replacement character for a byte that is not UTF-8', () => {
  assert.equal(toYaml({ a: 'b\udcff' }), 'a: "b\\ufffd"\n');
});

test('writes the deepest object that the JSON parser returns', () => {
  const object = parseJson(`${'{"a":'.repeat(1000)}1${'}'.repeat(1000)}`) as JsonObject;
  assert.equal(toYaml(object).match(/a/g)?.length, 1000);
});
