/** The input that all parts of the comparison share. */
import type { Source } from '../../base/fs/source.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { FindingSink } from '../../errors.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import type { BackendView, ScanRange } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import type { NewestByKey } from '../history.ts';

/** A database and the WAL of the same directory. */
export interface Subject {
  /** Path of the database, used as the location of findings. */
  file: string;
  rows: BackendView;
  /** The newest records of `rows`, which save a pass over them. */
  history?: NewestByKey | undefined;
  /** Limits the comparison to what a reader shows. */
  shown?: ShownRecords | typeof NO_KEYS | undefined;
  schema: SchemaState;
  wal: EffectiveWal;
  sink: FindingSink;
  /** Receives the writes that are missing, but may have failed. They are not damage. */
  onAbsentWrite?: ((write: AbsentWrite) => void) | undefined;
  pacer: Pacer;
}

/** Stands for a reader of the small buckets. */
export const NO_KEYS = 'no keys';

/** The keys that a reader shows, with all their records. */
export interface ShownRecords {
  range: ScanRange;
  /** The `latin1` revision keys of the records. */
  rowKeys: readonly string[];
}

/** An applied entry whose write the database does not show. */
export interface AbsentWrite {
  index: number;
  /** The key as `latin1`. Empty for a revocation. */
  key: string;
  /** Whether only an alarm or authentication can explain the absence. Otherwise a compare may have failed. */
  needsRefusal: boolean;
}

/** Enough for the branch pages of a gigabyte. */
const CACHE_BYTES = 12 << 20;

/** Returns a view of a bbolt file with a small cache, since the comparison reads most pages only once. */
export function viewForComparison(source: Source): BackendView {
  return new BoltView(source, { cacheBytes: CACHE_BYTES });
}
