/**
 * Chooses the base of a stopped member: the state that its WAL is applied to. The base is the first candidate that is
 * undamaged and agrees with the WAL. Nothing is written.
 */
import { join } from 'node:path';
import { closing } from '../base/closing.ts';
import { isThere, listNames } from '../base/fs/directory.ts';
import type { Source } from '../base/fs/source.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { assertAgreement, foreignWal, viewForComparison } from '../check/agreement.ts';
import { isForeignWal } from '../check/agreement/position.ts';
import { walkDatabase } from '../check/database.ts';
import type { HistoryCheck } from '../check/history.ts';
import { checkSchema } from '../check/schema.ts';
import {
  affectedBy,
  CorruptError,
  type FindingSink,
  RefusedError,
  ToolError,
  throwDamage,
} from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { isFreelistDamage } from '../format/bolt/freelist.ts';
import { withOlderMeta } from '../format/bolt/meta.ts';
import { parseSnapName, receivedName } from '../format/snap/file.ts';
import { detectDataVersion } from '../datadir/data-version.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { readMemberFingerprint } from '../datadir/fingerprint.ts';
import type { InputPaths } from '../datadir/paths.ts';
import { assertContinues } from '../datadir/replay.ts';
import { schemaOfBolt } from '../datadir/schema-reader.ts';
import { readUsableWal, type UsableWal } from '../datadir/wal-reading.ts';
import {
  assertUnchanged,
  changedWhileRead,
  type Database,
  databaseIn,
  openDatabase,
} from '../store/database.ts';
import { emptyDatabase } from '../store/empty-database.ts';
import { type SchemaState, schemaTraitsOf, schemaVersionOf } from '../store/schema/state.ts';

/** The candidates, in the order in which they are tried. A received database is a `.snap.db` file from the leader. */
export type BaseKind = 'database' | 'older meta page' | 'received database' | 'empty database';

export interface Base extends Disposable {
  kind: BaseKind;
  database: Database<Source>;
  schema: SchemaState;
  wal: EffectiveWal;
  /** Index of the last entry that is known to be committed, because the member has applied it. */
  commit: number;
  /** The reason why entries may be missing at the end of the WAL. */
  loss: string | undefined;
  /** The damage for which the current database was not used. */
  damage?: CorruptError | undefined;
  /** Messages for the operator about parts of the directory that were not used. */
  warnings: string[];
  /** Throws `backup.changing` if the files have changed since they were opened. */
  assertUnchanged(): void;
  close(): void;
}

export interface BaseOptions {
  /** Accepts a WAL even if it belongs to a different cluster than the database. */
  ignoreClusterId?: boolean | undefined;
  pacer: Pacer;
}

type Choice = Pick<Base, 'kind' | 'database' | 'schema' | 'warnings' | 'damage'>;

/**
 * Opens the base of a directory; the caller closes it. Throws `CorruptError` if no candidate qualifies, and
 * `RefusedError` if the WAL belongs to another cluster or begins too late.
 */
export async function openBase(input: InputPaths, options: BaseOptions): Promise<Base> {
  const fingerprint = readMemberFingerprint(input);
  const files: Database[] = [];
  const open = (path: string): Database => {
    files.push(openDatabase(path));
    return files.at(-1)!;
  };
  const handle = {
    assertUnchanged(): void {
      if (readMemberFingerprint(input) !== fingerprint)
        throw changedWhileRead({ source: { name: input.database } });
      for (const file of files) assertUnchanged(file);
    },
    close: (): void => files.forEach((file) => file.close()),
  };
  try {
    const usable = await readUsableWal(input.walDir!, options.pacer);
    const snapDir = join(input.memberDir!, 'snap');
    const choice = await choose({ ...options, ...usable, path: input.database, snapDir, open });
    const { wal, loss, olderDamage } = usable;
    if (olderDamage)
      choice.warnings.push(
        `the WAL before entry ${wal.firstIndex} is damaged, but not needed: ${olderDamage.message}`,
      );
    return closing({ ...choice, ...handle, wal, loss });
  } catch (error) {
    try {
      // If another process changed the files, report the change instead, since it may have caused the error.
      handle.assertUnchanged();
    } finally {
      handle.close();
    }
    throw error;
  }
}

interface Search extends BaseOptions, UsableWal {
  /** Path of `member/snap/db`, or of its copy. */
  path: string;
  snapDir: string;
  open: (path: string) => Database;
}

