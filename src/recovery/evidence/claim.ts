/** The result that the planner proposes, and that the audit judges. Both import it, and neither imports the other. */
import type { Until } from './until.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import type { Version } from '../../store/versions.ts';

/** A received database is a `.snap.db` file from the leader. */
export type RecoveryBaseKind =
  | 'database'
  | 'older meta page'
  | 'received database'
  | 'empty database'
  | 'backup'
  | 'salvaged records';

/** Names of the bases in messages. */
export const BASE_NAMES: Record<RecoveryBaseKind, string> = {
  database: 'the database',
  'older meta page': 'the previous state of the database (older meta page)',
  'received database': 'the database received from the leader',
  'empty database': 'an empty database',
  backup: 'a backup',
  'salvaged records': 'the salvaged records',
};

/** A proposed result. The audit takes nothing on trust: `source` only tells it where to look. */
export interface RecoveryClaim {
  rows: BackendView;
  /** The state that the WAL was applied to. Undefined for a result that was put together from pieces. */
  source: { kind: 'live' | 'older' | 'filled'; path: string } | { kind: 'empty' } | undefined;
  /** The newest database that the pieces are from. The audit tries it as the source, `filled` from its WAL. */
  salvagedFrom?: string | undefined;
  /** The backup that the member is presumed to have been restored from. The planner reports that as a loss. */
  restoredFrom?: string | undefined;
  until?: Until | undefined;
  /** The history in which a deletion or a time was found. It keeps the records that a compaction would delete. */
  searched?: Pick<RecoveryClaim, 'rows' | 'source'> | undefined;
  keepsHistory?: boolean | undefined;
  /** Whether the operator accepts entries that are not known to be committed. */
  keepTail?: boolean | undefined;
  /** The etcd version whose rules apply the WAL. Defaults to the version of the data. */
  targetVersion?: Version | undefined;
}
