/**
 * Plans the revision bump, so that clients never see an old revision with new content. `auto` adds a margin to the
 * highest revision that any input knows.
 */
import type { Source } from '../../base/fs/source.ts';
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { openDamagedInput } from '../../input/damaged-input.ts';
import type { OpenedInput } from '../../input/input.ts';
import { readUsableWal } from '../../datadir/wal-reading.ts';
import { ignoreDataError } from '../../replay/base.ts';
import { findAnchors } from '../../replay/rebuild/anchors.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { openDatabase } from '../../store/database.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { REVISION_SIZE } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import type { OldPaths } from './old-members.ts';
import { type OldRevision, readOldRevision } from './old-revision.ts';

/** Number of revisions by which the old cluster may have been ahead of the inputs: a week at 1,500 writes a second. */
export const BUMP_MARGIN = 1_000_000_000;
const MICROSECONDS_PER_MS = 1000;
/** A revision above this came from the clock. */
export const CLOCK_REVISION_MIN = 1e15;

export interface Bump {
  amount: number;
  /** Revision of the backup. */
  revision: number;
  newRevision: number;
  /** The revisions that `auto` considered besides that of the backup. Empty for a bump by number. */
  old: OldRevision[];
}

interface BumpInputs {
  /** Revision of the backup. */
  revision: number;
  /** Rows of the backup. */
  rows: BackendView;
  /** Returns the bound of the input itself. It is absent unless the input can hold later revisions than its rows. */
  readOwnRevision?: (() => Promise<OldRevision>) | undefined;
  oldDirectories?: readonly OldPaths[];
}

/** Computes the bump. Throws if an old directory is missing, or is not etcd's. */
export async function planBump(
  bump: number | 'auto',
  { revision, rows, readOwnRevision, oldDirectories = [] }: BumpInputs,
  context: Context,
): Promise<Bump | undefined> {
  if (bump === 0) return undefined;
  const old: OldRevision[] = [];
  if (bump === 'auto') {
    if (readOwnRevision) old.push(await readOwnRevision());
    for (const paths of oldDirectories) old.push(await readOldDirectory(paths, rows, context));
  }
  const newRevision = bump === 'auto' ? revisionAbove(revision, old) : revision + bump;
  if (!Number.isSafeInteger(newRevision))
    throw new UsageError('usage', `--bump-revision: ${newRevision} is beyond any revision etcd can count to`);
  return { amount: newRevision - revision, revision, newRevision, old };
}

/**
 * A lower bound can hide any number of earlier bumps, and only the clock is then known to have advanced. A revision
 * that came from the clock keeps following it, or a later restore from the clock would fall below it.
 */
function revisionAbove(revision: number, old: readonly OldRevision[]): number {
  const highest = Math.max(revision, ...old.map((bound) => bound.revision));
  const followsClock = highest > CLOCK_REVISION_MIN || old.some(({ isLowerBound }) => isLowerBound);
  const fromClock = Date.now() * MICROSECONDS_PER_MS + BUMP_MARGIN;
  return followsClock && fromClock > highest ? fromClock : highest + BUMP_MARGIN;
}

/** Number of equal records after which a comparison stops. Clients can write the same first keys into any new cluster. */
const SHARED_RECORDS_MAX = 10_000;

/**
 * etcd recreates a lost directory with the same ids. So one that has neither a bump nor records of the backup does not
 * show how far the cluster got.
 */
async function readOldDirectory(
  { path, walDir }: OldPaths,
  backup: BackendView,
  context: Context,
): Promise<OldRevision> {
  using input = await openDamagedInput(path, { walDir }, context);
  const old = await readOldRevision(input);
  const pacer = new Pacer({ signal: context.signal });
  const relation = old.revision <= BUMP_MARGIN ? await compareRecords(input, backup, pacer) : undefined;
  const isUnrelated =
    relation === 'different' || (relation === 'disjoint' && !(await hasWrittenRecord(input, backup, pacer)));
  const isEvidence = !isUnrelated && old.revision > EMPTY_STORE_REVISION;
  return isEvidence || old.isLowerBound ? old : { ...old, isLowerBound: true, isOutdated: true };
}

/** Returns whether the WAL has the put of a record. After a kill, the database can lack all that a compacted backup has. */
async function hasWrittenRecord({ files }: OpenedInput, backup: BackendView, pacer: Pacer): Promise<boolean> {
  if (files.walDir === undefined) return false;
  const usable = await readUsableWal(files.walDir, pacer).catch(ignoreDataError);
  const entries = usable?.wal.entries({ after: 0, upTo: Infinity }) ?? [];
  return (await findAnchors(backup, entries, pacer)).length > 0;
}

/** Compares the puts at common revisions. Returns undefined if the input has no readable record. */
async function compareRecords(
  { files }: OpenedInput,
  backup: BackendView,
  pacer: Pacer,
): Promise<'same' | 'different' | 'disjoint' | undefined> {
  try {
    using database = openDatabase(files.database);
    let [isEmpty, sharedCount] = [true, 0];
    for (const { key, value } of new BoltView(database.source).scan('key')) {
      isEmpty = false;
      const other = key.length === REVISION_SIZE ? backup.get('key', key) : undefined;
      if (other && compareBytes(value, other) !== 0) return 'different';
      if (other && ++sharedCount === SHARED_RECORDS_MAX) break;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    if (isEmpty) return undefined;
    return sharedCount > 0 ? 'same' : 'disjoint';
  } catch (error) {
    return ignoreDataError(error);
  }
}

/** Starts of the keys of an API server with the default `--etcd-prefix`, and of its values under any prefix. */
const KEY_START = '/registry/';
const VALUE_STARTS = ['k8s\0', 'k8s:enc:'];
const SEARCH_CHUNK_SIZE = 256 << 10;

/** Returns whether one of the texts occurs anywhere in the file. This is much faster than reading the records. */
async function containsAny(source: Source, texts: readonly string[], pacer: Pacer): Promise<boolean> {
  const overlap = Math.max(...texts.map(({ length }) => length));
  const buffer = Buffer.allocUnsafe(SEARCH_CHUNK_SIZE + overlap);
  for (let offset = 0; offset < source.size; offset += SEARCH_CHUNK_SIZE) {
    const chunk = buffer.subarray(0, Math.min(buffer.length, source.size - offset));
    source.readInto(offset, chunk);
    if (texts.some((text) => chunk.includes(text))) return true;
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return false;
}

/** Like {@link hasKubernetesRecord}, for a file. */
export async function hasKubernetesData(source: Source, pacer: Pacer): Promise<boolean> {
  const mayHaveData = await containsAny(source, [KEY_START, ...VALUE_STARTS], pacer);
  return mayHaveData && (await hasKubernetesRecord(new BoltView(source), pacer));
}

/** Returns whether any record is of a Kubernetes API server. Stops at the first one, and at damage. */
export async function hasKubernetesRecord(rows: BackendView, pacer: Pacer): Promise<boolean> {
  let isFound = false;
  try {
    await eachRecord(rows, { pacer }, ({ keyStart, keyEnd, valueStart, valueEnd }, { value }) => {
      const startsWith = (from: number, to: number, text: string): boolean =>
        latin1(value.subarray(from, Math.min(to, from + text.length))) === text;
      isFound =
        startsWith(keyStart, keyEnd, KEY_START) ||
        VALUE_STARTS.some((text) => startsWith(valueStart, valueEnd, text));
      return !isFound;
    });
  } catch (error) {
    // The copy reports the damage, with its place.
    if (!(error instanceof CorruptError)) throw error;
  }
  return isFound;
}
