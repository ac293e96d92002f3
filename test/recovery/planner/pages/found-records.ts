/** Builds the records of a salvage from literal rows. */
import { MemorySource } from '../../../../src/base/fs/source.ts';
import type { RevisionRange } from '../../../../src/recovery/evidence/ranges.ts';
import {
  type FoundRecord,
  newRecord,
  type RecordOrigin,
} from '../../../../src/recovery/planner/pages/found-record.ts';
import { RecordList } from '../../../../src/recovery/planner/pages/record-list.ts';
import type { RecordCoverage } from '../../../../src/recovery/planner/pages/record-set.ts';
import { RecordView } from '../../../../src/store/mvcc/record.ts';
import type { Pair } from '../../../store/database-builder.ts';

export const FROM_WAL: RecordOrigin = { path: 'wal', by: 'WAL' };

/** Returns the tree of a file without a SHA-256, unless `over` says otherwise. */
export function fileOrigin(path: string, over: Partial<RecordOrigin> = {}): RecordOrigin {
  return { path, by: 'tree', source: new MemorySource(new Uint8Array(), path), digest: 'absent', ...over };
}

/** Returns the rows as records, each of which ends its revision. */
export function found(
  origin: RecordOrigin,
  rows: readonly Pair[],
  over: Partial<FoundRecord> = {},
): RecordList {
  const view = new RecordView();
  return RecordList.of(
    rows.map(([key, value]) => {
      view.decodeRevision(key, 0, key.length);
      return { ...newRecord(view, origin, value), isRevisionEnd: true, ...over };
    }),
  );
}

/** Parses ranges such as `2-4 7`. */
export function ranges(text: string): RevisionRange[] {
  return Array.from(text.matchAll(/(\d+)(?:-(\d+))?/g), ([, first, last = first]) => ({
    first: Number(first),
    last: Number(last),
  }));
}

export function coverage(text: string, compactRevision = -1): RecordCoverage {
  return { ranges: ranges(text), compactRevision, survivedRevision: compactRevision };
}
