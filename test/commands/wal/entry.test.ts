import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MessageInit } from '../../../src/format/proto/field.ts';
import { confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { type InternalRaftRequest, internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { v2Request } from '../../../src/format/proto/v2pb.ts';
import { decodeEntry, type EntryContent, hasType } from '../../../src/commands/wal/entry.ts';

const normal = (data: Uint8Array): EntryContent => decodeEntry({ type: ENTRY_TYPE.normal, data });
const request = (value: MessageInit<InternalRaftRequest>): EntryContent =>
  normal(internalRaftRequest.encode(value));

test('matches each entry with the right type filters', () => {
  const cases: Array<[EntryContent, string[]]> = [
    [request({ put: {} }), ['Normal', 'InternalRaftRequest', 'IRRPut']],
    [request({ leaseCheckpoint: {} }), ['Normal', 'InternalRaftRequest', 'IRRLeaseCheckpoint']],
    [request({ alarm: {} }), ['Normal', 'InternalRaftRequest']],
    [normal(new Uint8Array()), ['Normal', 'InternalRaftRequest']],
    [normal(v2Request.encode({ method: 'PUT', path: '/0/version' })), ['Normal', 'Request']],
    [normal(Buffer.from('cafe', 'hex')), ['Normal']],
    [decodeEntry({ type: ENTRY_TYPE.confChange, data: confChange.encode({ nodeId: 5n }) }), ['ConfigChange']],
    [decodeEntry({ type: ENTRY_TYPE.confChange, data: Buffer.from('ff', 'hex') }), ['ConfigChange']],
  ];
  const types = [
    'ConfigChange',
    'Normal',
    'Request',
    'InternalRaftRequest',
    'IRRPut',
    'IRRLeaseCheckpoint',
  ] as const;
  for (const [content, expected] of cases) {
    const chosen = types.filter((type) => hasType(content, [type]));
    assert.deepEqual([...chosen].sort(), [...expected].sort(), JSON.stringify(content.kind));
  }
});

test('redacts passwords, password hashes and tokens', () => {
  const secret = 'sesame';
  const requests: Array<MessageInit<InternalRaftRequest>> = [
    { authenticate: { name: 'u', password: secret, simpleToken: secret } },
    { authUserAdd: { name: 'u', password: secret, hashedPassword: secret } },
    { authUserChangePassword: { name: 'u', password: secret, hashedPassword: secret } },
  ];
  for (const value of requests) {
    const content = request(value);
    assert.equal(content.kind, 'InternalRaftRequest');
    const text = JSON.stringify(content, (_, part: unknown) =>
      typeof part === 'bigint' ? String(part) : part,
    );
    assert.doesNotMatch(text, /sesame/);
    assert.match(text, /"u"/);
    assert.equal(text.split('<value removed>').length, 3);
  }
  const empty = request({ authUserAdd: { name: 'u' } });
  assert.ok(empty.kind === 'InternalRaftRequest');
  assert.equal(empty.request.authUserAdd?.password, '');
});
