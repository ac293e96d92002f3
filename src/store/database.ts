/** Opens a database or a backup for reading. The file is never written or locked. */
import { isDeepStrictEqual } from 'node:util';
import { fstatSync } from 'node:fs';
import { closing } from '../base/closing.ts';
import { FileSource, type Source } from '../base/fs/source.ts';
import { CorruptError, type Finding, type FindingSink, ToolError } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { readMetas } from '../format/bolt/meta.ts';
import { type Hint, step } from '../base/text/step.ts';
import { sh } from '../base/text/shell.ts';
import { readFileParts } from './file-parts.ts';
import { BUCKETS } from './schema/buckets.ts';

export interface Database<S extends Source = FileSource> extends Disposable {
  path: string;
  source: S;
  bolt: BoltFile;
  /** Size without the trailer, in bytes. */
  contentSize: number;
  /** The SHA-256 stored in the trailer. */
  trailer: Uint8Array | undefined;
  /** Set if the file ends with neither a whole page nor its trailer. */
  endDamage: Finding | undefined;
  close(): void;
}

/**
 * Opens the database at `path`. Throws `ToolError` if the file is unreadable or is not a bbolt database. Messages refer
 * to the file as `name`.
 */
export function openDatabase(path: string, report?: FindingSink, name = path): Database {
  const source = new FileSource(path, name);
  return databaseIn(source, path, () => new BoltFile(source, { report }));
}

export function emptyFile(path: string): ToolError {
  const isOfMember = /(?:^|\/)snap\/db$/.test(path);
  return new ToolError('kind.empty', `${path} is empty`, {
    where: { file: path },
    ...(!isOfMember && { hint: 'the backup was never written: check the job that creates it' }),
  });
}

/** Opens a database in any source, and takes ownership of the source. Rethrows the errors of `open`. */
export function databaseIn<S extends Source>(source: S, path: string, open: () => BoltFile): Database<S> {
  try {
    if (source.size === 0) {
      throw emptyFile(path);
    }
    const bolt = open();
    const { databaseSize, digest, damage } = readFileParts(source, bolt.metas);
    return closing({
      path,
      source,
      bolt,
      contentSize: databaseSize,
      trailer: digest,
      endDamage: damage,
      close: () => source.close(),
    });
  } catch (error) {
    source.close();
    throw error;
  }
}

/**
 * Returns whether a writer has committed to the file since it was opened. If so, the data read so far is unreliable.
 */
export function hasChanged(database: Database): boolean {
  const { live } = database.bolt;
  // A new size counts as a change. A writer grows the file before it commits, so the meta pages that were read may
  // already refer to pages beyond the cached size.
  if (fstatSync(database.source.fd).size !== database.source.size) return true;
  try {
    const now = readMetas(database.source).live;
    return now.txid !== live.txid || now.root !== live.root;
  } catch (error) {
    // An I/O error does not mean that the file was modified.
    if (error instanceof CorruptError) return true;
    throw error;
  }
}

/** Throws `backup.changing` when a writer committed to the file since it was opened. */
export function assertUnchanged(database: Database): void {
  if (hasChanged(database)) throw changedWhileRead(database);
}

/** Returns the error for a file that was modified while it was read. */
export function changedWhileRead(
  { source, tries }: { source: Pick<Source, 'name'>; tries?: number },
  hint: Hint = step('take a backup from the running member', sh`etcdkit ctl --host snapshot save FILE`),
): ToolError {
  const repeated = tries === undefined ? '' : `, ${tries} times in a row`;
  const message = `CHANGED WHILE READ: another process wrote to ${source.name}${repeated}`;
  return new ToolError('backup.changing', message, { where: { file: source.name }, hint });
}

/** Throws `CorruptError` if the root page is lost. Nothing is known then, and every count would read as 0. */
export function assertHasRoot(source: Source, report: FindingSink): void {
  const bolt = new BoltFile(source, { report });
  if (bolt.buckets().length > 0 || !bolt.isRootLost) return;
  throw new CorruptError('bolt.bucket', `cannot read ${source.name}: its root page is damaged`, {
    where: { file: source.name },
  });
}

/** The buckets that `etcdctl backup --with-v3` of etcd 3.4 deletes. Damage does not remove exactly these. */
const MEMBERSHIP_BUCKETS = new Set(['cluster', 'members', 'members_removed']);

/** Reports the missing buckets. A server would create them again, and serve without their content. */
export function checkBucketsExist(bolt: BoltFile, report: FindingSink): void {
  const missing = BUCKETS.filter((name) => !bolt.bucket(name));
  if (isDeepStrictEqual(new Set(missing), MEMBERSHIP_BUCKETS)) return;
  for (const bucket of missing) {
    report({
      code: 'schema.bucket',
      severity: bucket === 'key' || bucket === 'meta' ? 'fatal' : 'lossy',
      where: { file: bolt.source.name, page: bolt.live.root, bucket },
      message: `bucket ${bucket} is missing, which every server creates when it starts`,
    });
  }
}

/** Like {@link checkBucketsExist}, but accepts the bbolt file of another program, which lacks most of the buckets. */
export function checkLostBuckets(bolt: BoltFile, report: FindingSink): void {
  if (BUCKETS.filter((name) => bolt.bucket(name)).length > BUCKETS.length / 2)
    checkBucketsExist(bolt, report);
}
