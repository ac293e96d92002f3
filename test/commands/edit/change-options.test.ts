import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readChanges } from '../../../src/commands/edit/change-options.ts';

test('keeps keys, prefixes and leases apart, and compacts only on request', async () => {
  const options = {
    delete: ['a'],
    deletePrefix: ['b', 'c'],
    revokeLease: ['1f,expired', 'ffffffffffffffff'],
  };
  const { deleteKeys, deletePrefixes, revokeLeases, compact, disableAuth } = await readChanges(options);
  assert.deepEqual(
    [deleteKeys?.join(), deletePrefixes?.join(), revokeLeases, compact, disableAuth],
    ['a', 'b,c', [0x1fn, 'expired', -1n], undefined, false],
  );
  for (const [given, expected] of [
    [false, undefined],
    [true, 'latest'],
    [15, 15],
  ] as const)
    assert.equal((await readChanges({ disarm: true, compact: given })).compact, expected);
});

test('rejects a value that would select other keys than were meant', async () => {
  for (const options of [
    { deletePrefix: ['a', ''] },
    { delete: ['a', ''] },
    { deletePrefix: ['a', 'b\ufffd'] },
    { revokeLease: ['1f,'] },
    { compact: 0 },
  ])
    await assert.rejects(readChanges(options), { code: 'usage' }, JSON.stringify(options));
});
