import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { lease } from '../../../src/format/proto/leasepb.ts';
import type { RecoveryBase } from '../../../src/recovery/planner/bases.ts';
import { MergedWal } from '../../../src/recovery/planner/inputs/merged-wal.ts';
import { addedRecords, type Goal, type Replayed, replayTo } from '../../../src/recovery/planner/replay-to.ts';
import { grant, put, type Request, StateMachine } from '../../store/apply/state-machine.ts';
import { compact } from '../../support/workloads.ts';
import { entryOf, literalWal } from './inputs/literal-wals.ts';

/** The base has the entries 1 to 7, which end at revision 5. Entries 8 and 10 write the revisions 6 and 7. */
const APPLIED: Request[] = [
  grant(7n),
  put('a', 'v', 7n),
  put('b'),
  compact(3),
  put('c'),
  { leaseRevoke: { id: 7n } },
  grant(8n),
];
const LATER: Request[] = [put('b'), grant(9n), put('e'), compact(7)];

function moveTo(goal: Partial<Goal>, keepsHistory = false): Promise<Replayed | undefined> {
  const machine = new StateMachine();
  machine.accept(...APPLIED);
  const state = { point: { index: 7, term: 3 }, revision: 5, compactRevision: 3 };
  const base: RecoveryBase = { ...state, kind: 'database', path: 'db', rows: machine.backend, losses: [] };
  const wal = new MergedWal([literalWal(LATER.map((request, i) => entryOf(request, 8 + i, 3)))], []);
  const rules = {
    version: '3.6',
    targetVersion: '3.6',
    keepTail: false,
    keepsGaps: false,
    keepsHistory,
  } as const;
  return replayTo(base, {
    ...rules,
    wal,
    goal: { revision: Infinity, index: Infinity, ...goal },
    pacer: new Pacer(),
  });
}

test('stops at the first entry that reaches the goal', async () => {
  for (const [goal, index, revision, isAtGoal] of [
    [{ revision: 5 }, 7, 5, true],
    [{ index: 7 }, 7, 5, true],
    [{ revision: 6 }, 8, 6, true],
    [{ index: 9 }, 9, 6, true],
    [{ revision: 7 }, 10, 7, true],
    [{ revision: 8 }, 11, 7, false],
    [{ index: 12 }, 11, 7, false],
  ] as const) {
    const result = (await moveTo(goal))!;
    assert.deepEqual(
      [result.point?.index, result.revision, result.isAtGoal, [...addedRecords(result)].length],
      [index, revision, isAtGoal, revision - 5],
    );
  }
});

test('applies a compaction unless the history is wanted', async () => {
  for (const [keepsHistory, count] of [
    [false, 3],
    [true, 6],
  ] as const)
    assert.equal([...(await moveTo({}, keepsHistory))!.rows.scan('key')].length, count);
});

test('goes back as far as the compaction, and creates the leases of the keys that return', async () => {
  for (const revision of [3, 4]) {
    const { rows, point } = (await moveTo({ revision }))!;
    const leaseIds = Array.from(rows.scan('lease'), ({ value }) => lease.decode(value).id);
    assert.deepEqual([[...rows.scan('key')].length, leaseIds, point], [revision - 1, [7n, 8n], undefined]);
  }
  assert.equal(await moveTo({ revision: 2 }), undefined);
});
