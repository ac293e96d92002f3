/** Determines the member id, cluster id and term that a server puts into its response headers. */
import { clusterId } from '../format/ids.ts';
import { WalReader, type Segment } from '../format/wal/reader.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { indexOf } from '../store/schema/rows.ts';

export interface WalOwner {
  memberId: bigint;
  clusterId: bigint;
  /** Term of the last entry. */
  raftTerm: number;
}

const TERM = Buffer.from('term');
/** A cluster starts in term 1, and elects its first leader in term 2. */
const FIRST_LEADER_TERM = 2;

/**
 * Returns the member id, cluster id and term. The ids are read from the WAL. A backup has no WAL, so the first of
 * `memberIds` is used as its member id. Throws `CorruptError` if the stored term is malformed.
 */
export function readWalOwner(
  rows: BackendView,
  memberIds: readonly bigint[],
  segments: readonly Segment[],
): WalOwner {
  const term = rows.get('meta', TERM);
  const log = new WalReader(segments.slice(-1), { findings: () => {} });
  // Up to 3.4 the term is only in the WAL, so the scan continues to the last HardState.
  for (const _ of log.events()) if (term && log.metadata) break;
  return {
    memberId: log.metadata?.nodeId ?? memberIds[0] ?? 1n,
    clusterId: log.metadata?.clusterId ?? clusterId(memberIds),
    raftTerm: term ? indexOf(term, 'term') : (log.state?.term ?? FIRST_LEADER_TERM),
  };
}
