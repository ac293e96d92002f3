import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listDivergingChanges } from '../../src/datadir/divergence.ts';
import { CONF_CHANGE_TYPE } from '../../src/format/proto/raftpb.ts';
import { changeAt, literalMember, type MemberSpec, memberWithId } from './literal-member.ts';

const members = [memberWithId(1n), memberWithId(2n, { isLearner: true })];

function changesOf(minor: number, hasFix: boolean, spec: MemberSpec): string {
  return listDivergingChanges({ major: 3, minor }, literalMember(spec), { hasFix }).join('; ');
}

test('a member has peers if it has any at the applied entry, or at the end of its WAL', () => {
  const { addNode, removeNode } = CONF_CHANGE_TYPE;
  assert.equal(changesOf(5, true, {}), '');
  for (const spec of [
    { schema: { members } },
    { log: { events: [changeAt(25, addNode, 2n)] } },
    { schema: { members }, log: { events: [changeAt(21, removeNode, 2n)] } },
  ])
    assert.equal(changesOf(5, true, spec), 'lower the cluster version from 3.6.0');
});

test('names each change that the peers would not repeat', () => {
  const downgrade = { isEnabled: true, targetVersion: '3.5.0' };
  const customRequests = [{ index: 7, method: 'PUT', path: '/1/key' }];
  const rows: Array<[minor: number, hasFix: boolean, MemberSpec, string]> = [
    [6, true, {}, ''],
    [6, true, { schema: { clusterVersion: '3.5.0' } }, ''],
    [7, false, {}, 'raise the storage version above the cluster version 3.6.0'],
    [7, false, { schema: { clusterVersion: '3.7.0' } }, ''],
    [5, false, {}, 'go below the cluster version 3.6.0'],
    [6, true, { schema: { downgrade } }, 'cancel the downgrade to 3.5.0'],
    [6, true, { log: { customRequests } }, 'discard the v2 data'],
    [6, false, { schema: { downgrade }, log: { customRequests } }, ''],
  ];
  for (const [minor, hasFix, spec, expected] of rows)
    assert.equal(changesOf(minor, hasFix, { ...spec, schema: { members, ...spec.schema } }), expected);
});
