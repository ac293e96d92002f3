import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseMembers } from '../../../src/ops/backup/member.ts';
import { startBackupSource } from '../../support/backup-source.ts';

for (const isDegraded of [true, false])
  test(`asks for ${isDegraded ? 'no hash if the quorum needs all members' : 'hashes if a member is spare'}`, async (t) => {
    const a = await startBackupSource(t);
    const b = await startBackupSource(t, { memberId: 2n });
    a.others = [a, b, await startBackupSource(t, { memberId: 3n, leader: isDegraded ? 0n : 1n })];
    let hashCount = 0;
    Object.defineProperty(b, 'hash', { get: () => ++hashCount });
    const { dispute } = await chooseMembers({ endpoint: a.endpoint, fallbacks: [b.endpoint] }, undefined);
    assert.deepEqual([hashCount, dispute !== undefined], [isDegraded ? 0 : 1, isDegraded]);
  });
