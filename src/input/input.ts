/**
 * Opens the input of a command once. An archive or a stream is unpacked, objects in S3 are downloaded, and a
 * LevelDB is copied to a bbolt file. All of these go into a temporary directory that the
 * returned `OpenedInput` owns. For a plain file, only the first bytes are read.
 *
 * Lower layers work with the real paths in the temporary directory. `context.names` has the path that the user gave for each,
 * for `render`. Each input is recorded in the context, and `check/input-error.ts` builds the error of a failed call from that record.
 */
import { existsSync } from 'node:fs';
import { isAbsolute, join, relative, sep } from 'node:path';
import { isDirectory, isFile, isThere } from '../base/fs/directory.ts';
import { isLockedByOther } from '../base/fs/lock.ts';
import { argument, sh } from '../base/text/shell.ts';
import { Pacer } from '../base/work/pacer.ts';
import { type Finding, ToolError, UsageError } from '../errors.ts';
import type { ArchiveLimits } from '../format/archive/archive.ts';
import { isInUse } from '../datadir/assert-stopped.ts';
import { readMemberFingerprint } from '../datadir/fingerprint.ts';
import { locateDatabase, findLevelDatabase, levelLockPath } from '../datadir/locate.ts';
import {
  findMemberDir,
  memberDatabasePath,
  type InputKind,
  type InputPaths,
  recognise,
  recogniseWal,
  type WalPaths,
} from '../datadir/paths.ts';
import { splitArchivePath, type PackedPath, findPackedPath } from './archive.ts';
import type { Context, InputRecord } from '../context.ts';
import { step } from '../base/text/step.ts';
import { assertSound } from './damage.ts';
import { childPath } from './folder-entry.ts';
import type { Folder } from './folder.ts';
import { assertNotDelta, assertNotGardenerFolder, describeLaterDeltas } from './gardener.ts';
import type { IncludedFiles } from './included-files.ts';
import type { LevelCheck } from './level.ts';
import { locate, type Location } from './location.ts';
import type { Manifest } from './manifest.ts';
import { isS3Url } from './s3/url.ts';
import type { Scratch, ScratchOrigin } from './scratch.ts';
import { findStreamSource } from './sources.ts';

export interface InputOptions {
  /** Whether the caller changes the input. A folder of backups is then not read as the backup in it. */
  isInPlace?: boolean;
  /** Whether a folder of backups stands for its newest backup. A notice names that backup. */
  takesNewest?: boolean;
  /** Limits on archives that replace the defaults. */
  limits?: Partial<ArchiveLimits> | undefined;
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  /** Whether the caller also uses `walDir` with a single file. Otherwise that combination is a usage error. */
  appliesWalToFile?: boolean;
  /**
   * Whether to skip copying a LevelDB to a bbolt file. Set it if the caller reads the LevelDB directly or does not read
   * it at all. The option is ignored for archives.
   */
  skipsLevelCopy?: boolean;
}

/** Stands for a stream in messages and in suggested commands, because a stream cannot be read again. */
const STREAM_NAME = 'FILE';

/**
 * Opens a file, archive, directory, stream or URL; the caller disposes of it. Throws if it cannot be unpacked or copied.
 * Parts of a bundle that do not match its manifest are listed in `damage`. The caller must report them, or call
 * `assertSound`.
 */
export async function openInput(
  operand: string,
  options: InputOptions,
  context: Context,
): Promise<OpenedInput> {
  const record = recordInput(operand, options, context);
  const input = await openOperand(operand, options, context);
  try {
    assertWalDirApplies(input, options);
    input.laterDeltas = await describeLaterDeltas(operand, context);
    if (input.isUnpacked && context.inputs) record.cause = await findUnpackedCause(input);
    return input;
  } catch (error) {
    input[Symbol.dispose]();
    throw error;
  }
}

/** Makes `operand` an input of the call. Only an operation that judges a path without opening it has to call this. */
export function recordInput(operand: string, { walDir }: InputOptions, { inputs }: Context): InputRecord {
  const record = inputs?.get(operand) ?? { path: operand, wasThere: existsSync(operand) };
  record.walDir ??= walDir;
  inputs?.set(operand, record);
  return record;
}

async function findUnpackedCause(input: OpenedInput): Promise<ToolError | undefined> {
  const path = input.isFile ? input.path : memberDatabasePath(findMemberDir(input.path) ?? input.path);
  const { findFileCause } = await import('./file-cause.ts');
  const pacer = new Pacer({ signal: input.context.signal });
  return await findFileCause({ path, isUnpacked: true, isOfMember: !input.isFile }, pacer);
}

