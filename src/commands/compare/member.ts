/** Examines one member before its data is compared: integrity, identity and raft position. */
import { join } from 'node:path';
import { listNames } from '../../base/fs/directory.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { assertAccessible, assertKnownVersion } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import { listVerifyWarnings } from '../../check/verdict-text.ts';
import { CorruptError, type Finding } from '../../errors.ts';
import { SNAP_DIRECTORY } from '../../format/datadir.ts';
import { parseId } from '../../format/ids.ts';
import { ALARM_TYPE } from '../../format/proto/rpcpb.ts';
import { parseSnapName, receivedName } from '../../format/snap/file.ts';
import { listSegments } from '../../format/wal/reader.ts';
import type { OpenedInput } from '../../input/input.ts';
import { listVoterIds } from '../../datadir/membership.ts';
import { readRecentMember, replayFinalCluster } from '../../datadir/reader.ts';
import { schemaOfBolt } from '../../datadir/schema-reader.ts';
import { readSnapDirectory } from '../../datadir/snap-reader.ts';
import { readWal } from '../../datadir/wal-reading.ts';
import { assertHasRoot, changedWhileRead, type Database, openDatabase } from '../../store/database.ts';
import { compactRevisionOf, readMarks } from '../../store/mvcc/marks.ts';
import { EMPTY_STORE_REVISION, newestRevision } from '../../store/mvcc/newest-revision.ts';
import { type SchemaState, schemaVersionOf } from '../../store/schema/state.ts';
import { verifyOpened } from '../../check/verify-input.ts';

/** A position in the raft log. */
export interface WalPosition {
  term: number;
  index: number;
}

export interface ComparedMember extends Pick<VerifyReport, 'path' | 'kind' | 'verdict' | 'damageCount'> {
  /** Whether the database could be opened. */
  isRead: boolean;
  /** Whether a server has the database open. */
  isRunning: boolean;
  /** First finding, if the member is damaged. */
  damage: Finding | undefined;
  /** Member id. Undefined for a backup, which does not record it. */
  memberId: bigint | undefined;
  clusterId: bigint | undefined;
  /** Member name, or an empty string if unknown. */
  name: string;
  /** Ids of current and removed members. */
  knownIds: readonly bigint[];
  /** Voters according to the raft snapshot and the WAL. Empty for a file, or if those are unreadable. */
  voterIds: readonly bigint[];
  /** The same without the changes that are not known to be committed. */
  committedVoterIds: readonly bigint[];
  /** The facts that limit the use of an undamaged member, such as an alarm. */
  warnings: readonly string[];
  /** Ids of members for which etcd raised a CORRUPT alarm. */
  corruptIds: readonly bigint[];
  /** Schema version, such as `3.6`, or undefined if this build does not know it. */
  schemaVersion: string | undefined;
  /** Last entry applied to the database. */
  applied: WalPosition | undefined;
  /** Last entry of the member's raft log, which a raft snapshot may cover. Undefined if there is no WAL. */
  last: WalPosition | undefined;
  /** The reason why the WAL may have had more entries, such as `is truncated`. */
  endLoss?: string | undefined;
  /** Index of the newest raft snapshot, by its file name. */
  snapIndex?: number;
  /** Index of the database from a leader that etcd would install, and that is compared instead of the old one. */
  receivedIndex?: number | undefined;
  /** Commit index recorded in the WAL. */
  commit: number | undefined;
  /** Current revision, or 0 if the records are unreadable. */
  revision: number;
  /** Compaction revision, or −1 if never compacted. */
  compactRevision: number;
  /** Its keys in words. They are counted only if the operator must choose between histories. */
  content?: string;
}

/**
 * Verifies a member and returns its state, including any damage. Throws if its files are unreadable, or change
 * while they are read.
 */
