/**
 * Bounds the revision that a member or a file of the old cluster has reached, without a recovery. The bound rests on two
 * facts: an entry adds at most one revision, and a bump is marked compacted.
 */
import { BadSectors } from '../base/fs/bad-sectors.ts';
import { isDirectory, listNames } from '../base/fs/directory.ts';
import { openFile } from '../base/fs/source.ts';
import { Pacer } from '../base/work/pacer.ts';
import { countPossibleRevisions } from '../check/agreement/writes.ts';
import { ignoreDamage, UnsupportedError } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { ELEMENT_SIZE } from '../format/bolt/layout.ts';
import { guessPageSize } from '../format/bolt/page-scan.ts';
import type { Context } from '../context.ts';
import { openDamagedInput } from '../input/damaged-input.ts';
import type { OpenedInput } from '../input/input.ts';
import { type InputFiles, listMemberFiles, parseSnapIndex } from '../input/member-files.ts';
import { schemaOfBolt } from '../datadir/schema-reader.ts';
import { readRevisionWithBumps } from '../datadir/summary.ts';
import { scanLastPosition } from '../recovery/evidence/last-position.ts';
import { BoltView } from '../store/backend/bolt-view.ts';
import { openDatabase } from '../store/database.ts';
import { EMPTY_STORE_REVISION, hasHugeRevision, newestRevision } from '../store/mvcc/newest-revision.ts';
import { REVISION_SIZE } from '../store/mvcc/record.ts';
import { originOf } from '../store/schema/origin.ts';
import { assertUndamaged } from '../check/undamaged.ts';
import { ignoreDataError } from '../errors.ts';
import { readWal } from '../datadir/wal-reading.ts';
import { judgeMember } from '../state/member-state.ts';

/** The highest revision that a file or directory of the old cluster can have reached. */
export interface OldRevision {
  path: string;
  revision: number;
  /** Whether the cluster may have had a bump that the input does not show. */
  isLowerBound: boolean;
}

/** Like {@link readOldRevision}, for a member. Returns undefined if its files give no bound. */
export async function readRevisionBound(
  { memberDir, walDir }: { memberDir: string; walDir: string },
  harmlessMax: number,
  context: Context,
): Promise<number | undefined> {
  using input = await openDamagedInput(
    memberDir,
    { walDir: isDirectory(walDir) ? walDir : undefined },
    context,
  );
  const { revision, isLowerBound } = await readOldRevision(input, harmlessMax);
  return isLowerBound ? undefined : revision;
}

/**
 * Returns the bound of any input. A directory is verified, which gives a tighter bound, only if the quick one exceeds
 * `harmlessMax`. Throws if the input is not etcd's, or has a revision above 2^53.
 */
export async function readOldRevision(input: OpenedInput, harmlessMax = Infinity): Promise<OldRevision> {
  const path = input.name;
  // This also rejects a path that is not etcd's, which would otherwise count as damaged.
  if (input.isLocked()) {
    // `member install` compares again after the stop.
    const stored = readStoredRevision(input);
    return { path, revision: stored ?? EMPTY_STORE_REVISION, isLowerBound: stored === undefined };
  }
  const unverified = input.isFile ? undefined : await readUnverifiedRevision(input);
  if (unverified?.isLowerBound === false && unverified.revision <= harmlessMax) return unverified;
  const revision = await (input.isFile ? readFile(input) : readMember(input)).catch(ignoreDataError);
  if (revision !== undefined) return { path, revision, isLowerBound: false };
  return unverified ?? (await readUnverifiedRevision(input));
}

function readStoredRevision({ files: { memberDir, walDir } }: OpenedInput): number | undefined {
  return memberDir && walDir ? readRevisionWithBumps({ memberDir, walDir }) : undefined;
}

/** Returns the revision of a file, or undefined if it is the result of a lossy recovery. Throws on damage. */
async function readFile(input: OpenedInput): Promise<number | undefined> {
  input.assertSound();
  using database = openDatabase(input.files.database);
  const { schema } = await assertUndamaged(database.source, new Pacer({ signal: input.context.signal }));
  const revision = Math.max(EMPTY_STORE_REVISION, newestRevision(database.bolt));
  return originOf(schema, revision)?.isLossy ? undefined : revision;
}

