import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CauseId } from '../../../src/host/doctor/diagnosis.ts';
import type { Peer } from '../../../src/host/doctor/peers.ts';
import { parseVersion } from '../../../src/store/versions.ts';
import { diagnoseCluster } from '../../support/doctor-facts.ts';

const WIPED = { hasLeader: false, isRunning: false, own: {}, data: { wal: 'absent' } } as const;

const VERSION_CASES: ReadonlyArray<[own: string, others: string[], cause: CauseId, isReplaced: boolean]> = [
  ['3.5.0', ['3.5.0', '3.6.0'], 'data-wiped', true],
  ['3.6.0', ['3.5.0', '3.5.0'], 'data-wiped', true],
  ['3.5.0', ['3.6.0', '3.6.0'], 'data-wiped', false],
  ['3.6.0', ['3.5.0', '3.4.0'], 'binary-too-new', false],
];

for (const [own, others, cause, isReplaced] of VERSION_CASES)
  test(`${isReplaced ? 'replaces' : 'keeps'} a wiped member with ${own} beside ${others.join(' and ')}`, async (t) => {
    const releases = [...others];
    const answer = (peer: Peer): Peer => ({
      ...peer,
      metrics: { ...peer.metrics!, release: releases.shift() },
    });
    const { causes } = await diagnoseCluster(t, answer, { ...WIPED, version: parseVersion(own) });
    assert.deepEqual([causes[0]!.id, JSON.stringify(causes).includes('member remove')], [cause, isReplaced]);
  });

test('cancels a downgrade before it replaces a member', async (t) => {
  const { causes } = await diagnoseCluster(t, (peer) => ({ ...peer, isDowngrading: true }), WIPED);
  assert.match(JSON.stringify(causes), /downgrade cancel/);
  assert.doesNotMatch(JSON.stringify(causes), /member remove/);
});
