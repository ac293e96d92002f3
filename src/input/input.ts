/**
 * Opens the input of a command once. An archive is unpacked, and a LevelDB is copied to a bbolt file. Both go into a
 * temporary directory that the returned `OpenedInput` owns. For a plain file, only the first bytes are read.
 *
 * Lower layers work with the real paths in the temporary directory. Their results, errors, findings and log lines pass
 * through `finish`, `shown`, `withDisplayPathsFor` or `context`, which replace those paths with the path that the user
 * gave.
 */
import { isAbsolute, join, relative, sep } from 'node:path';
import { isLockedByOther } from '../bytes/disk/lock.ts';
import { type Finding, RefusedError } from '../errors.ts';
import { fingerprintOf } from '../member/fingerprint.ts';
import { databaseOf, levelDatabaseOf, levelLockOf } from '../member/locate.ts';
import { type InputKind, type InputPaths, recognise, recogniseWal, type WalPaths } from '../member/paths.ts';
import { archiveOf } from './archive.ts';
import type { Context } from './context.ts';
import { assertSound } from './damage.ts';
import type { LevelCheck } from './level.ts';
import type { Scratch } from './scratch.ts';

export interface InputOptions {
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  /**
   * Whether to skip copying a LevelDB to a bbolt file. Set it if the caller reads the LevelDB directly or does not read
   * it at all. The option is ignored for archives.
   */
  skipsLevelCopy?: boolean;
}

/** Opens a file, archive or directory; the caller disposes of it. Throws if it cannot be unpacked or copied. */
export async function openInput(path: string, options: InputOptions, context: Context): Promise<OpenedInput> {
  const archive = archiveOf(path);
  if (!archive && (options.skipsLevelCopy || levelDatabaseOf(path) === undefined))
    return new OpenedInput(path, options, context);
  const { Scratch } = await import('./scratch.ts');
  const scratch = new Scratch(path, context);
  await scratch.fill(archive);
  return new OpenedInput(path, options, scratch.context, scratch);
}

export class OpenedInput implements Disposable {
  /** The path that the user gave. */
  readonly name: string;
  /** The file or directory to read. */
  readonly path: string;
  /** The context to use while reading. It replaces temporary paths in its output with the path that the user gave. */
  readonly context: Context;
  /** Whether the files came from an archive. */
  readonly isUnpacked: boolean;
  /** The WAL directory from the options, resolved within the archive if it lies there. */
  readonly walDir: string | undefined;
  /** The bbolt file that is read instead of a LevelDB. */
  readonly databaseCopy: string | undefined;
  /** Checks the original LevelDB files instead of their bbolt copy. Undefined if the database is not a LevelDB. */
  readonly level: LevelCheck | undefined;
  /** All findings from unpacking and copying. */
  readonly damage: readonly Finding[];
  /** The findings in `damage` that a check with {@link level} would not report again. */
  readonly ownDamage: readonly Finding[];
  readonly #scratch: Scratch | undefined;
  #files: InputPaths | undefined;

  constructor(name: string, { walDir }: InputOptions, context: Context, scratch?: Scratch) {
    const { path = name, damage = [], copy } = scratch ?? {};
    this.#scratch = scratch;
    this.name = name;
    this.path = copy?.directory === path ? copy.file : path;
    this.context = context;
    this.isUnpacked = path !== name;
    this.walDir = walDir !== undefined && this.isUnpacked ? this.#unpacked(walDir) : walDir;
    this.databaseCopy = copy?.file;
    this.level = copy?.check;
    this.ownDamage = this.shown([...damage, ...(copy?.rowDamage ?? [])]);
    this.damage = [...this.ownDamage, ...this.shown(copy?.damage ?? [])];
  }

  /** Paths of the database and the member's directories. Throws `io.` errors and `kind.unknown`. */
  get files(): InputPaths {
    return (this.#files ??= recognise(this.path, this));
  }

  /** Like {@link files}, but also accepts a directory of WAL segments. */
  get walFiles(): WalPaths {
    return recogniseWal(this.path, this);
  }

  get kind(): InputKind {
    return this.files.kind;
  }

  /** Path of the database, for commands that read nothing else. Throws if a directory has none. */
  get database(): string {
    return this.databaseCopy ?? databaseOf(this.path);
  }

  /** Returns whether a process holds the lock of the database. */
  isLocked(): boolean {
    const level = this.#scratch?.copy?.directory;
    return isLockedByOther(level === undefined ? this.files.database : levelLockOf(level));
  }

  /** Returns a string that changes with every write to the WAL or the raft snapshots. */
  fingerprint(): string {
    return fingerprintOf(this.files);
  }

  /** Throws `CorruptError` if the archive or the LevelDB is damaged. */
  assertSound(): void {
    assertSound(this.damage, this.name);
  }

  /** Returns a report, finding, message or error with temporary paths replaced by the path that the user gave. */
  shown<T>(value: T): T {
    return this.#scratch ? this.#scratch.names.shown(value) : value;
  }

  /** Wraps the callback `take` so that its argument first passes through {@link shown}. */
  withDisplayPathsFor<T>(take: (value: T) => void): (value: T) => void {
    return this.#scratch ? (value) => take(this.shown(value)) : take;
  }

  /** Awaits `work` and passes its result or its error through {@link shown}. */
  finish<T>(work: Promise<T>): Promise<T> {
    if (!this.#scratch) return work;
    return work.then(
      (result) => this.shown(result),
      (error: unknown) => Promise.reject(this.shown(error)),
    );
  }

  /** Like {@link finish}, for synchronous work. */
  finishSync<T>(work: () => T): T {
    try {
      return this.shown(work());
    } catch (error) {
      throw this.shown(error);
    }
  }

  [Symbol.dispose](): void {
    this.#scratch?.remove();
  }

  /** Returns the unpacked location of a path within the archive. Other paths are returned unchanged. */
  #unpacked(path: string): string {
    const inner = relative(this.name, path);
    return inner.split(sep)[0] === '..' || isAbsolute(inner) ? path : join(this.path, inner);
  }
}

/**
 * Throws `RefusedError` if `path` is an archive. Operations that modify their input call this function and pass their
 * name in `doing`.
 */
export function assertPlain(path: string, doing: string): void {
  if (!archiveOf(path)) return;
  throw new RefusedError('kind.packed', `${path} is an archive, and ${doing} changes files in place`, {
    where: { file: path },
    hint: 'unpack it first',
  });
}
