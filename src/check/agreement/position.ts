/** Checks that a database and a WAL belong to the same member, and that the WAL holds the consistent index. */
import { dirname } from 'node:path';
import type { ErrorCode, Severity } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { certainEntries } from '../../datadir/effective-wal.ts';
import { hasPlaceholderMember } from '../../datadir/membership.ts';
import { RESTORE_TERM } from '../../datadir/start.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { compareMinor, parseVersion } from '../../store/versions.ts';
import type { Subject } from './subject.ts';
import { countWrites } from './writes.ts';

/**
 * Returns whether etcdctl 3.4 or older has restored a newer backup, and no client has written to it yet. That etcdctl resets the
 * consistent index, but leaves the term and the members of the old cluster.
 */
export function isRestoredByOldEtcdctl({ schema, wal }: Pick<Subject, 'schema' | 'wal'>): boolean {
  const { consistentIndex = 0, term = RESTORE_TERM } = schema;
  const hasOldTerm = wal.isRestored && wal.termAt(consistentIndex) === RESTORE_TERM && term > RESTORE_TERM;
  // A damaged consistent index looks the same, but only a member that has run has writes.
  return hasOldTerm && countWrites(certainEntries([wal], { after: consistentIndex, upTo: Infinity })) === 0;
}

/** Returns whether the WAL belongs to a different cluster than the database, judging by the member ids in each. */
export function isForeignWal({ schema, wal }: Pick<Subject, 'schema' | 'wal'>): boolean {
  const { metadata } = wal.reader;
  if (!metadata || schema.members.length === 0 || hasPlaceholderMember(schema)) return false;
  if (isRestoredByOldEtcdctl({ schema, wal })) return false;
  const known = new Set([...schema.members.map(({ id }) => id), ...schema.removedMembers]);
  if (known.has(metadata.nodeId)) return false;
  // A new member that is still catching up has not applied its own addition yet.
  const added = wal.cluster.events.flatMap((event) => (event.kind === 'change' ? [event] : []));
  const applied = added
    .filter(({ index }) => index <= (schema.consistentIndex ?? 0))
    .map(({ change }) => change.nodeId);
  return applied.includes(metadata.nodeId) || !applied.some((id) => known.has(id));
}

/**
 * Checks that the WAL belongs to the database and contains its consistent index, without reading key records. Returns
 * whether the records can be compared with the WAL entries.
 */
export function checkPosition({ schema, wal, sink }: Pick<Subject, 'schema' | 'wal' | 'sink'>): boolean {
  let isComparable = true;
  const report = (code: ErrorCode, severity: Severity, message: string): void => {
    if (severity !== 'note') isComparable = false;
    sink({ code, severity, where: { file: dirname(wal.segments[0]!.path) }, message });
  };
  const { consistentIndex = 0, term } = schema;
  const applied = `the database applied entry ${consistentIndex}`;
  if (consistentIndex > wal.lastIndex)
    report(
      'log.tail',
      'lossy',
      `${applied}, but the WAL ends at ${wal.lastIndex}: they do not belong together, or entries are lost`,
    );
  const walTerm = consistentIndex > wal.lastForcedIndex ? wal.termAt(consistentIndex) : undefined;
  if (isRestoredByOldEtcdctl({ schema, wal }))
    report(
      'log.old-restore',
      'note',
      'etcdctl 3.4 or older has restored it from a newer backup, and has left the old members in the database',
    );
  else if (walTerm !== undefined && term !== undefined && walTerm !== term)
    report('log.tail', 'lossy', `${applied} of term ${term}, but in the WAL it has term ${walTerm}`);

  const unset = findUnsetVersion({ schema, wal });
  if (unset !== undefined)
    report('agreement.state', 'lossy', `no entry of the WAL has set the cluster version ${unset}`);

  const nodeId = wal.reader.metadata?.nodeId ?? 0n;
  // etcd 3.4 does not keep bucket `members` up to date.
  const severity = schemaTraitsOf(schema).keepsBucketsCurrent ? 'lossy' : 'note';
  if (isForeignWal({ schema, wal }))
    report(
      'schema.membership',
      severity,
      `the WAL belongs to member ${formatId(nodeId)}, which the database does not list`,
    );
  return isComparable;
}

/** Returns the cluster version of the database if it is above each one that the WAL sets. `migrate` only lowers it. */
function findUnsetVersion({ schema, wal }: Pick<Subject, 'schema' | 'wal'>): string | undefined {
  const { clusterVersion, consistentIndex = 0 } = schema;
  const events = wal.cluster.events.flatMap((event) =>
    event.kind === 'version' && event.index >= Math.max(wal.firstIndex, wal.lastForcedIndex) ? event : [],
  );
  const isCovered = consistentIndex <= wal.lastIndex && events.some(({ index }) => index <= consistentIndex);
  const isAbove = ({ version }: (typeof events)[number]): boolean => {
    const [stored, set] = [clusterVersion, version].map((text) => parseVersion(text ?? ''));
    return stored !== undefined && set !== undefined && compareMinor(stored, set) > 0;
  };
  return isCovered && events.every(isAbove) ? clusterVersion : undefined;
}
