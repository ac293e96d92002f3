/**
 * Unpacks the requested part of an archive into a directory that the caller owns. Damage is reported, and the readable
 * bytes are kept. If the archive has several databases, unpacking stops and the error lists them.
 */
import { mkdirSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path/posix';
import { listNames } from '../base/fs/directory.ts';
import { ioError } from '../base/fs/io-error.ts';
import { argument } from '../base/text/shell.ts';
import {
  CorruptError,
  type Finding,
  findingOf,
  type FindingSink,
  ToolError,
  UnsupportedError,
  UsageError,
} from '../errors.ts';
import type { ArchiveUsage } from '../format/archive/archive.ts';
import { ChunkReader } from '../format/archive/chunk-reader.ts';
import { type ArchiveLimits, readParts, type ReadPartsOptions } from '../format/archive/reader.ts';
import { kindOfPath, MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../format/datadir.ts';
import { emptyFile } from '../store/database.ts';
import { splitArchivePath, type PackedPath } from './archive.ts';
import { Contents } from './contents.ts';
import type { Context } from '../context.ts';
import { assertSound } from './damage.ts';
import { HEAD_SIZE } from './file-type.ts';
import { childPath } from './folder-entry.ts';
import { readFolder } from './folder.ts';
import { assertFreeSpace, sizeAtLeast } from './free-space.ts';
import { isNamedAsBackup, mayBeKubespray, parseGardenerName } from '../backups/layouts.ts';
import { type Bundle, checkBundle } from './manifest-check.ts';
import { MANIFEST_NAME } from './manifest.ts';
import { PartWriter } from './part-writer.ts';

/** Maximum number of databases listed in an error. */
const SHOWN_CHOICES = 20;
const UNPACK_HINT = 'unpack the archive with another tool and verify the directory';

interface PackedFile extends PackedPath {
  /** Empty target directory below the temporary directory. */
  directory: string;
  /** The path by which the user can name this archive. It differs from `path` for a nested archive. */
  address: string;
  /** The name of a nested archive in the one around it. */
  entryName: string | undefined;
  limits: Partial<ArchiveLimits> | undefined;
  usage: ArchiveUsage;
}

interface UnpackedFiles {
  /** Path of the selected file or directory. */
  place: string;
  /** The path by which the user can name `place`. */
  address: string;
  /** The rest of the requested path, if it continues inside `place`. */
  rest: string;
  sizeBytes: number;
  damage: Finding[];
  bundle: Bundle | undefined;
}

/**
 * Unpacks the requested files of an archive. Throws `CorruptError` if nothing is readable, and `UsageError` if the
 * archive has several matching databases.
 */
export async function unpack(packed: PackedFile, context: Context): Promise<UnpackedFiles> {
  const contents = new Contents(packed);
  const usageBefore = { ...packed.usage };
  try {
    return await unpackSelection(packed, contents, context);
  } catch (error) {
    if (!(error instanceof ToolError) || !contents.isEmpty || !isPathOfMember(packed.inner)) throw error;
    for (const name of listNames(packed.directory)) rmSync(join(packed.directory, name), { recursive: true });
    Object.assign(packed.usage, usageBefore);
    // Reports name the files of the member in an archive as `ARCHIVE/member/…`, wherever that member lies.
    return await unpackSelection(packed, new Contents({ ...packed, isWithinMember: true }), context);
  }
}

function isPathOfMember(inner: string): boolean {
  const [first = ''] = inner.split('/');
  return [MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY].includes(first) || kindOfPath(first) === 'segment';
}

async function unpackSelection(
  packed: PackedFile,
  contents: Contents,
  context: Context,
): Promise<UnpackedFiles> {
  const { path, inner, directory, limits, usage, openStream } = packed;
  const writtenAt = openStream ? new Date(packed.modifiedMs ?? Date.now()) : statSync(path).mtime;
  const writer = new PartWriter(directory, { contents, writtenAt }, context);
  const damage: Finding[] = [];
  const directories = new Set<string>();
  const failures = new Set<CorruptError>();
  const keep = (error: unknown): void => {
    if (!(error instanceof CorruptError) || writer.count === 0) throw error;
    // The reader throws the error of a part again if the rest of the archive is unreadable.
    if (!failures.has(error)) damage.push(findingOf(error));
    failures.add(error);
  };
  const { disk, signal, progress, identities } = context;
  const parts = readParts(path, {
    report: (finding) => damage.push(finding),
    isWanted: (name) => contents.isWanted(name),
    isData: (name) => parseGardenerName(basename(name)) !== undefined,
    onDirectory: (name) => void directories.add(name),
    input: await openStream?.(),
    hasName: packed.isRemote,
    entryName: packed.entryName,
    identities,
    limits,
    usage,
    disk,
    signal,
    progress: openStream ? undefined : progress?.(`unpacking ${path}`, { isPreparation: true }),
  });
  try {
    for await (const part of parts) {
      if (kindOfPath(part.name) === 'segment') directories.add(dirname(part.name));
      try {
        // The free space check skips WAL segments, because a new segment is mostly zeros, which take no disk space.
        const isChecked = writer.isWanted(part) && kindOfPath(part.name) !== 'segment';
        if (isChecked) assertFreeSpace(path, part.sizeBytes ?? (openStream ? 0 : sizeAtLeast(path)));
        await writer.add(part);
      } catch (error) {
        keep(error);
      }
    }
  } catch (error) {
    keep(error);
  }
  if (contents.openFolder !== undefined)
    contents.closeFolder(await readFolder(join(directory, contents.openFolder), context));
  for (const name of contents.otherArchives)
    if (await mayHoldDatabase(join(directory, name), { limits, usage, disk, signal, identities }))
      contents.addDatabase(name);
  const unpacked = { packed, contents, writer, isWhole: failures.size === 0 };
  const bundle = await checkSelection(unpacked, (finding) => damage.push(finding), signal);
  const isOnlyChoice = writer.count === 0 && inner !== '';
  const unsupported = damage.find(
    ({ code, affects }) => code === 'bundle.entry' && (affects === 'format' || isOnlyChoice),
  );
  // Damage can hide the database, or make another file look like one.
  const isUndecided = contents.choices.length !== 1 && inner === '';
  if (writer.count === 0 || (isUndecided && isNamedAsBackup(path))) {
    const relevant = damage.filter(({ code }) => code !== 'bundle.entry');
    assertSound(
      relevant.map((finding) => ({ hint: UNPACK_HINT, ...finding })),
      path,
    );
  }
  if (unsupported) throw unsupportedEntry(unsupported);
  const name = chosen(contents, packed, writer.count);
  if (openStream && writer.sizeBytes === 0 && damage.length === 0) throw emptyFile(path);
  for (const lost of contents.lostBackups(directories)) {
    const message = `${path} lacks ${lost}, so ${name} may not be the newest backup`;
    const hint = `to use that one, pass ${argument(childPath(packed.address, name))}`;
    damage.push({ code: 'bundle.part', severity: 'lossy', message, where: { file: path }, hint });
  }
  const place = join(directory, name);
  // The layout matters too: etcd exits at an empty `proxy`, and commands warn about the WAL beside a database.
  for (const subdirectory of directories) makeUnlessTaken(join(directory, subdirectory));
  const rest = contents.pathWithin(name);
  if (rest !== '' && !splitArchivePath(place)) throw nothingAt(packed);
  return {
    place,
    address: childPath(packed.address, name),
    rest,
    sizeBytes: writer.sizeBytes,
    damage,
    bundle,
  };
}

/** Returns whether an archive has data of etcd or a further archive, or is too damaged to show that it has none. */
async function mayHoldDatabase(path: string, options: Omit<ReadPartsOptions, 'report'>): Promise<boolean> {
  try {
    for await (const { name, chunks } of readParts(path, { ...options, report() {} })) {
      const head = await new ChunkReader(chunks).peek(HEAD_SIZE);
      const inner = new Contents({ inner: '' });
      inner.add(name, head);
      if (inner.hasData) return true;
    }
    return false;
  } catch (error) {
    if (error instanceof UnsupportedError)
      return error.code === 'bundle.identity' || basename(path).includes('.db.') || isNamedAsBackup(path);
    if (error instanceof CorruptError) return true;
    throw error;
  }
}

/** An archive can hold a file and a directory of one name. The file is kept. */
function makeUnlessTaken(path: string): void {
  try {
    mkdirSync(path, { recursive: true });
  } catch (error) {
    if (!['EEXIST', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code!))
      throw ioError(error, { operation: 'mkdir', path });
  }
}

function unsupportedEntry({ message, where }: Finding): UnsupportedError {
  return new UnsupportedError('bundle.entry', message, { where, hint: UNPACK_HINT });
}

interface Selection {
  packed: PackedFile;
  contents: Contents;
  writer: PartWriter;
  /** Whether the archive was read without an error. */
  isWhole: boolean;
}

/** Checks the selected files against the manifests above them, up to the nearest valid one, and returns that one. */
async function checkSelection(
  { packed, contents, writer, isWhole }: Selection,
  sink: FindingSink,
  signal: AbortSignal | undefined,
): Promise<Bundle | undefined> {
  // Unpacking stops at a second database, so the parts are incomplete.
  if (contents.isAmbiguous) return undefined;
  const [selected] = contents.choices;
  const prefixes = writer.manifests.map((name) => name.slice(0, -MANIFEST_NAME.length));
  const isAround = (prefix: string): boolean => selected === undefined || `${selected}/`.startsWith(prefix);
  const around = prefixes.filter(isAround).sort((a, b) => b.length - a.length);
  const check = (prefix: string): Promise<Bundle | undefined> => {
    const below = <T>(all: ReadonlyMap<string, T>): Map<string, T> =>
      new Map(
        [...all]
          .filter(([name]) => name.startsWith(prefix) && !writer.manifests.includes(name))
          .map(([name, value]) => [name.slice(prefix.length), value]),
      );
    const parts = {
      origin: packed.path,
      directory: join(packed.directory, prefix),
      isWanted: (name: string) => contents.isWanted(prefix + name),
      sizes: below(writer.sizes),
      included: below(writer.included.files),
      isWhole,
      isAroundInput: isAround(prefix),
    };
    return checkBundle(parts, sink, signal);
  };
  // A bundle that has lost its database is not among the choices.
  for (const prefix of prefixes)
    if (!isAround(prefix) && contents.isWanted(prefix + MANIFEST_NAME)) await check(prefix);
  let bundle: Bundle | undefined;
  for (const prefix of around) bundle ??= await check(prefix);
  contents.isBareDatabase = bundle?.manifest.kind === 'database';
  return bundle;
}

/** Returns the only candidate. Throws if there are none or several. */
function chosen(contents: Contents, packed: PackedFile, count: number): string {
  const { choices, hasCertificates } = contents;
  const { path, inner, address } = packed;
  const [only] = choices;
  if (only !== undefined && choices.length === 1) return only;
  const where = { file: path };
  if (choices.length > 1) {
    const backupFolders = new Set(
      choices
        .filter((choice) => mayBeKubespray([MEMBER_DIRECTORY, basename(choice)]))
        .map((choice) => dirname(choice)),
    );
    const rank = (name: string): number =>
      Number(basename(name) === MEMBER_DIRECTORY && backupFolders.has(dirname(name)));
    // The member beside a backup of Kubespray has no keys, so it must not be the first suggestion.
    const selectors = choices
      .flatMap((choice) => contents.selectingPath(choice) ?? [])
      .sort((a, b) => rank(a) - rank(b));
    const names = selectors.slice(0, SHOWN_CHOICES).map((name) => argument(childPath(address, name)));
    const rest = selectors.length - names.length;
    const other = selectors.length < choices.length ? '; for the files around them, unpack the archive' : '';
    throw new UsageError(
      'kind.several',
      `${path} holds ${choices.length} databases: say which one is meant`,
      {
        where,
        hint: `pass one of them: ${names.join(', ')}${rest > 0 ? ` and ${rest} more` : ''}${other}`,
      },
    );
  }
  const what = inner === '' ? path : `${path}/${inner}`;
  if (contents.isEmpty && inner !== '') throw nothingAt(packed);
  if (count === 0) throw new ToolError('kind.unknown', `${path} holds no file`, { where });
  if (hasCertificates) {
    throw new ToolError('kind.unknown', `${what} holds certificates or keys, but no etcd database`, {
      where,
      hint: 'use the backup that was saved with this archive, usually snapshot_*.db',
    });
  }
  throw new ToolError('kind.unknown', `none of the ${count} files in ${what} is a database of etcd`, {
    where,
  });
}

function nothingAt({ path, inner, address }: PackedFile): ToolError {
  const what = inner === '' ? address : `${address}/${inner}`;
  const hint = 'give the whole path within the archive';
  return new ToolError('io.not-found', `there is nothing at ${what}`, { where: { file: path }, hint });
}
