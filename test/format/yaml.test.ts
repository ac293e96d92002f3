import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGoYaml } from '../../src/format/yaml.ts';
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
