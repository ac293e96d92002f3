/** Compares a sample of the records of a backup with those of the input. That can refute one history, but not prove it. */
import { compareBytes } from '../base/bytes/order.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { shareMember } from '../recovery/evidence/shared-history.ts';
import { encodeRevision } from '../store/mvcc/record.ts';
import type { SchemaState } from '../store/schema/state.ts';
import type { Span } from './past-search.ts';

/** Number of records at either end of a backup that are compared with the input. */
const COMPARED_COUNT = 500;

export interface Overlap {
  /** Whether the backup lacks a record of the input, or has another one in its place. */
  isContradicted: boolean;
  hasCommonRecord: boolean;
  hasCommonMember: boolean;
}

/** A record that has survived in the input was in every earlier state too. */
export function sampleOverlap(own: Span, backup: Span, pacer: Pacer): Overlap {
  const end = encodeRevision(backup.revision + 1, 0);
  const readSchema = ({ rows }: Span): SchemaState => schemaOfView(rows, '', () => {});
  const hasCommonMember = shareMember(readSchema(own), readSchema(backup));
  const overlap = { isContradicted: false, hasCommonRecord: false, hasCommonMember };
  const compare = (firstRevision: number, countMax: number): void => {
    let count = 0;
    for (const { key, value } of own.rows.scan('key', { from: encodeRevision(firstRevision, 0) })) {
      if (count++ >= countMax || compareBytes(key, end) >= 0) break;
      pacer.check();
      const twin = backup.rows.get('key', key);
      // Releases differ in the tombstones that a compaction keeps.
      const mayBeDropped = key.length > end.length || backup.compactRevision > own.compactRevision;
      if (twin && compareBytes(twin, value) === 0) overlap.hasCommonRecord = true;
      else if (twin || !mayBeDropped) overlap.isContradicted = true;
    }
  };
  compare(0, COMPARED_COUNT);
  compare(Math.max(backup.revision - COMPARED_COUNT, 0), Infinity);
  return overlap;
}
