import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endsDowngrade, planEdits } from '../../../../src/commands/restore/write/edits.ts';
import type { SnapshotFacts } from '../../../../src/commands/restore/write/source.ts';
import { MEMBER } from '../../../store/database-builder.ts';

const CLUSTER = { members: [MEMBER] } as unknown as Parameters<typeof planEdits>[0];
const FACTS = { version: '3.6', state: { isAuthEnabled: true, clusterVersion: '3.6.0' } } as SnapshotFacts;

test('only a trial disables authentication', () => {
  const editsAuth = (disablesAuth: boolean | undefined): boolean =>
    planEdits(CLUSTER, FACTS, { target: '3.6', bump: undefined, disablesAuth }).edits.has('auth');
  assert.deepEqual([undefined, false, true].map(editsAuth), [false, false, true]);
});

test('drops an enabled downgrade only for an etcd that would not start with it', () => {
  const state = { ...FACTS.state, downgrade: { isEnabled: true, targetVersion: '3.5.0' } };
  assert.deepEqual([endsDowngrade(state, '3.5'), endsDowngrade(state, '3.6')], [true, false]);
});

test('drops that downgrade also if the version stays, and lowers a higher cluster version', () => {
  const downgrade = { isEnabled: true, targetVersion: '3.4.0' };
  const plan = (state: object) =>
    planEdits(CLUSTER, { version: '3.5', state } as SnapshotFacts, { target: '3.5', bump: undefined });
  const { edits } = plan({ clusterVersion: '3.5.0', downgrade });
  assert.deepEqual([...edits.get('cluster')!.rows!], [['downgrade', undefined]]);
  assert.equal(plan({ clusterVersion: '3.6.0' }).clusterVersion, '3.5.0');
  assert.equal(plan({}).edits.has('cluster'), false);
});
