import assert from 'node:assert/strict';
import test from 'node:test';
import { confChange } from '../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { isCustomRequest } from '../../src/format/proto/v2-paths.ts';
import { v2Request } from '../../src/format/proto/v2pb.ts';
import { ClusterLog } from '../../src/datadir/cluster-log.ts';

const at = { file: 'log', offset: 0 };
type Request = Parameters<typeof internalRaftRequest.encode>[0];

function add(log: ClusterLog, index: number, data: Uint8Array, type = 0): void {
  log.add({ kind: 'entry', term: 2, index, type, data, isVerified: true, at });
}

const v3 = (request: Request): Uint8Array => internalRaftRequest.encode({ header: { id: 7n }, ...request });
const v2 = (method: string, path: string, val = ''): Uint8Array =>
  v2Request.encode({ id: 1n, method, path, val }, { zeros: 'write' });

test('collects cluster entries and ignores all others', () => {
  const log = new ClusterLog();
  add(log, 1, new Uint8Array());
  add(log, 2, v3({ put: { key: Buffer.from('a') } }));
  add(log, 3, v3({ clusterVersionSet: { ver: '3.6.0' } }));
  add(log, 4, v3({ downgradeInfoSet: { enabled: true, ver: '3.5.0' } }));
  add(log, 5, v3({ downgradeInfoSet: { enabled: false, ver: '' } }));
  add(
    log,
    6,
    v3({ clusterMemberAttrSet: { memberId: 9n, memberAttributes: { name: 'n', clientUrls: ['u'] } } }),
  );
  add(log, 7, v3({ downgradeVersionTest: { ver: '3.7.0' } }));
  add(log, 8, confChange.encode({ type: 1, nodeId: 5n }), 1);
  assert.deepEqual(
    log.events.map(({ index, kind }) => `${index} ${kind}`),
    ['3 version', '4 downgrade', '5 downgrade', '6 attributes', '7 version-test', '8 change'],
  );
});

test('converts known v2 requests, and marks the others as custom', () => {
  const log = new ClusterLog();
  add(log, 1, v2('PUT', '/0/version', '3.5.0'));
  add(log, 2, v2('PUT', '/0/members/Ff/attributes', '{"name":"n","clientURLs":["u"]}'));
  add(log, 3, v2('SYNC', ''));
  add(log, 4, v2('PUT', '/1/foo', 'x'));
  add(log, 5, v2('DELETE', '/0/version'));
  add(log, 6, v3({ v2: { id: 1n, method: 'PUT', path: '/0/version', val: '3.6.0' } }));
  assert.deepEqual(log.v2Indexes, [1, 2, 4, 5, 6]);
  assert.deepEqual(log.customRequests, [
    { index: 3, method: 'SYNC', path: '' },
    { index: 4, method: 'PUT', path: '/1/foo' },
    { index: 5, method: 'DELETE', path: '/0/version' },
  ]);
  assert.deepEqual(log.events, [
    { index: 1, kind: 'version', version: '3.5.0' },
    { index: 2, kind: 'attributes', id: 255n, name: 'n', clientUrls: ['u'] },
    { index: 6, kind: 'version', version: '3.6.0' },
  ]);
  assert.ok(isCustomRequest(v2Request.decode(v2('QGET', '/0/version'))));
});

test('drops the events of entries that a new leader replaces', () => {
  const log = new ClusterLog();
  add(log, 1, v3({ clusterVersionSet: { ver: '3.5.0' } }));
  add(log, 2, v3({ clusterVersionSet: { ver: '3.6.0' } }));
  add(log, 3, v2('PUT', '/1/foo'));
  log.add({ kind: 'truncate', index: 2, at });
  assert.deepEqual([log.events.length, log.v2Indexes, log.customRequests], [1, [], []]);
});

test('throws for an entry that does not decode', () => {
  assert.throws(() => add(new ClusterLog(), 1, Uint8Array.of(0xff, 0xff)), { code: 'proto.malformed' });
});
