import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compileJsonPath } from '../../../src/format/kube/json-path.ts';

const OBJECT = {
  metadata: { labels: { 'app.kubernetes.io/name': 'web', 'my-label': 'mine' } },
  status: {
    conditions: [
      { type: 'A.b', load: 1.5 },
      { type: 'Ready', status: 'True' },
    ],
  },
};

const CASES = [
  [String.raw`.metadata.labels.app\.kubernetes\.io/name`, 'web'],
  [String.raw`.metadata.labels['app\.kubernetes\.io/name']`, 'web'],
  ['.metadata.labels.my-label', 'mine'],
  ['.status.conditions[?(@.type=="Ready")].status', 'True'],
  [".status.conditions[?(@.type == 'A.b')].load", 1.5],
  ['.status.conditions[?(@.load>1.25)].type', 'A.b'],
  ['.status.conditions[-1:].type', 'Ready'],
  ['.status.conditions[*].type', 'A.b'],
  ['..load', 1.5],
  ['.status.absent', undefined],
  ['.status.conditions[', undefined],
] as const;

for (const [path, expected] of CASES)
  test(`finds ${expected} at ${path}`, () => assert.equal(compileJsonPath(path)(OBJECT), expected));
