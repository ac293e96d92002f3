/** Reads the identity of a member quickly: the small buckets of its database, and the start of its last WAL segment. */
import { dirname, join } from 'node:path';
import { isDirectory, isThere, listNames } from '../base/fs/directory.ts';
import { openFile } from '../base/fs/source.ts';
import { Pacer } from '../base/work/pacer.ts';
import { ToolError } from '../errors.ts';
import { SNAP_DIRECTORY } from '../format/datadir.ts';
import { decodeMemberChange, type Member } from '../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../format/proto/raftpb.ts';
import { type RequestName, requestName, requestOf } from '../format/proto/request.ts';
import { parseSnapName } from '../format/snap/file.ts';
import { listSegments, WalReader } from '../format/wal/reader.ts';
import { openDatabase } from '../store/database.ts';
import { compactRevisionOf, readMarks } from '../store/mvcc/marks.ts';
import { EMPTY_STORE_REVISION, newestRevision } from '../store/mvcc/newest-revision.ts';
import type { SchemaState } from '../store/schema/state.ts';
import { memberDatabasePath } from './paths.ts';
import { readFinalCluster } from './reader.ts';
import { schemaOfBolt } from './schema-reader.ts';
import { readUsableSnaps } from './snap-reader.ts';
import { RESTORE_TERM } from './start.ts';

const KEY_WRITES: ReadonlyArray<RequestName | undefined> = ['put', 'deleteRange', 'txn'];

export interface MemberSummary {
  /**
   * `unused` is a WAL that a bootstrap or a restore has written, and to which no leader has added anything. `unknown`
   * is one that is damaged or may not be read.
   */
  wal: 'absent' | 'unused' | 'used' | 'unknown';
  /** Whether the WAL has only its first segment, and a bootstrap rather than a restore has written it. */
  isBootstrapped?: boolean;
  /** Whether the WAL has a request that changes keys. It counts as true from the second segment on. */
  hasKeyWrites?: boolean;
  memberId?: bigint;
  clusterId?: bigint;
  /** Absent if the database is missing or unreadable, as are the other facts of the database. */
  schema?: SchemaState;
  revision?: number;
  sizeBytes?: number;
  isDatabaseMissing?: boolean;
  /** Whether pages that this summary needs are damaged or cut off. An empty file does not count. */
  isDatabaseUnreadable?: boolean;
  /** Whether a `.snap` file is later than the database. */
  isBehindSnapshot?: boolean;
  /** The reason why this process may not read a file. */
  accessError?: string;
}

/** Returns whether this process can see a WAL or a database, sound or not. */
export const hasMemberData = ({ wal, schema, isDatabaseUnreadable, accessError }: MemberSummary): boolean =>
  accessError === undefined && (wal !== 'absent' || schema !== undefined || isDatabaseUnreadable === true);

/** Never throws for bad data. The member may be running. */
export function readMemberSummary({
  memberDir,
  walDir,
}: {
  memberDir: string;
  walDir: string;
}): MemberSummary {
  const summary: MemberSummary = { wal: 'unknown' };
  for (const read of [() => readWalPart(walDir), () => readDatabasePart(memberDatabasePath(memberDir))]) {
    try {
      Object.assign(summary, read());
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      if (error.code === 'io.permission') summary.accessError = error.message;
    }
  }
  if (!summary.schema && summary.accessError === undefined)
    unlessDamaged(() => {
      using source = openFile(memberDatabasePath(memberDir));
      summary.isDatabaseUnreadable = source.size > 0;
    });
  return summary;
}

/**
 * Returns the revision of a member's database, which may be in use or damaged. It lacks the latest writes, but no bump,
 * because a bump is marked compacted. Returns undefined if the database is unreadable, or is not that of the WAL.
 */
export function readRevisionWithBumps(paths: { memberDir: string; walDir: string }): number | undefined {
  const { revision = EMPTY_STORE_REVISION, memberId } = readMemberSummary(paths);
  let result: number | undefined;
  unlessDamaged(() => {
    using database = openDatabase(memberDatabasePath(paths.memberDir));
    if (schemaOfBolt(database.bolt).members.some(({ id }) => id === memberId))
      result = Math.max(revision, compactRevisionOf(readMarks(database.bolt)));
  });
  return result;
}

/**
 * Returns the summary with raft's members in place of the rows of the database, which can be those from before a restore.
 * It reads the whole WAL only if the rows differ from the newest raft snapshot.
 */
export async function withRaftMembers(
  summary: MemberSummary,
  paths: { memberDir: string; walDir: string },
  signal: AbortSignal | undefined,
): Promise<MemberSummary> {
  const { schema, isBootstrapped } = summary;
  // etcd bootstraps a new WAL beside an old database, whose rows are then the only sign of its peers.
  if (!schema?.members.length || isBootstrapped !== false) return summary;
  const ids: bigint[] = [];
  unlessDamaged(() => {
    const [newest] = readUsableSnaps(join(paths.memberDir, SNAP_DIRECTORY), { warn() {} }).snaps;
    if (newest) ids.push(...newest.confState.voters, ...newest.confState.learners);
  });
  const isSame = ids.length === schema.members.length && schema.members.every(({ id }) => ids.includes(id));
  if (ids.length === 0 || isSame) return summary;
  const cluster = await readFinalCluster(schema, paths, new Pacer({ signal }), schema.consistentIndex ?? 0);
  const { members, removedMembers } = cluster ?? schema;
  return { ...summary, schema: { ...schema, members: [...members], removedMembers: [...removedMembers] } };
}