async function openOperand(operand: string, options: InputOptions, context: Context): Promise<OpenedInput> {
  const shared = context.unpacked as Map<string, Promise<Scratch>> | undefined;
  const known = await shared?.get(operand);
  if (known) return borrowed(known, options);
  const { folder, object } = await locate(operand, context);
  const only = folder && !options.isInPlace ? findOnlyBackup(folder) : undefined;
  if (only !== undefined) {
    context.notice?.(`${operand}: reading ${only}, the backup of ${folder!.layout!.writer}`, 'routine');
    return await openOperand(only, options, context);
  }
  const newest = folder && options.takesNewest ? await takeNewest(operand, folder, context) : undefined;
  if (newest !== undefined) return await openNewest(newest, options, context);
  const origin = folder ? originOfFolder(folder) : originOfFile(operand, object, context);
  const walInner = walPathInArchive(options, origin?.archive);
  if (!origin && (options.skipsLevelCopy || findLevelDatabase(operand) === undefined))
    return new OpenedInput(operand, options, context);

  const prepare = async (): Promise<Scratch> => {
    const scratch = new (await import('./scratch.ts')).Scratch(inputDisplayName(operand), context);
    await scratch.prepare(
      { ...origin, archive: origin?.archive && { ...origin.archive, walInner } },
      options,
    );
    return scratch;
  };
  const preparing = prepare();
  if (shared && origin) shared.set(operand, preparing);
  const scratch = await preparing;
  return shared && origin
    ? borrowed(scratch, options)
    : new OpenedInput(scratch.name, options, scratch.context, scratch);
}

async function openNewest(path: string, options: InputOptions, context: Context): Promise<OpenedInput> {
  using stack = new DisposableStack();
  const input = stack.use(await openOperand(path, options, context));
  (await import('./parts.ts')).assertNotPart(input);
  stack.move();
  return input;
}

/** Returns the newest backup of a folder of backups, and names it in a notice. */
async function takeNewest(operand: string, folder: Folder, context: Context): Promise<string | undefined> {
  if (folder.isMember) return undefined;
  assertNotGardenerFolder(folder);
  const record = context.inputs?.get(operand);
  if (record && record.path !== operand) return record.path;
  const path = await (await import('./newest-backup.ts')).takeNewestBackup(operand, 'read', context);
  if (record && path !== undefined) record.path = path;
  return path;
}

/** Returns undefined for a plain local file. */
function originOfFile(
  operand: string,
  object: Location['object'],
  context: Context,
): ScratchOrigin | undefined {
  assertNotDelta(operand);
  const archive = findPackedPath(object?.url ?? operand, { sizeBytes: object?.sizeBytes }, context);
  return (
    archive && {
      archive: { ...archive, ...(object && { inner: object.inner, modifiedMs: object.modifiedMs }) },
    }
  );
}

/** Returns undefined for a local directory that is read as it is. */
function originOfFolder(folder: Folder): ScratchOrigin | undefined {
  assertNotGardenerFolder(folder);
  if (!isS3Url(folder.path)) return undefined;
  if (!folder.isMember) throw severalBackups(folder.path);
  return { folder };
}

/** Returns an input whose files belong to the context. */
function borrowed(scratch: Scratch, options: InputOptions): OpenedInput {
  const input = new OpenedInput(scratch.name, options, scratch.context, scratch);
  return Object.assign(input, { [Symbol.dispose]() {} });
}

/** Returns the backup in a folder that its layout makes for one backup. */
function findOnlyBackup({ path, layout, entries }: Folder): string | undefined {
  const entry = entries.find(({ name }) => name === layout?.folder?.backup);
  return entry && childPath(path, entry.name);
}

function severalBackups(url: string): ToolError {
  return new ToolError('kind.unknown', `${url} is a folder, but not a data directory`, {
    where: { file: url },
    hint: step('name one backup; to list them', sh`etcdkit verify ${argument(url)} --summary`),
    affects: 'path',
  });
}

/** Returns the path of the separate WAL directory, if it is in the archive of the database. */
function walPathInArchive({ walDir }: InputOptions, archive: PackedPath | undefined): string | undefined {
  const walArchive = walDir === undefined ? undefined : splitArchivePath(walDir);
  if (!walArchive || walArchive.path === archive?.path) return walArchive?.inner || undefined;
  throw new UsageError('usage.arguments', `${walDir} is in another archive than the database`, {
    hint: 'unpack that archive, and pass the WAL directory',
  });
}

function assertWalDirApplies(input: OpenedInput, { walDir, appliesWalToFile }: InputOptions): void {
  if (walDir === undefined) return;
  // A mistyped path is not a member that has lost its WAL.
  if (!isThere(input.walDir!))
    throw new ToolError('io.not-found', `there is no WAL at ${walDir}`, { where: { file: walDir } });
  const isDatabase = input.isFile || findLevelDatabase(input.path) === input.path;
  if (!isDatabase || appliesWalToFile) return;
  throw new UsageError(
    'usage.arguments',
    `--wal-dir needs a data directory, but ${input.name} is ${input.isFile ? 'a file' : 'a database'}`,
    {
      hint: 'to apply a WAL to a backup, use etcdkit recover',
    },
  );
}

