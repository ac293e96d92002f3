/** Turns one input into plain local files, in a temporary directory that belongs to it. */
import { basename, join } from 'node:path';
import { disposableList } from '../bytes/closing.ts';
import { isDirectory } from '../bytes/disk/directory.ts';
import { humanizeBytes } from '../bytes/text/humanize.ts';
import { type Finding, ToolError } from '../errors.ts';
import type { ArchiveLimits } from '../format/archive/archive.ts';
import { levelDatabaseOf } from '../member/locate.ts';
import { archiveOf, type PackedPath, packedPathOf } from './archive.ts';
import type { Context } from './context.ts';
import { type Folder, readFolder } from './folder.ts';
import { gardenerPartsOf } from './gardener/files.ts';
import type { MergeJob, MergeOptions, PlainFile } from './gardener/merge.ts';
import { parseGardenerName } from './layouts.ts';
import type { LevelCopy } from './level.ts';
import type { Manifest } from './manifest.ts';
import { DisplayNames } from './names.ts';
import { isS3Url } from './s3/url.ts';
import { ScratchDirectory } from './scratch-directory.ts';

const DIRECTORY_MODE = 0o700;

/** The files to turn into local ones. If it is empty, only a LevelDB is copied. */
export interface ScratchOrigin {
  archive?: PackedPath | undefined;
  /** A folder of gardener, or a data directory in S3. */
  folder?: Folder;
  parts?: MergeOptions['parts'];
}

type PrepareOptions = MergeOptions & { limits?: Partial<ArchiveLimits> | undefined };

export class Scratch implements Disposable {
  /** The name of the input in messages. */
  readonly name: string;
  readonly names = new DisplayNames();
  readonly context: Context;
  /** Findings from unpacking archives. */
  readonly damage: Finding[] = [];
  /** The unpacked file or directory, or the input's own path if it is not an archive. */
  path: string;
  /** The bbolt copy of the database. Undefined unless the database is a LevelDB. */
  copy: (LevelCopy & { directory: string; file: string }) | undefined;
  /** The outermost archive, unless the input is a stream. */
  archivePath: string | undefined;
  /** The manifest of the innermost archive. */
  manifest: Manifest | undefined;
  /** Whether the deltas of gardener were applied only up to the time in `until`. */
  isAtTime = false;
  /** The highest revision in the names of gardener's files. */
  highestRevision = 0;
  /** The full backups of gardener that were unpacked. */
  readonly #parts = disposableList<Scratch>();
  readonly #directory: ScratchDirectory;

  /** Throws `io.` errors. */
  constructor(name: string, context: Context) {
    this.name = name;
    this.path = name;
    this.context = this.names.contextFor(context);
    this.#directory = new ScratchDirectory(name);
  }

  /** The directory to which the outermost archive is unpacked. */
  get root(): string {
    return this.#directoryAt(0);
  }

  [Symbol.dispose](): void {
    this.copy?.close();
    this.#parts[Symbol.dispose]();
    this.#directory.remove();
  }

  /** Unpacks or downloads the input, applies deltas, and copies a LevelDB. Cleans up on failure. */
  async prepare({ archive, ...origin }: ScratchOrigin, options: PrepareOptions): Promise<void> {
    try {
      if (archive) await this.#unpackAll(archive, options.limits);
      const folder =
        archive && isDirectory(this.path) ? await readFolder(this.path, this.context) : origin.folder;
      const parts = folder && (origin.parts ?? gardenerPartsOf(folder));
      if (parts)
        await this.#merge({
          ...options,
          folder: folder.path,
          parts,
          checksOlderFiles: archive && options.checksAllDeltas,
        });
      else if (folder && isS3Url(folder.path)) await this.#download(folder);
      await this.#copyLevel();
    } catch (error) {
      this[Symbol.dispose]();
      const shown = this.names.withDisplayPaths(error);
      throw this.#directory.isCauseOf(shown) ? this.#directory.explain(shown) : shown;
    }
  }

  async #unpackAll(first: PackedPath, limits: Partial<ArchiveLimits> | undefined): Promise<void> {
    const { unpack } = await import('./unpacking.ts');
    const { NESTING_MAX } = await import('../format/archive/reader.ts');
    const { name } = this;
    const label = first.openStream && !first.isRemote ? first.path : name;
    let archive: PackedPath | undefined = first;
    let address = first.openStream && !first.isRemote ? name : first.path;
    if (!first.openStream) this.archivePath = first.path;
    const usage = { unpackedBytes: 0, entryCount: 0 };
    for (let depth = 0; archive; depth++) {
      if (depth === NESTING_MAX)
        throw new ToolError('kind.unknown', `${name} is packed more than ${NESTING_MAX} times`);
      const directory = this.#directoryAt(depth);
      this.context.disk.makeDirectory(directory, DIRECTORY_MODE);
      const unpacked = await unpack({ ...archive, directory, address, limits, usage }, this.context);
      const { place, rest, damage, sizeBytes } = unpacked;
      this.damage.push(...damage);
      this.names.add(place, name);
      if (place !== directory) this.names.add(directory, address);
      address = unpacked.address;
      this.path = place;
      this.manifest = unpacked.manifest;
      const verb = archive.isRemote ? 'downloaded' : 'unpacked';
      this.context.notice?.(`${label}: ${verb} to a temporary file, ${humanizeBytes(sizeBytes)}`);
      archive = archiveOf(join(place, rest));
    }
  }

  async #merge(
    options: PrepareOptions & Pick<MergeJob, 'folder' | 'parts' | 'checksOlderFiles'>,
  ): Promise<void> {
    const { mergeGardener } = await import('./gardener/merge.ts');
    const open = async (path: string): Promise<PlainFile> => {
      const part = new Scratch(path, this.context);
      this.#parts.push(part);
      await part.prepare({ archive: packedPathOf(path, {}, this.context) }, { limits: options.limits });
      if (part.path !== path) this.names.add(part.path, path);
      return { path: part.path, damage: part.names.withDisplayPaths(part.damage) };
    };
    const output = join(this.#directory.path, 'merged backup');
    const { path, findings } = await mergeGardener({ ...options, output, open }, this.context);
    this.names.add(output, this.name);
    this.path = path;
    this.damage.push(...findings);
    this.highestRevision = options.parts.reduce(
      (highest, { name }) => Math.max(highest, parseGardenerName(basename(name))?.revision ?? 0),
      0,
    );
    this.isAtTime = options.until !== undefined && 'timeMs' in options.until;
  }

  async #download(folder: Folder): Promise<void> {
    const { downloadMember } = await import('./s3/member-download.ts');
    this.path = this.root;
    this.names.add(this.root, this.name);
    const sizeBytes = await downloadMember(folder, this.root, this.context);
    this.context.notice?.(`${this.name}: downloaded to a temporary directory, ${humanizeBytes(sizeBytes)}`);
  }

  #directoryAt(depth: number): string {
    return join(this.#directory.path, `archive ${depth}`);
  }

  async #copyLevel(): Promise<void> {
    const directory = levelDatabaseOf(this.path);
    if (directory === undefined) return;
    const { copyLevel } = await import('./level.ts');
    const file = join(this.#directory.path, 'database copy');
    this.copy = { ...(await copyLevel(directory, file, this.context)), directory, file };
    this.names.add(file, directory);
    const size = humanizeBytes(this.copy.sizeBytes);
    this.context.notice?.(`${directory}: a LevelDB, copied to a temporary file, ${size}`);
  }
}
