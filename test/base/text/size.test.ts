import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSize } from '../../../src/base/text/size.ts';

test('reads decimal and binary units, as etcdkit and Kubernetes write them', () => {
  const sizes = {
    '512B': 512,
    '20 kB': 20_000,
    '1.5GB': 1.5e9,
    '8GiB': 2 ** 33,
    '500Mi': 500 * 2 ** 20,
    '2g': 2e9,
  };
  for (const [text, sizeBytes] of Object.entries(sizes)) assert.equal(parseSize(text), sizeBytes, text);
  for (const text of ['', '30', '30%', '-1MB', 'MB', '1iB', '1,5GB'])
    assert.equal(parseSize(text), undefined, text);
});
