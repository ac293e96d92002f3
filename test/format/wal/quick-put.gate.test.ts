import assert from 'node:assert/strict';
import { test } from 'node:test';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { quickPut } from '../../../src/format/wal/quick-put.ts';
import { text } from '../../store/database-builder.ts';

test('agrees with the general decoder on every change of one byte', () => {
  for (const id of [1n, 2n ** 64n - 1n]) {
    const request = { header: { id }, put: { key: text('key'), value: text('v'.repeat(130)) } };
    const original = Uint8Array.from(internalRaftRequest.encode(request));
    assert.ok(quickPut(original));
    for (let at = 0; at < original.length; at++) {
      assert.equal(quickPut(original.subarray(0, at)), undefined);
      for (let byte = 0; byte < 256; byte++) {
        const data = original.with(at, byte);
        const put = quickPut(data);
        if (put) assert.deepEqual(put, internalRaftRequest.decode(data).put);
      }
    }
  }
});
