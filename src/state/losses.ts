/** The terms in which a recovery reports what it could not save. */
import type { RevisionRange } from './ranges.ts';

/** Data that is lost or may be lost. */
export interface Loss {
  /**
   * - `revisions`: these revisions are certainly lost.
   * - `partial-revisions`: the last changes of these revisions may be missing.
   * - `compacted-keys`: keys that were last written at these revisions may be missing.
   * - `later-writes`: writes after the result's revision may be missing.
   * - `uncommitted`: writes that are not known to be committed were skipped.
   * - `values`: a value may be wrong, and it is unknown which one.
   * - `bucket`: leases, users, roles or v2 keys are lost or old.
   * - `history`: an input may be from the other side of a restore or an offline edit.
   */
  kind:
    | 'revisions'
    | 'partial-revisions'
    | 'compacted-keys'
    | 'later-writes'
    | 'uncommitted'
    | 'values'
    | 'bucket'
    | 'history';
  message: string;
  revisions?: readonly RevisionRange[];
}

/** Reasons why a key in the result may differ from the key in the cluster. */
export const UNCERTAINTIES = {
  'may-be-old': 'may be old or deleted, because a later write may be missing',
  'page-scan': 'may be old or deleted, because only the page scan found the record',
  'may-be-deleted': 'may be old or deleted, because only an older input has the record',
  rebuilt: 'rebuilt from the WAL, so the version and the create revision may differ',
  'zero-sector': 'the value includes a sector of zeros and may be damaged',
  conflict: 'the inputs disagree about this record',
  history: 'the record contradicts the history of the key and may be damaged',
  replayed: 'written to an incomplete state, so the outcome or the revision may differ',
  'not-applied': 'named by a WAL entry that was not applied',
} as const;

export type Uncertainty = keyof typeof UNCERTAINTIES;

export interface AffectedKey {
  key: Uint8Array;
  /** Exclusive end, if a request names a range of keys. */
  rangeEnd?: Uint8Array | undefined;
  doubt: Uncertainty;
  /** Mod revision of the key in the result. */
  revision?: number;
  /** Index of the WAL entry that names the key. */
  index?: number;
}

/** Number of records that one source contributed. */
export interface SourceCount {
  path: string;
  /** `tree`: reachable from a valid meta page. `WAL`: written by an entry. `page scan`: found in another page. */
  by: 'tree' | 'WAL' | 'page scan';
  recordCount: number;
}
