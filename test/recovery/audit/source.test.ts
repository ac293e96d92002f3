import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { examineWal } from '../../../src/check/later-writes.ts';
import type { ScannedWal } from '../../../src/recovery/audit/scans.ts';
import { isMajority } from '../../../src/recovery/audit/source.ts';
import { SimulatedMember, walPath } from '../../support/simulated-member.ts';

test('a majority is more than half of the voters, without learners, strangers and copies', async (t) => {
  const scans = new Map<number, ScannedWal>();
  for (const id of [1, 2, 3, 4, 9]) {
    const dataDir = await (await SimulatedMember.open(t, BigInt(id))).directory();
    scans.set(id, (await examineWal(walPath(dataDir), new Pacer())) as ScannedWal);
  }
  for (const [voterCount, holders, expected] of [
    [1, [1], true],
    [2, [1], false],
    [3, [1, 2], true],
    [4, [1, 2], false],
    [4, [1, 2, 3], true],
    [3, [1, 1], false],
    [3, [1, 4], false],
    [3, [1, 9], false],
  ] as const) {
    const members = [1n, 2n, 3n, 4n, 5n].map((id) => ({ id, isLearner: id > voterCount }));
    const wals = holders.map((id) => scans.get(id)!);
    assert.equal(isMajority(wals, { members }), expected, `${holders.join()} of ${voterCount}`);
  }
});
