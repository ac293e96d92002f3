/** Compares the fast path with the general decoder, on requests of each form and on every change of one byte. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { quickRequest } from '../../../src/format/wal/quick-request.ts';

const [key, value] = [Buffer.from('key'), Buffer.from('value')];
const HEADER = { id: 2n ** 63n + 5n };

const REQUESTS: Record<string, Parameters<typeof internalRaftRequest.encode>[0]> = {
  'a put': { header: HEADER, put: { key, value } },
  'a put with a lease and a user': {
    header: { id: 7n, username: 'kube', authRevision: 3 },
    put: { key, value, lease: 2n ** 62n + 9n },
  },
  'a delete': { header: HEADER, deleteRange: { key } },
  'an update of Kubernetes': {
    header: HEADER,
    txn: {
      compare: [{ target: 2, key, modRevision: 300n }],
      success: [{ requestPut: { key, value, lease: 1n } }],
      failure: [{ requestRange: { key } }],
    },
  },
  'a transaction with several compares and writes': {
    header: HEADER,
    txn: {
      compare: [
        { result: 1, key, version: 0n },
        { target: 1, key, createRevision: 2n ** 40n },
      ],
      success: [{ requestDeleteRange: { key } }, { requestPut: { key } }],
    },
  },
};

/** Returns whether the fast path has taken the data. */
function assertSame(data: Uint8Array): boolean {
  const quick = quickRequest(data);
  if (!quick) return false;
  const general = internalRaftRequest.decode(data);
  if (!quick.header) assert.deepEqual([general.header?.username, general.header?.authRevision], ['', 0]);
  assert.deepEqual({ header: general.header, ...quick }, general);
  return true;
}

for (const [title, request] of Object.entries(REQUESTS))
  test(`decodes ${title} as the general decoder does, also if it is changed or cut`, () => {
    const original = Uint8Array.from(internalRaftRequest.encode(request));
    assert.ok(assertSame(original));
    for (let at = 0; at < original.length; at++) {
      assert.equal(quickRequest(original.subarray(0, at)), undefined);
      for (let byte = 0; byte < 256; byte++) assertSame(original.with(at, byte));
    }
  });
