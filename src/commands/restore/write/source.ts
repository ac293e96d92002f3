/** The input of a restore: its SHA-256 and its small buckets. */
import { fstatSync, statSync } from 'node:fs';
import { FileSource, type Source } from '../../../base/fs/source.ts';
import { isWorthWorker } from '../../../base/work/worker-job.ts';
import { CorruptError, ToolError, UnsupportedError } from '../../../errors.ts';
import { type Backup, readBackup, TRAILER_SIZE } from '../../../format/backup/trailer.ts';
import { BoltFile } from '../../../format/bolt/file.ts';
import { readMetas } from '../../../format/bolt/meta.ts';
import { changedWhileRead, type Database } from '../../../store/database.ts';
import { DigestCheck } from '../../../store/digest-check.ts';
import { readFileParts } from '../../../store/file-parts.ts';
import { newestRevision } from '../../../store/mvcc/newest-revision.ts';
import { readSmallRows, type Row } from '../../../store/schema/rows.ts';
import { decodeSchema, schemaVersionOf, type SchemaState } from '../../../store/schema/state.ts';
import type { Version } from '../../../store/versions.ts';
import { step } from '../../../base/text/step.ts';
import { sh } from '../../../base/text/shell.ts';

/** Properties of a backup that are needed before it is copied. */
export interface SnapshotFacts {
  /** Rows of the small buckets, by bucket name. */
  rows: ReadonlyMap<string, Row[]>;
  state: SchemaState;
  /** Schema version. */
  version: Version;
  /** Revision that a server would continue from: that of the last record, or of a later compaction. */
  revision: number;
}

/** The check of the SHA-256 under the rules of a restore, which needs one. It hashes either the input or a copy of it. */
export class RequiredDigest {
  readonly #source: FileSource;
  readonly #backup: Backup;
  readonly #isChecked: boolean;
  readonly #signal: AbortSignal | undefined;
  #check: DigestCheck | undefined;
  #isProven = false;

  /**
   * Opens the file. Throws an `io.*` error if the file is unreadable, and `kind.empty` if it is
   * empty. Throws `backup.digest-missing` if it has no trailer, unless `skipHashCheck` is set.
   */
  constructor(path: string, options: { skipHashCheck: boolean; signal?: AbortSignal | undefined }) {
    this.#signal = options.signal;
    this.#source = new FileSource(path);
    try {
      assertNotEmpty(this.#source);
      this.#backup = readBackup(this.#source);
      assertNothingAppended(this.#source);
      if (!this.#backup.digest && !options.skipHashCheck) throw missingDigest(path);
      this.#isChecked = this.#backup.digest !== undefined && !options.skipHashCheck;
    } catch (error) {
      this.#source.close();
      throw error;
    }
  }

  get kind(): 'good' | 'skipped' | 'absent' {
    if (!this.#backup.digest) return 'absent';
    return this.#isChecked ? 'good' : 'skipped';
  }

  /** Starts hashing the input, unless that has begun or is not needed. */
  start(): void {
    if (this.#isChecked && !this.#isProven)
      this.#check ??= this.#startCheck(this.#source.name, { isGrowing: false });
  }

  /** Starts hashing a copy of the input that is still being written. Returns undefined if that saves no time. */
  followCopy(path: string): DigestCheck | undefined {
    if (this.#isChecked && isWorthWorker(this.#source.size))
      return this.#startCheck(path, { isGrowing: true });
    return undefined;
  }

  /** Returns whether a finished copy has the SHA-256 of the trailer. That proves both the copy and the input. */
  async isProvenBy(copy: DigestCheck | undefined): Promise<boolean> {
    try {
      await copy?.assertGood(this.#signal);
      this.#isProven = copy !== undefined;
    } catch (error) {
      if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    }
    return this.#isProven;
  }

  #startCheck(path: string, options: { isGrowing: boolean }): DigestCheck {
    const { databaseSize: contentSize, digest: trailer } = this.#backup;
    return new DigestCheck({ path, source: this.#source, contentSize, trailer }, options);
  }

  /** Waits for the hash. Throws `backup.digest` if it differs from the trailer, and `interrupted` on an abort. */
  async assertGood(): Promise<void> {
    this.start();
    await this.#check?.assertGood(this.#signal);
  }

  /** Throws `backup.changing` if the file was modified or replaced since it was opened. */
  assertUnchanged(): void {
    const { name, fd, modifiedNs, size } = this.#source;
    const now = statSync(name, { bigint: true, throwIfNoEntry: false });
    if (
      now &&
      now.mtimeNs === modifiedNs &&
      Number(now.size) === size &&
      now.ino === fstatSync(fd, { bigint: true }).ino
    )
      return;
    throw changedWhileRead(
      { source: { name } },
      step(
        'restore from a copy that is not being written; for a running member, use',
        sh`etcdkit ctl --host snapshot save FILE`,
      ),
    );
  }

  close(): void {
    this.#check?.[Symbol.dispose]();
    this.#source.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

function assertNotEmpty({ name, size }: Source): void {
  if (size >= TRAILER_SIZE) return;
  throw new ToolError('kind.empty', `${name} has ${size} bytes: it is not a snapshot`, {
    where: { file: name },
    hint: 'the backup was never written: look at the job that made it',
    upstream: `seek ${name}: invalid argument`,
  });
}

/** Throws if bytes follow the digest, so that the operator removes them instead of skipping the check. */
function assertNothingAppended(source: Source): void {
  let metas;
  try {
    metas = readMetas(source);
  } catch (error) {
    // Opening the database reports this.
    if (error instanceof ToolError) return;
    throw error;
  }
  const { digest, damage } = readFileParts(source, metas);
  if (digest && damage) throw new CorruptError(damage.code, damage.message, damage);
}

function missingDigest(path: string): ToolError {
  return new ToolError('backup.digest-missing', `${path} does not end with a SHA-256 digest`, {
    where: { file: path },
    upstream: 'snapshot missing hash but --skip-hash-check=false',
    hint: [
      'if it is a backup, it was cut off: fetch it again',
      'if it is a copy of member/snap/db, add --skip-hash-check',
    ],
  });
}

/**
 * Reads the small buckets, strictly unless `isQuick`. Throws `CorruptError`, or `UnsupportedError` for an unknown
 * schema.
 */
export function readFacts(database: Database, options: { isQuick: boolean }): SnapshotFacts {
  // Use a new BoltFile, because a BoltFile that reads a page for the second time reports a duplicate reference.
  const bolt = new BoltFile(database.source);
  for (const label of ['key', 'meta']) {
    if (bolt.bucket(label)) continue;
    throw new CorruptError(
      'schema.bucket',
      `bucket ${label} is missing: ${database.path} is not an etcd database`,
      {
        where: { file: database.path },
      },
    );
  }
  const rows = readSmallRows(bolt);
  const lenient = options.isQuick ? { report: () => {} } : {};
  const state = decodeSchema(rows, { file: database.path, ...lenient });
  return { rows, state, version: requireKnownVersion(state, database.path), revision: newestRevision(bolt) };
}

/** Returns the schema version. Throws `UnsupportedError` for an unknown one. */
export function requireKnownVersion(state: SchemaState, file: string): Version {
  const version = schemaVersionOf(state);
  if (version) return version;
  throw new UnsupportedError(
    'schema.version',
    `storage version ${state.storageVersion} is not one this build knows`,
    {
      where: { file },
    },
  );
}
