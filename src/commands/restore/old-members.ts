/**
 * The members of the cluster that a restore replaces. A member that the restore leaves out goes on serving the old
 * data, so the members of a backup count only while no data directory contradicts them.
 */
import { resolve } from 'node:path';
import { isDirectory } from '../../base/fs/directory.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Member } from '../../format/proto/member-json.ts';
import type { V2Store } from '../../format/snap/v2store.ts';
import type { Context } from '../../context.ts';
import { openDamagedInput } from '../../input/damaged-input.ts';
import type { OpenedInput } from '../../input/input.ts';
import { readFinalCluster, readRecentMember, replayFinalCluster } from '../../datadir/reader.ts';
import { listUnstarted } from '../../datadir/membership.ts';
import { readDatabaseSchema } from '../../datadir/schema-reader.ts';
import { decodeSchema, type SchemaState } from '../../store/schema/state.ts';
import { TRAITS } from '../../store/versions.ts';
import { readMemberSummary } from '../../datadir/summary.ts';
import { isDataError } from '../../errors.ts';
import type { SnapshotFacts } from './write/source.ts';

export interface OldMembers {
  path: string;
  /** The member whose directory it is, if its WAL shows that. */
  memberId?: bigint | undefined;
  members: Member[];
  /** The rows of the database. Absent if `members` are those rows, and not raft's members. */
  rows?: Member[];
  /** Removed members, including those that only the rows of the database still list. */
  removedMembers: bigint[];
  /** Index of the last WAL entry. */
  lastIndex: number;
}

export interface OldPaths {
  path: string;
  walDir: string | undefined;
}

/** Returns the old data directories. That of this host's etcd gets its separate WAL directory, if it exists. */
export function listOldDirectories({
  oldDataDir = [],
  services = [],
}: {
  oldDataDir?: readonly string[] | undefined;
  services?: ReadonlyArray<{ dataDir: string; walDir: string | undefined }> | undefined;
}): OldPaths[] {
  return oldDataDir.map((path) => {
    const walDir = services.find(({ dataDir }) => dataDir === resolve(path))?.walDir;
    return { path, walDir: walDir !== undefined && isDirectory(walDir) ? walDir : undefined };
  });
}

/** Returns the members that each data directory lists. Skips backups, and directories whose members are unreadable. */
export async function readOldMembers(paths: readonly OldPaths[], context: Context): Promise<OldMembers[]> {
  const found: OldMembers[] = [];
  for (const { path, walDir } of paths) {
    using input = await openDamagedInput(path, { walDir }, context);
    if (input.kind === 'backup') continue;
    const schema = schemaOrEmpty(input.files.database);
    const recent = await readRecentMember(schema, input.files, new Pacer({ signal: context.signal }));
    // A change of the members that is not known to be committed needs the operator's review.
    const cluster =
      recent && replayFinalCluster(recent.state, Math.max(recent.wal.commit, schema.consistentIndex ?? 0));
    const { memberDir, walDir: ownWalDir } = input.files;
    const { memberId } = memberDir && ownWalDir ? readMemberSummary({ memberDir, walDir: ownWalDir }) : {};
    if (!recent || !cluster?.members.length) {
      // Without raft's files, the rows of the database are the best evidence.
      const { members, removedMembers, consistentIndex: lastIndex = 0 } = schema;
      if (members.length > 0) found.push({ path, memberId, members, removedMembers, lastIndex });
      continue;
    }
    const { members } = cluster;
    const rowIds = schema.members.map(({ id }) => id);
    const staleIds = rowIds.filter((id) => members.every((member) => member.id !== id));
    const { lastIndex } = recent.wal;
    found.push({
      path,
      memberId,
      members,
      rows: schema.members,
      removedMembers: [...cluster.removedMembers, ...staleIds],
      lastIndex,
    });
  }
  return found;
}

/** Returns raft's members of a data directory, also if its database is lost. Returns undefined if they are unknown. */
export async function readDirectoryCluster({ files, context }: OpenedInput): Promise<V2Store | undefined> {
  if (files.memberDir === undefined) return undefined;
  const cluster = await readFinalCluster(
    schemaOrEmpty(files.database),
    files,
    new Pacer({ signal: context.signal }),
  );
  return cluster?.members.length ? cluster : undefined;
}

function schemaOrEmpty(database: string): SchemaState {
  try {
    return readDatabaseSchema(database);
  } catch (error) {
    if (!isDataError(error)) throw error;
    return decodeSchema(new Map(), { file: database, report: () => {} });
  }
}

/** Returns whether the directory has missed changes of membership that the backup has, and has no others. */
export function isBehind(
  old: OldMembers,
  backup: Pick<SchemaState, 'members' | 'removedMembers' | 'consistentIndex'>,
): boolean {
  if (old.lastIndex >= (backup.consistentIndex ?? 0)) return false;
  const isKnown = ({ id, peerUrls }: Member): boolean =>
    backup.removedMembers.includes(id) ||
    backup.members.some((other) => other.id === id && other.peerUrls.join() === peerUrls.join());
  return old.members.every(isKnown) && backup.members.every(({ id }) => !old.removedMembers.includes(id));
}

/** Returns the members that were added, and whose start neither the input nor an old directory has recorded. */
export function findUnstarted(
  { members, facts: { state, version } }: { members?: readonly Member[] | undefined; facts: SnapshotFacts },
  old: readonly OldMembers[] = [],
): Member[] {
  const own = members ?? (TRAITS[version].updatesMemberRows ? state.members : []);
  return listUnstarted({
    recording: [own, ...old.filter(({ rows }) => rows).map((directory) => directory.members)],
    others: [state.members, ...old.flatMap((directory) => [directory.members, directory.rows ?? []])],
  });
}

/** Returns the other members in the directories that have run, and whose peer URLs the new cluster lacks. */
export function listLeftOut(
  replaced: readonly OldMembers[],
  kept: ReadonlyArray<Pick<Member, 'peerUrls'>>,
): Member[] {
  const keptUrls = kept.flatMap(({ peerUrls }) => peerUrls);
  const unstarted = listUnstarted({
    recording: replaced.filter(({ rows }) => rows).map(({ members }) => members),
    others: replaced.flatMap(({ members, rows = [] }) => [members, rows]),
  });
  const left = withoutMembers(
    replaced.flatMap(({ members }) => members),
    unstarted,
  )
    .filter(({ id }) => replaced.every(({ memberId }) => memberId !== id))
    .filter(({ peerUrls }) => !peerUrls.some((url) => keptUrls.includes(url)));
  return [...new Map(left.map((member) => [member.id, member])).values()];
}

export const withoutMembers = (members: readonly Member[], omitted: readonly Member[]): Member[] =>
  members.filter(({ id }) => omitted.every((other) => other.id !== id));
