/**
 * Plans the revision bump, so that clients never see an old revision with new content. `auto` adds a margin to the
 * highest revision that any input knows.
 */
import { latin1 } from '../../../bytes/order.ts';
import { Pacer } from '../../../bytes/pacer.ts';
import type { Source } from '../../../bytes/source.ts';
import { isDataError } from '../../../check/base.ts';
import { CorruptError, ToolError, UsageError } from '../../../errors.ts';
import { highestIndex, listSegments, LogReader } from '../../../format/wal/log.ts';
import type { OpenedInput } from '../../../input/input.ts';
import { BoltView } from '../../../store/backend/bolt-view.ts';
import { assertUnchanged, openDatabase } from '../../../store/database.ts';
import { eachRecord } from '../../../store/mvcc/records.ts';
import type { Context } from '../../context.ts';
import { openRemnant } from '../../recovery/open-remnant.ts';
import { readFacts } from './source.ts';

/** Number of revisions by which the old cluster may have been ahead of the inputs: a week at 1,500 writes a second. */
export const BUMP_MARGIN = 1_000_000_000;

/** Revisions that damage may hide. It allows for the bumps of a hundred earlier restores. */
export const HIDDEN_MAX = 100 * BUMP_MARGIN;

/** The highest revision that a file or directory of the old cluster can have reached. */
export interface OldRevision {
  path: string;
  revision: number;
  /** Whether damage may hide a higher revision. */
  isLowerBound: boolean;
}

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
  /** The input from which the backup was recovered, if it can hold later revisions. */
  original?: OpenedInput | undefined;
  oldDataDirs?: readonly string[] | undefined;
}

/** Computes the bump. Throws `CorruptError` or an `io.` error if an old directory shows no revision. */
export async function planBump(
  bump: number | 'auto',
  { revision, original, oldDataDirs = [] }: BumpInputs,
  context: Context,
): Promise<Bump | undefined> {
  if (bump === 0) return undefined;
  const old: OldRevision[] = [];
  if (bump === 'auto') {
    if (original) old.push(await readOldRevision(original));
    for (const path of oldDataDirs) old.push(await readOldDirectory(path, context));
  }
  const highest = Math.max(revision, ...old.map((one) => one.revision + (one.isLowerBound ? HIDDEN_MAX : 0)));
  const newRevision = highest + (bump === 'auto' ? BUMP_MARGIN : bump);
  if (!Number.isSafeInteger(newRevision))
    throw new UsageError('usage', `--bump-revision: ${newRevision} is beyond any revision etcd can count to`);
  return { amount: newRevision - revision, revision, newRevision, old };
}

async function readOldDirectory(path: string, context: Context): Promise<OldRevision> {
  try {
    using input = await openRemnant(path, {}, context);
    return await input.finish(readOldRevision(input));
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    const Kind = error instanceof CorruptError ? CorruptError : ToolError;
    throw new Kind(error.code, `cannot read the last revision from ${path}: ${error.message}`, {
      ...(error.where ? { where: error.where } : {}),
      hint: 'pass another data directory of the old cluster; if none is left, use --bump-revision auto instead',
      cause: error,
    });
  }
}

/** Reads the revision of the database, and counts one more for each later entry. A damaged input is recovered. */
async function readOldRevision(input: OpenedInput): Promise<OldRevision> {
  const { name: path, context } = input;
  try {
    input.assertSound();
    const { database: file, walDir } = input.files;
    const database = openDatabase(file);
    try {
      const { state, revision } = readFacts(database, { isQuick: false });
      const { consistentIndex = 0 } = state;
      const wal = walDir === undefined ? undefined : await readIndexes(walDir, context);
      assertUnchanged(database);
      // A database that does not fit its WAL was lost or replaced, and may lack the bump of an earlier restore.
      if (!wal || (wal.snapshotIndex <= consistentIndex && consistentIndex <= wal.lastIndex)) {
        const unapplied = Math.max(0, (wal?.lastIndex ?? 0) - consistentIndex);
        return { path, revision: revision + unapplied, isLowerBound: false };
      }
    } finally {
      database.close();
    }
  } catch (error) {
    if (!isDataError(error)) throw error;
  }
  const { recoverOpened } = await import('../../recovery/recover.ts');
  const { revision, isComplete } = await recoverOpened([input], { keepsTail: true }, context);
  return { path, revision, isLowerBound: !isComplete };
}

async function readIndexes(
  walDir: string,
  { signal }: Context,
): Promise<{ lastIndex: number; snapshotIndex: number }> {
  const pacer = new Pacer({ signal });
  const reader = new LogReader(listSegments(walDir).segments);
  for (const event of reader.events()) {
    if (event.kind === 'entry' && pacer.isDue()) await pacer.yieldIfDue();
  }
  const snapshotIndex = highestIndex(reader.snapshots.map(({ snapshot }) => snapshot));
  return { lastIndex: Math.max(reader.lastIndex ?? 0, snapshotIndex), snapshotIndex };
}

/** Keys of a Kubernetes API server with the default `--etcd-prefix`, and its values under any prefix. */
const KUBERNETES_KEY = /^(?:\/registry\/|compact_rev_key$)/;
const KUBERNETES_VALUE = /^k8s(?:\0|:enc:)/;
const PROBE_SIZE = 16;

/** Returns whether any record is of a Kubernetes API server. Stops at the first one, and at damage. */
export async function hasKubernetesData(source: Source, pacer: Pacer): Promise<boolean> {
  let isFound = false;
  try {
    await eachRecord(
      new BoltView(source),
      { pacer },
      ({ keyStart, keyEnd, valueStart, valueEnd }, { value }) => {
        const probe = (start: number, end: number): string =>
          latin1(value.subarray(start, Math.min(end, start + PROBE_SIZE)));
        isFound =
          KUBERNETES_KEY.test(probe(keyStart, keyEnd)) || KUBERNETES_VALUE.test(probe(valueStart, valueEnd));
        return !isFound;
      },
    );
  } catch (error) {
    // The copy reports the damage, with its place.
    if (!(error instanceof CorruptError)) throw error;
  }
  return isFound;
}