/**
 * Returns the members in the raft snapshots and in the WAL, also former ones, some repeatedly. It reads the whole WAL, and
 * is meant for a member whose database is lost.
 */
export function listPastMembers({ memberDir, walDir }: { memberDir: string; walDir: string }): Member[] {
  const members: Member[] = [];
  unlessDamaged(() => {
    for (const { store } of readUsableSnaps(join(memberDir, SNAP_DIRECTORY), { warn() {} }).snaps)
      members.push(...(store?.members ?? []));
  });
  unlessDamaged(() => {
    for (const event of new WalReader(listSegments(walDir).segments, { findings() {} }).events())
      if (event.kind === 'entry' && event.type === ENTRY_TYPE.confChange)
        unlessDamaged(() => {
          const { type, context } = confChange.decode(event.data);
          if (type !== CONF_CHANGE_TYPE.removeNode)
            members.push(decodeMemberChange(context ?? new Uint8Array()));
        });
  });
  return members;
}

/**
 * Returns whether this member is alone in its data, and its files do not name one of the `listed` members. No member can
 * join without an entry in the WAL of the only one, so that list is of another history, even if all ids are equal.
 */
export function hasMissedJoin(
  paths: { memberDir: string; walDir: string },
  { wal, memberId, schema }: MemberSummary,
  listed: ReadonlyArray<{ id: bigint }>,
): boolean {
  const isOther = ({ id }: { id: bigint }): boolean => id !== memberId;
  if (wal !== 'used' || !schema || schema.members.some(isOther) || !listed.some(isOther)) return false;
  // The database can lag behind the WAL.
  const past = listPastMembers(paths);
  const isAlone = schema.members.length > 0 || (past.length > 0 && !past.some(isOther));
  const known = [memberId, ...past.map(({ id }) => id), ...schema.removedMembers];
  return isAlone && listed.some(({ id }) => !known.includes(id));
}

function unlessDamaged(read: () => void): void {
  try {
    read();
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
  }
}

function readWalPart(
  walDir: string,
): Pick<MemberSummary, 'wal' | 'isBootstrapped' | 'hasKeyWrites' | 'memberId' | 'clusterId'> {
  const { segments } = isThere(walDir) && isDirectory(walDir) ? listSegments(walDir) : { segments: [] };
  if (segments.length === 0) return { wal: 'absent' };
  let isDamaged = false;
  let isUsed = segments.at(-1)!.sequence > 0;
  let isBootstrapped = !isUsed;
  let hasKeyWrites = isUsed;
  const reader = new WalReader(segments.slice(-1), {
    findings: ({ severity }) => void (isDamaged ||= severity !== 'note'),
  });
  for (const event of reader.events()) {
    const term = event.kind === 'entry' ? event.term : event.kind === 'snapshot' ? event.snapshot.term : 0;
    if (event.kind === 'snapshot' && term > 0 && !isUsed) isBootstrapped = false;
    isUsed ||= term > RESTORE_TERM;
    // A snapshot from a leader stands for entries that this WAL lacks.
    hasKeyWrites ||= isUsed && (event.kind === 'snapshot' || (event.kind === 'entry' && isKeyWrite(event)));
    if (hasKeyWrites && reader.metadata) break;
  }
  if (!reader.metadata) return { wal: 'unknown' };
  const { nodeId: memberId, clusterId } = reader.metadata;
  const wal = isUsed ? 'used' : isDamaged ? 'unknown' : 'unused';
  // Damage can hide a write.
  return { wal, isBootstrapped, hasKeyWrites: hasKeyWrites || isDamaged, memberId, clusterId };
}

function isKeyWrite({ type, data }: { type: number; data: Uint8Array }): boolean {
  if (type !== ENTRY_TYPE.normal) return false;
  try {
    const decoded = requestOf(data);
    return decoded.kind === 'v3' && KEY_WRITES.includes(requestName(decoded.request));
  } catch (error) {
    if (error instanceof ToolError) return true;
    throw error;
  }
}

function readDatabasePart(path: string): Partial<MemberSummary> {
  if (!isThere(path)) return { isDatabaseMissing: true };
  let isDatabaseUnreadable = false;
  using database = openDatabase(path, ({ severity }) => void (isDatabaseUnreadable ||= severity !== 'note'));
  const schema = schemaOfBolt(database.bolt, () => {});
  const isBehindSnapshot = listNames(dirname(path)).some(
    (name) => (parseSnapName(name)?.index ?? 0) > (schema.consistentIndex ?? 0),
  );
  return {
    schema,
    isDatabaseUnreadable,
    isBehindSnapshot,
    sizeBytes: database.source.size,
    revision: newestRevision(database.bolt),
  };
}
