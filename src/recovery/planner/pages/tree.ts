/** One state of a database file, as a root page describes it: its small buckets and its position in the history. */
import type { Source } from '../../../base/fs/source.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import { walkDatabase } from '../../../check/database.ts';
import { checkSchema } from '../../../check/schema.ts';
import type { FindingSink, Where } from '../../../errors.ts';
import { PageChecker } from '../../../format/bolt/check.ts';
import { BoltFile } from '../../../format/bolt/file.ts';
import { compactRevisionOf } from '../../../store/mvcc/marks.ts';
import { BUCKETS } from '../../../store/schema/buckets.ts';
import { readRows, type Row } from '../../../store/schema/rows.ts';
import type { SchemaState } from '../../../store/schema/state.ts';
import { LeafReader } from './leaf-reader.ts';

export interface StateTree {
  /** A lenient view of the file in which this tree is the live one. */
  source: Source;
  /** The readable rows of all buckets except `key`. */
  rows: ReadonlyMap<string, readonly Row[]>;
  /** Names of the buckets that are missing or damaged. The records of bucket `key` were not checked. */
  damaged: ReadonlySet<string>;
  schema: SchemaState;
  /** Index of the last applied entry. Undefined if bucket `meta` is damaged. */
  index: number | undefined;
  /** Revision of the last readable record, or of a later compaction. */
  revision: number;
  /** Whether the newest records are unreadable, so that `revision` is too low. */
  isOpenEnded: boolean;
  /** Whether bucket `key` leads to the pages of an older commit, so that its records are left to the page scan. */
  isStale?: boolean;
  /** A record that breaks the history of its key. Another leaf that holds this key below the compaction may be stale. */
  brokenHistory?: Where | undefined;
  /** Revisions of the last compaction that began and the last one that finished, or −1. */
  compactRevision: number;
  finishedRevision: number;
}

/** Reads the live tree without its records. Returns undefined if the root page holds no bucket of etcd. */
export async function readStateTree(source: Source, pacer: Pacer): Promise<StateTree | undefined> {
  const damaged = new Set<string>();
  const report: FindingSink = ({ severity, where: { bucket } }) => {
    if (severity !== 'note' && bucket !== undefined) damaged.add(bucket);
  };
  const bolt = new BoltFile(source, { report });
  const missing = BUCKETS.filter((name) => !bolt.bucket(name));
  if (missing.length === BUCKETS.length) return undefined;
  for (const name of missing) damaged.add(name);
  const sinks = { pages: report, history: report, schema: report };
  const walk = await walkDatabase(bolt, sinks, pacer, { skipsRecords: true });
  const schema = checkSchema(walk, report);
  const leases = readRows(new BoltFile(source, { report }), 'lease');

  const { revision, isOpenEnded } = readLastRecord(source);
  const marks = damaged.has('meta') ? { scheduled: undefined, finished: undefined } : walk.marks;
  const finishedRevision = marks.finished ?? -1;
  // No checksum covers the marks, and a compaction cannot be scheduled above the newest record.
  const isScheduled = isOpenEnded || compactRevisionOf(marks) <= revision;
  const compactRevision = isScheduled ? compactRevisionOf(marks) : finishedRevision;
  return {
    source,
    rows: new Map<string, readonly Row[]>([...walk.rows, ['lease', leases]]),
    damaged,
    schema,
    index: damaged.has('meta') ? undefined : (schema.consistentIndex ?? 0),
    revision: Math.max(revision, compactRevision, 1),
    isOpenEnded,
    compactRevision,
    finishedRevision,
  };
}

function readLastRecord(source: Source): { revision: number; isOpenEnded: boolean } {
  const bolt = new BoltFile(source, { report: () => {} });
  const bucket = bolt.bucket('key');
  if (!bucket) return { revision: 0, isOpenEnded: true };
  let isOpenEnded = false;
  const checker = new PageChecker({
    file: source.name,
    claims: bolt.claims,
    report: () => (isOpenEnded = true),
  });
  const leaves = bolt.leaves(bucket, { direction: 'backward', checker });
  const reader = new LeafReader({ path: source.name, by: 'tree' });
  for (let leaf = leaves.next(); leaf?.count; leaf = leaves.next()) {
    const { records, isIntact } = reader.read(leaf, leaf.count);
    isOpenEnded ||= !isIntact;
    if (records.length > 0) return { revision: records.at(-1)!.main, isOpenEnded };
  }
  return { revision: 0, isOpenEnded };
}

/**
 * Marks the live tree of a damaged file that may lead to the pages of an older commit. `lacksWrites` is set if the tree
 * is known to end too early. Its last leaf is then stale, or a page above it. `hasWrongKeys` is set if a compacted
 * tree is contradicted in some key, so that it may be only a part of an earlier tree.
 */
export function withStaleMark(
  live: StateTree,
  older: StateTree | undefined,
  { lacksWrites, hasWrongKeys }: { lacksWrites: boolean; hasWrongKeys: boolean },
): StateTree {
  if (live.isOpenEnded) return live;
  const isStale =
    (older?.revision ?? 0) > live.revision || ((lacksWrites || hasWrongKeys) && !hasOwnRoot(live));
  if (isStale) return { ...live, isStale, isOpenEnded: true, revision: Math.max(live.compactRevision, 1) };
  return lacksWrites ? { ...live, isOpenEnded: true } : live;
}

/** Returns whether bucket `key` looks like a whole tree: it is inline, or it has several leaves and reaches its compaction. */
function hasOwnRoot({ source, compactRevision }: StateTree): boolean {
  const bolt = new BoltFile(source, { report: () => {} });
  const bucket = bolt.bucket('key')!;
  if (bucket.inline) return true;
  const leaves = bolt.leaves(bucket, {});
  const hasLeaves = leaves.next() !== undefined && leaves.next() !== undefined;
  return hasLeaves && readLastRecord(source).revision >= compactRevision;
}

/** Orders trees from the newest. A tree whose end is lost may be newer than its last readable record shows. */
export function byRecency(a: StateTree, b: StateTree): number {
  const byIndex = (b.index ?? 0) - (a.index ?? 0);
  const hasIndexes = a.index !== undefined && b.index !== undefined;
  // A restore numbers the entries anew, so a higher index does not outweigh a revision that is known to be lower.
  const hidesRevisions = hasIndexes && (byIndex > 0 ? b : a).isOpenEnded;
  return (hidesRevisions && byIndex) || b.revision - a.revision || byIndex;
}
