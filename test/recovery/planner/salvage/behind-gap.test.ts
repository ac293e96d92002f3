import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../../../src/base/work/pacer.ts';
import type { WalEntry } from '../../../../src/datadir/effective-wal.ts';
import { MergedWal } from '../../../../src/recovery/planner/inputs/merged-wal.ts';
import { type BehindGap, replayBehindGap } from '../../../../src/recovery/planner/salvage/behind-gap.ts';
import { Overlay } from '../../../../src/store/backend/overlay.ts';
import { MvccStore } from '../../../../src/store/mvcc/store.ts';
import { grant, put, remove, type Request, StateMachine } from '../../../store/apply/state-machine.ts';
import { MEMBER, memberRow } from '../../../store/database-builder.ts';
import { compact, swap } from '../../../support/workloads.ts';
import { entryOf, literalWal, type WalSpec } from '../inputs/literal-wals.ts';

/** Returns entries from 10 on, so that 3 to 9 are lost. */
const behind = (...requests: Request[]): WalEntry[] =>
  requests.map((request, i) => entryOf(request, 10 + i, 3));

/** Applies entries to a state of two voters that has put `a` and `b` at the revisions 2 and 3, up to entry 2 of term 3. */
async function cross(
  entries: WalEntry[],
  { keepTail = false, keepsGaps = true, ...spec }: WalSpec & { keepTail?: boolean; keepsGaps?: boolean } = {},
): Promise<{ gap: BehindGap | undefined; machine: StateMachine }> {
  const machine = new StateMachine();
  machine.accept(put('a'), put('b'));
  for (const id of [1n, 2n]) machine.backend.put('members', ...memberRow({ ...MEMBER, id }));
  const wal = new MergedWal([literalWal(entries, spec)], []);
  const job = { wal, version: '3.6', targetVersion: '3.6', keepTail, keepsGaps, pacer: new Pacer() } as const;
  return {
    gap: await replayBehindGap({ rows: machine.backend, point: { index: 2, term: 3 } }, 2, job),
    machine,
  };
}

async function added(...args: Parameters<typeof cross>): Promise<string> {
  return (await cross(...args)).machine.records().slice(2).join(', ');
}

test('a compare passes if its client can have seen the last write of the key, or a lost one', async () => {
  const rows: Array<[Request[], string]> = [
    [[swap('a', 'x', 2)], '4.0 a=x'],
    [[swap('a', 'x', 3)], ''],
    [[swap('a', 'x', 4)], '5.0 a=x'],
    [[swap('a', 'x', 11)], '12.0 a=x'],
    [[swap('a', 'x', 12)], ''],
    [[swap('c', 'x', 6)], '7.0 c=x'],
    [[swap('a', 'x', 6), swap('a', 'y', 6)], '7.0 a=x'],
    [[swap('a', 'x', 6), swap('b', 'y', 5)], '7.0 a=x, 8.0 b=y'],
    [[swap('a', 'x', 6), remove('a'), swap('a', 'y', 7)], '7.0 a=x, 8.0 a†'],
  ];
  for (const [requests, expected] of rows) assert.equal(await added(behind(...requests)), expected);
});

test('applies the uncommitted entries only with --keep-tail, or if the state does not list their member', async () => {
  const entries = behind(put('c'), put('d'));
  assert.equal(await added(entries, { commit: 10 }), '4.0 c=v');
  for (const over of [{ keepTail: true }, { nodeId: 7n }])
    assert.equal(await added(entries, { commit: 10, ...over }), '4.0 c=v, 5.0 d=v');
  assert.equal((await cross(entries, { commit: 2 })).gap, undefined);
});

test('skips the entries of an earlier term, and the compactions', async () => {
  const entries = [2, 4, 3, 4].map((term, i) => entryOf(put(`k${i}`), 10 + i, term));
  assert.equal(await added(entries), '4.0 k1=v, 5.0 k3=v');
  assert.equal(await added(behind(put('a'), put('a'), compact(5))), '4.0 a=v, 5.0 a=v');
});

test('creates a lease whose grant is lost, but not one that was revoked', async () => {
  const revoke = { leaseRevoke: { id: 7n } };
  assert.equal(await added(behind(put('c', 'v', 7n), revoke)), '4.0 c=v, 5.0 c†');
  assert.equal(await added(behind(revoke, put('c', 'v', 7n))), '');
  assert.equal(await added(behind(grant(7n), revoke, put('c', 'v', 7n))), '');
});

test('compacts above every revision that the lost and the skipped entries can have written', async () => {
  const { gap, machine } = await cross(behind(put('a', 'x'), put('skipped')), {
    commit: 10,
    keepsGaps: false,
  });
  assert.deepEqual(gap, {
    after: 2,
    upTo: 10,
    missing: [{ first: 3, last: 9 }],
    revision: 13,
    isCompacted: true,
  });
  assert.deepEqual(machine.records(), ['3.0 b=v', '4.0 a=x', '13.0 =']);
  assert.equal((await MvccStore.open(new Overlay(machine.backend), new Pacer())).revision, 13);
});