export async function examineMember(input: OpenedInput): Promise<ComparedMember> {
  const { name: path, files } = input;
  // Every member stores a CORRUPT alarm, and the comparison shows which of them is damaged.
  const report = await verifyOpened(input, { isStrict: false });
  const { kind, verdict, damageCount, findings, facts, totalBytes, alarms } = report;
  const damage = findings.find(({ severity }) => severity !== 'note');
  if (verdict === 'CHANGED WHILE READ') throw changedWhileRead({ source: { name: files.database } });
  assertAccessible(report);
  assertKnownVersion(report);

  const isRead = totalBytes > 0;
  const snapNames = files.memberDir === undefined ? [] : listNames(join(files.memberDir, SNAP_DIRECTORY));
  const receivedIndex = damageCount === 0 ? report.receivedIndex : undefined;
  const stored = isRead ? readStored(comparedPath(input, receivedIndex)) : undefined;
  const { members = [], removedMembers = [] } = stored?.schema ?? {};
  const { consistentIndex, term = 0 } = stored?.schema ?? {};
  const [memberId, clusterId] = [parseId(facts.memberId ?? ''), parseId(facts.clusterId ?? '')];
  const lastRevision =
    receivedIndex === undefined ? facts.revision : readRevision(comparedPath(input, receivedIndex));
  const applied = consistentIndex === undefined ? undefined : { term, index: consistentIndex };
  const compactRevision = stored?.compactRevision ?? -1;
  const pacer = new Pacer({ signal: input.context.signal });
  const committedIndex = Math.max(facts.logCommit ?? 0, consistentIndex ?? 0);
  const recent = stored && (await readRecentMember(stored.schema, files, pacer));
  const votersAt = (index: number): bigint[] =>
    listVoterIds((recent && replayFinalCluster(recent.state, index))?.members ?? []);
  const voterIds = votersAt(Infinity);
  const hasTail = (facts.logLastIndex ?? 0) > committedIndex;
  const segments =
    facts.logEnd !== undefined && damageCount === 0 ? listSegments(files.walDir!).segments : [];
  const endLoss =
    segments.length > 0 && !input.isLocked()
      ? (await readWal(segments, 'salvage', pacer)).endLoss
      : undefined;
  return {
    path,
    kind,
    verdict,
    isRead,
    damageCount,
    damage,
    isRunning: input.isLocked(),
    memberId,
    clusterId,
    name: members.find(({ id }) => id === memberId)?.name ?? '',
    knownIds: [...members.map(({ id }) => id), ...removedMembers],
    voterIds,
    committedVoterIds: hasTail ? votersAt(committedIndex) : voterIds,
    warnings: listVerifyWarnings(report),
    corruptIds: alarms
      .filter(({ alarm }) => alarm === ALARM_TYPE.corrupt)
      .map((alarm) => parseId(alarm.memberId)!),
    schemaVersion: stored && facts.storageVersion !== undefined ? schemaVersionOf(stored.schema) : undefined,
    applied,
    last: lastPosition(facts, damageCount === 0 ? listCommitted(input, facts, applied) : []),
    endLoss,
    snapIndex: Math.max(0, ...snapNames.map((name) => parseSnapName(name)?.index ?? 0)),
    receivedIndex,
    commit: facts.logCommit,
    revision: lastRevision === undefined ? 0 : Math.max(lastRevision, compactRevision, EMPTY_STORE_REVISION),
    compactRevision,
  };
}

/** Returns the path of the database that etcd would serve. */
export function comparedPath({ files }: OpenedInput, receivedIndex: number | undefined): string {
  return receivedIndex === undefined
    ? files.database
    : join(files.memberDir!, SNAP_DIRECTORY, receivedName(receivedIndex));
}

function readRevision(path: string): number {
  using database = openDatabase(path);
  return newestRevision(database.bolt);
}

/** Returns the committed positions that a member holds outside its WAL: its raft snapshots and its database. */
function listCommitted(
  { files: { memberDir } }: OpenedInput,
  { logCommit }: VerifyReport['facts'],
  applied: WalPosition | undefined,
): WalPosition[] {
  if (memberDir === undefined || logCommit === undefined) return [];
  const { snaps } = readSnapDirectory(join(memberDir, SNAP_DIRECTORY));
  // A snapshot above the commit index was left by a crash, and etcd ignores it.
  return [...snaps.filter(({ index }) => index <= logCommit), ...(applied ? [applied] : [])];
}

/**
 * Returns the end of the raft log. A member that caught up by a raft snapshot lacks the entries that it covers, and its
 * last entries may be a longer tail of an earlier term, which was never committed.
 */
function lastPosition(
  { logLastIndex, logLastTerm = 0 }: VerifyReport['facts'],
  committed: readonly WalPosition[],
): WalPosition | undefined {
  let last = logLastIndex === undefined ? undefined : { term: logLastTerm, index: logLastIndex };
  for (const { term, index } of committed) {
    if (last && index <= last.index && term <= last.term) continue;
    // The database of etcd 3.4 has no term.
    last = { term: term || (last?.term ?? 0), index };
  }
  return last;
}

/** Opens the database of a member; the caller closes it. */
export type OpenMember = (member: ComparedMember) => Database;

interface Stored {
  schema: SchemaState;
  compactRevision: number;
}

/** Reads the metadata buckets leniently. Returns undefined if they are too damaged to decode. */
function readStored(path: string): Stored | undefined {
  using database = openDatabase(path, () => {});
  try {
    const { bolt, source } = database;
    assertHasRoot(source, () => {});
    return {
      schema: schemaOfBolt(bolt, () => {}),
      compactRevision: compactRevisionOf(readMarks(bolt)),
    };
  } catch (error) {
    if (error instanceof CorruptError) return undefined;
    throw error;
  }
}