/** Returns the revision of a verified base, plus one for each later write. Returns undefined or throws if there is none. */
async function readMember(input: OpenedInput): Promise<number | undefined> {
  input.assertSound();
  const pacer = new Pacer({ signal: input.context.signal });
  using member = await judgeMember(input, {}, pacer);
  const { kind, revision, index } = member.plan.base;
  const { wal, damage, judgement } = member;
  // The bound counts the writes that may not be committed.
  const hasLoss = damage.length > 0 || judgement.losses.some((loss) => loss.kind !== 'uncommitted');
  // The older meta page can be from before a bump.
  if (kind === 'older meta page' || hasLoss) return undefined;
  const unapplied = wal.entries({ after: index!, upTo: wal.lastIndex });
  const bound = revision + countPossibleRevisions(unapplied);
  if (kind !== 'empty database') return bound;
  // etcd can have bootstrapped this WAL beside an old database.
  return (await scanRevision(listMemberFiles(input).databases, pacer)) <= bound ? bound : undefined;
}

/**
 * Returns a bound that holds despite damage. A stale page can hide writes that the consistent index counts, so every
 * entry since the start of the cluster counts as one more revision. Throws if a revision is above 2^53.
 */
export async function readUnverifiedRevision(input: OpenedInput): Promise<OldRevision> {
  assertInRange(input);
  const pacer = new Pacer({ signal: input.context.signal });
  const files = listMemberFiles(input);
  const stored = readStoredRevision(input) ?? EMPTY_STORE_REVISION;
  const showsBumps = stored > EMPTY_STORE_REVISION;
  const unread = files.databases.filter((path) => !showsBumps || path !== input.files.database);
  let revision = Math.max(stored, await scanRevision(unread, pacer));
  if (!showsBumps) return { path: input.name, revision, isLowerBound: true };
  using database = openDatabase(input.files.database);
  const { consistentIndex = 0 } = schemaOfBolt(database.bolt);
  const entryCount = Math.max(consistentIndex, await readLastIndex(files, pacer));
  revision += entryCount + countHiddenRevisions(new BoltFile(database.source));
  return { path: input.name, revision, isLowerBound: false };
}

/** Returns the highest revision in any readable page of the files. */
async function scanRevision(paths: readonly string[], pacer: Pacer): Promise<number> {
  let highest = 0;
  for (const path of paths) {
    using file = openFile(path);
    const source = new BadSectors().wrap(file);
    const pages = { source, pageSize: guessPageSize(source), pacer };
    const { revision } = await scanLastPosition(pages, { countsBumps: true });
    highest = Math.max(highest, revision);
  }
  return highest;
}

/** Returns the highest index that the last segment or the name of a raft snapshot shows. */
async function readLastIndex({ segments, snapDir }: InputFiles, pacer: Pacer): Promise<number> {
  const { wal } = await readWal(segments.slice(-1), 'salvage', pacer);
  const snapIndexes = listNames(snapDir!).map((name) => parseSnapIndex(name) ?? 0);
  return Math.max(wal.lastIndex, wal.commit, ...wal.spans().map((span) => span.lastIndex), ...snapIndexes);
}

/**
 * Returns how many revisions a damaged end of the records can hide. They can be from before a restore, so no entry
 * counts them. But above the compaction each revision has a record, and that takes space in the file.
 */
function countHiddenRevisions(bolt: BoltFile): number {
  try {
    newestRevision(bolt);
    return 0;
  } catch (error) {
    return ignoreDamage(error) ?? Math.ceil(bolt.sizeBytes / (ELEMENT_SIZE + REVISION_SIZE));
  }
}

function assertInRange({ name, files }: OpenedInput): void {
  try {
    using database = openDatabase(files.database);
    if (!hasHugeRevision(new BoltView(database.source))) return;
  } catch (error) {
    return ignoreDataError(error);
  }
  throw new UnsupportedError(
    'mvcc.revision-key',
    `${name} has a revision above 2^53, which etcdkit cannot exceed`,
    {
      hint: 'restore with etcdutl, and its --bump-revision',
    },
  );
}
