/** The input that all parts of the comparison share. */
import type { Pacer } from '../../base/work/pacer.ts';
import type { FindingSink } from '../../errors.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import type { HistoryCheck } from '../history.ts';

/** A database and the WAL of the same directory. */
export interface Subject {
  /** Path of the database, used as the location of findings. */
  file: string;
  rows: BackendView;
  /** The finished check of `rows`, which saves a pass over them. */
  history?: HistoryCheck | undefined;
  schema: SchemaState;
  wal: EffectiveWal;
  sink: FindingSink;
  /** Receives the writes that are missing, but may have failed. They are not damage. */
  onAbsentWrite?: ((write: AbsentWrite) => void) | undefined;
  pacer: Pacer;
}

/** An applied entry whose write the database does not show. */
export interface AbsentWrite {
  index: number;
  /** The key as `latin1`. Empty for a revocation. */
  key: string;
  /** Whether only an alarm or authentication can explain the absence. Otherwise a compare may have failed. */
  needsRefusal: boolean;
}
