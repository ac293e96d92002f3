/**
 * Compares the position of a member in raft with that of its cluster. A restore with the same settings keeps all ids, but
 * counts terms and entries anew. A member from before it then wins the next election, and overwrites the others.
 */
import type { Member } from '../format/proto/member-json.ts';
import { knownVersion, TRAITS } from '../store/versions.ts';
import type { MemberSummary } from './summary.ts';

/** The term and the commit index of a running member. Each is 0 if it is unknown. */
export interface RaftPosition {
  term: number;
  index: number;
}

/**
 * Returns the evidence that a database has applied entries which the cluster has never committed. The position must be that of
 * a leader or follow a read through the quorum, and must be later than the summary.
 */
export function evidenceOfOtherEntries(
  { wal, schema }: MemberSummary,
  cluster: RaftPosition,
): string | undefined {
  if (wal !== 'used' || !schema) return undefined;
  const { consistentIndex = 0, term = 0, clusterVersion = '' } = schema;
  if (cluster.index > 0 && consistentIndex > cluster.index)
    return `it has applied entry ${consistentIndex}, and the cluster has committed only ${cluster.index}`;
  // etcd 3.4 never updates a term that a later version has stored.
  const version = knownVersion(clusterVersion);
  return version && TRAITS[version].storesTerm && cluster.term > 0 && term > cluster.term
    ? `it has applied an entry of term ${term}, and the cluster is only in term ${cluster.term}`
    : undefined;
}

/** Returns whether a founding member has not started since the bootstrap or the restore. One that was added has no name yet. */
export const isAbsentFounder = ({ name, clientUrls }: Pick<Member, 'name' | 'clientUrls'>): boolean =>
  name !== '' && clientUrls.length === 0;
