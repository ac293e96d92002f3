import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberListResponse } from '../../../src/format/proto/cluster-service.ts';
import type { MessageInit, Message } from '../../../src/format/proto/field.ts';
import { rangeResponse, txnResponse } from '../../../src/format/proto/kvpb.ts';
import { hashKvResponse } from '../../../src/format/proto/maintenance-service.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { alarmMember } from '../../../src/format/proto/rpcpb.ts';
import { jsonOf } from '../../../src/format/proto/to-json.ts';

const json = <V>(of: Message<V>, value: MessageInit<V>): string =>
  jsonOf(of as Message<unknown>, of.encode(value));

test('uses schema names and order, writes 64-bit numbers as strings, and omits zeros', () => {
  const value = {
    compactRevision: -1n,
    hash: 5,
    hashRevision: 0,
    header: { revision: 3, clusterId: 2n ** 64n - 1n },
  };
  assert.equal(
    json(hashKvResponse, value),
    '{"header":{"cluster_id":"18446744073709551615","revision":"3"},"hash":5,"compact_revision":"-1"}',
  );
  assert.equal(
    json(memberListResponse, { members: [{ id: 1n, peerUrls: ['a'], isLearner: true }, {}] }),
    '{"members":[{"ID":"1","peerURLs":["a"],"isLearner":true},{}]}',
  );
});

test('expands encoded key-value fields as messages', () => {
  const kvs = [keyValue.encode({ key: Buffer.from('k'), value: Buffer.from([0xff]), modRevision: 2 })];
  assert.equal(
    json(rangeResponse, { kvs, count: 1 }),
    '{"kvs":[{"key":"aw==","mod_revision":"2","value":"/w=="}],"count":"1"}',
  );
});

test('writes an empty message that is present', () => {
  assert.equal(
    json(txnResponse, { responses: [{ responsePut: {} }] }),
    '{"responses":[{"response_put":{}}]}',
  );
});

test('writes enum members by name and unknown values by number', () => {
  assert.equal(json(alarmMember, { alarm: 1 }), '{"alarm":"NOSPACE"}');
  assert.equal(json(alarmMember, { alarm: -9 }), '{"alarm":-9}');
});