/**
 * Returns a context in which `openInput` unpacks each operand once, and keeps the files until the context is disposed of.
 * An operation that opens an operand several times needs it, because a stream cannot be read again.
 */
export function sharingInputs(context: Context): Context & AsyncDisposable {
  if (context.unpacked) return { ...context, async [Symbol.asyncDispose]() {} };
  const unpacked = new Map<string, Promise<Disposable>>();
  return {
    ...context,
    unpacked,
    async [Symbol.asyncDispose]() {
      for (const result of await Promise.allSettled(unpacked.values()))
        if (result.status === 'fulfilled') result.value[Symbol.dispose]();
    },
  };
}

/** Returns the name by which a suggested command refers to the input. */
export function inputDisplayName(operand: string): string {
  return findStreamSource(operand)?.label ? STREAM_NAME : operand;
}

export class OpenedInput implements Disposable {
  /** The path that the user gave, or a placeholder for a stream. */
  readonly name: string;
  /** The file or directory to read. */
  readonly path: string;
  /** The context to use while reading. It replaces temporary paths in its output with the path that the user gave. */
  readonly context: Context;
  /** Whether the files came from an archive or a stream. */
  readonly isUnpacked: boolean;
  /** The local archive that the files came from. */
  readonly archivePath: string | undefined;
  /** The manifest, if the input is a bundle. */
  readonly manifest: Manifest | undefined;
  /** The intact files that `backup --include` has stored in it. */
  readonly includedFiles: IncludedFiles;
  /** A sentence on the deltas of gardener that continue this backup. */
  laterDeltas: string | undefined;
  /** Whether it is a directory of WAL segments that were stored by `backup --follow`. */
  isOfPieces = false;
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
    this.archivePath = scratch?.archivePath;
    this.manifest = scratch?.bundle?.manifest;
    this.includedFiles = scratch?.bundle?.included ?? new Map();
    this.walDir = walDir !== undefined && this.isUnpacked ? this.#unpacked(walDir) : walDir;
    this.databaseCopy = copy?.file;
    this.level = copy?.check;
    this.ownDamage = [...damage, ...(copy?.rowDamage ?? [])];
    this.damage = [...this.ownDamage, ...(copy?.damage ?? [])];
  }

  /** Paths of the database and the member's directories. Throws `io.` errors and `kind.unknown`. */
  get files(): InputPaths {
    return (this.#files ??= recognise(this.path, this));
  }

  /** Like {@link files}, but also accepts a directory of WAL segments. */
  get walFiles(): WalPaths {
    return recogniseWal(this.path, this);
  }

  /** Whether the input is a directory. False if it is missing or unreadable. */
  get isDirectory(): boolean {
    return isDirectory(this.path);
  }

  /** Whether the input is a single file. False if it is missing or unreadable. */
  get isFile(): boolean {
    return isFile(this.path);
  }

  get kind(): InputKind {
    return this.files.kind;
  }

  /** Path of the database, for commands that read nothing else. Throws if a directory has none. */
  get database(): string {
    return this.databaseCopy ?? locateDatabase(this.path);
  }

  /** Returns whether a server runs on the database. */
  isLocked(): boolean {
    const level = this.#scratch?.copy?.directory;
    return level === undefined ? isInUse(this.files.database) : isLockedByOther(levelLockPath(level));
  }

  /** Returns a string that changes with every write to the WAL or the raft snapshots. */
  fingerprint(): string {
    return readMemberFingerprint(this.files);
  }

  /** Notifies the operator if the input is a directory, of which the command reads only the database. */
  noteWalIgnored(): void {
    if (!this.isDirectory || this.database === this.path) return;
    this.context.notice?.(
      `${this.name}: the WAL is neither compared with the database nor applied to it; save --data-dir does both`,
    );
  }

  /** Throws `CorruptError` if the archive or the LevelDB is damaged. */
  assertSound(): void {
    assertSound(this.damage, this.name);
  }

  [Symbol.dispose](): void {
    this.#scratch?.[Symbol.dispose]();
  }

  /** Returns the unpacked location of a path within the archive. Other paths are returned unchanged. */
  #unpacked(path: string): string {
    const fromRoot = this.archivePath === undefined ? undefined : pathBelow(this.archivePath, path);
    const exact = fromRoot === undefined ? undefined : join(this.#scratch!.root, fromRoot);
    if (exact !== undefined && isThere(exact)) return exact;
    // The name of the input also stands for the member that was found below it.
    const inner = pathBelow(this.name, path);
    return inner === undefined ? path : join(this.path, inner);
  }
}

/** Returns `path` relative to `directory`, or undefined if it lies outside of it. */
function pathBelow(directory: string, path: string): string | undefined {
  const inner = relative(directory, path);
  return inner.split(sep)[0] === '..' || isAbsolute(inner) ? undefined : inner;
}