async function choose(search: Search): Promise<Choice & Pick<Base, 'commit'>> {
  const { path, open, wal } = search;
  let file: Database | undefined;
  let stored: SchemaState | undefined;
  const first = await attempt(() => {
    file = open(path);
    stored = schemaOfBolt(new BoltFile(file.source));
    return qualify('database', file, search);
  });
  const commit = stored?.consistentIndex ?? 0;
  if (!(first instanceof ToolError)) return { ...first, commit };

  if (
    stored &&
    schemaTraitsOf(stored).keepsBucketsCurrent &&
    !search.ignoreClusterId &&
    isForeignWal({ schema: stored, wal })
  )
    throw foreignWal({ file: path, wal });
  const isUnknownVersion = first.code === 'schema.unsupported' || (stored && !schemaVersionOf(stored));
  if (isUnknownVersion || !reachesEnd(search, commit)) throw first;
  for (const [kind, openCandidate] of fallbacks(search, isContradiction(first) ? undefined : file)) {
    const choice = await attempt(() => qualify(kind, openCandidate(), search));
    if (choice instanceof ToolError) continue;
    const warning = `the current database was not used: ${first.message}`;
    const damage = first instanceof CorruptError ? first : undefined;
    return { ...choice, commit, damage, warnings: [warning, ...choice.warnings] };
  }
  throw file || wal.whyIncomplete === undefined ? first : cannotRebuild(first.message, path, wal);
}

/**
 * Returns whether the WAL is complete up to the applied index and the newest raft snapshot. If it is not, applying the
 * WAL to an older base would lose writes.
 */
function reachesEnd({ snapDir, wal, loss }: Search, appliedIndex: number): boolean {
  const snapIndexes = listNames(snapDir).map((name) => parseSnapName(name)?.index ?? 0);
  return loss === undefined && [appliedIndex, ...snapIndexes].every((index) => index <= wal.lastIndex);
}

/**
 * Returns whether two records of a key contradict each other. The earlier one may be the damaged one, and the tree of
 * the older meta page then holds it without a sign of damage.
 */
export function isContradiction(damage: ToolError | undefined): boolean {
  return damage?.code === 'mvcc.history' || damage?.code === 'mvcc.tombstone';
}

function* fallbacks(
  { path, snapDir, open, wal }: Search,
  file: Database | undefined,
): Generator<[BaseKind, () => Database<Source>]> {
  const older = file && withOlderMeta(file.source, file.bolt.metas);
  if (older) yield ['older meta page', () => databaseIn(older, path, () => new BoltFile(older))];
  const received = join(snapDir, receivedName(wal.firstIndex - 1));
  if (isThere(received)) yield ['received database', () => open(received)];
  // An empty database is a candidate only if the WAL has a normal entry. A WAL without one could belong to a restored
  // member and be cut off before the record of the restore.
  if (wal.whyIncomplete === undefined && wal.hasNormalEntry)
    yield ['empty database', () => emptyDatabase(path, detectDataVersion(undefined, wal))];
}

/** Throws unless the candidate is undamaged and agrees with the WAL. */
async function qualify(kind: BaseKind, database: Database<Source>, search: Search): Promise<Choice> {
  const { wal, olderDamage, pacer } = search;
  const { schema } = await assertUndamaged(database.source, pacer);
  const { consistentIndex = 0 } = schema;
  if (olderDamage && consistentIndex + 1 < wal.firstIndex) throw olderDamage;
  assertContinues(wal, consistentIndex);
  if (consistentIndex === 0 && wal.whyIncomplete !== undefined)
    throw cannotRebuild(`${database.path} holds no data`, database.path, wal);
  const subject = { file: database.path, rows: viewForComparison(database.source), schema, wal, pacer };
  const warning = await assertAgreement(subject, search);
  return { kind, database, schema, warnings: warning === undefined ? [] : [warning] };
}

/** Checks every page and row of the live tree, and returns its schema. Throws `CorruptError`. */
export async function assertUndamaged(
  source: Source,
  pacer: Pacer,
): Promise<{ schema: SchemaState; history: HistoryCheck }> {
  const report: FindingSink = (finding) => {
    if (!isFreelistDamage(finding)) throwDamage(finding);
  };
  const sinks = { pages: report, history: report, schema: report };
  const walk = await walkDatabase(new BoltFile(source, { report }), sinks, pacer);
  return { schema: checkSchema(walk, report), history: walk.history! };
}

/** Returns the error for a database that is lost and cannot be rebuilt, because the WAL is incomplete. */
export function cannotRebuild(reason: string, file: string, wal: EffectiveWal): CorruptError {
  const message = `${reason}; the database cannot be rebuilt, because ${wal.whyIncomplete}`;
  return new CorruptError('log.database-behind', message, {
    where: { file },
    hint: 'use another member or a backup',
  });
}

/** Returns whether an error is caused by the data, as opposed to a failing disk, a permission or a signal. */
export function isDataError(error: unknown): error is ToolError {
  if (error instanceof CorruptError || error instanceof RefusedError) return true;
  return (
    error instanceof ToolError &&
    (error.code === 'io.not-found' || ['format', 'path'].includes(affectedBy(error)))
  );
}

/**
 * Tries one candidate. Returns it if it qualifies, or else the error that disqualifies it. Errors that would affect
 * every candidate are thrown.
 */
async function attempt(run: () => Promise<Choice>): Promise<Choice | ToolError> {
  try {
    return await run();
  } catch (error) {
    if (isDataError(error) && error.code !== 'agreement.cluster') return error;
    throw error;
  }
}

/** Returns undefined for an error that the data has caused, and rethrows other errors. */
export function ignoreDataError(error: unknown): undefined {
  if (!isDataError(error)) throw error;
}
