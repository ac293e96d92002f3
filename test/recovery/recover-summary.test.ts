import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Loss } from '../../src/recovery/evidence/losses.ts';
import { type JudgedResult, lacksOnlyTail, originOfResult } from '../../src/recovery/recover-summary.ts';
import type { Origin } from '../../src/store/schema/origin.ts';

const lossesOf = (...kinds: Array<Loss['kind']>): Loss[] => kinds.map((kind) => ({ kind, message: 'lost' }));
const WHOLE: JudgedResult = {
  verdict: 'CONSISTENT',
  revision: 5,
  walEnds: undefined,
  limits: [],
  losses: [],
  affected: [],
};

test('the origin record has a change for each way in which the result differs from the state at its entry', () => {
  const lossy = { verdict: 'PARTIAL', losses: lossesOf('revisions', 'revisions') } as const;
  const rows: Array<
    [Partial<JudgedResult>, isExact: boolean, changeCount: number, isLossy: boolean, isEarlier: boolean]
  > = [
    [{}, true, 0, false, false],
    [{}, false, 1, false, false],
    [{ until: 'revision 5' }, true, 0, false, true],
    [{ until: 'revision 5' }, false, 1, false, true],
    [lossy, false, 1, true, false],
    [{ ...lossy, until: 'revision 5' }, false, 2, true, true],
    [
      { verdict: 'PARTIAL', affected: [{ doubt: 'conflict', count: 1, examples: [] }] },
      false,
      1,
      true,
      false,
    ],
  ];
  for (const [i, [over, isExact, ...expected]] of rows.entries()) {
    const origin = originOfResult(
      { ...WHOLE, ...over },
      { isExact, doubt: undefined },
      { command: 'recover' },
    );
    assert.deepEqual([origin.changes.length, origin.isLossy, origin.isEarlier], expected, `row ${i}`);
  }
});

test('the origin record keeps the doubt and the earlier changes, and an edit stays an edit', () => {
  for (const [command, expected] of [
    ['edit', 'edit'],
    ['save', 'recover'],
  ]) {
    const earlier = { command, changes: ['one'] } as Origin;
    const origin = originOfResult(
      WHOLE,
      { isExact: true, doubt: 'a minority' },
      { command: 'recover', earlier },
    );
    assert.deepEqual([origin.command, origin.changes, origin.doubt], [expected, ['one'], 'a minority']);
  }
});

test('--keep-tail avoids the losses only if all of them are uncommitted entries', () => {
  const cases = [lossesOf(), lossesOf('uncommitted'), lossesOf('uncommitted', 'values')];
  assert.deepEqual(
    cases.map((losses) => lacksOnlyTail({ losses })),
    [false, true, false],
  );
});
