/** Merges sorted runs into the newest version of each key, in order, skipping deleted keys. */
import { compareRuns } from '../../base/bytes/order.ts';
import { CorruptError } from '../../errors.ts';
import type { FaultSink } from './record-log.ts';
import { compareKeys, compareRows, RowMark, type Run, showKey } from './row.ts';

export interface LevelRange {
  /** Inclusive lower bound. Unbounded if absent. */
  from?: Uint8Array | undefined;
  /** Exclusive upper bound. Unbounded if absent. */
  to?: Uint8Array | undefined;
}

/** Key and value are views, valid until the next pair. */
export interface LevelPair {
  key: Uint8Array;
  value: Uint8Array;
}

export function* mergeRuns(
  all: readonly Run[],
  { from, to }: LevelRange,
  fault: FaultSink,
): Generator<LevelPair, void, void> {
  const runs = all.filter((run) => run.seek(from)).sort((a, b) => compareRows(a.row, b.row));
  // The previous key, used to skip its older versions.
  const last = new RowMark();
  while (runs.length > 0) {
    const { row } = runs[0]!;
    const { keyBytes, keyStart, keyEnd } = row;
    if (to && compareRuns(keyBytes, keyStart, keyEnd, to, 0, to.length) >= 0) return;
    const order = last.isSet ? compareKeys(row, last) : 1;
    if (order > 0) {
      last.set(row);
      if (!row.isDeletion) {
        yield {
          key: keyBytes.subarray(keyStart, keyEnd),
          value: row.valueBytes.subarray(row.valueStart, row.valueEnd),
        };
      }
    } else if (order < 0) {
      fault(
        new CorruptError('level.order', `the key ${showKey(row)} is out of order after ${showKey(last)}`),
      );
    }
    advance(runs);
  }
}

/** Advances the first run and restores the order of the runs. */
function advance(runs: Run[]): void {
  const run = runs[0]!;
  if (!run.next()) {
    runs.shift();
    return;
  }
  let at = 0;
  for (; at + 1 < runs.length && compareRows(run.row, runs[at + 1]!.row) > 0; at++) runs[at] = runs[at + 1]!;
  runs[at] = run;
}
