/** Turns one input into plain local files, in a temporary directory that belongs to it. */
import { join, relative } from 'node:path';
import { isDirectory } from '../base/fs/directory.ts';
import { render } from '../base/text/render.ts';
import { humanizeBytes } from '../base/text/humanize.ts';
import { type Finding, ToolError } from '../errors.ts';
import type { ArchiveLimits } from '../format/archive/archive.ts';
import { findLevelDatabase } from '../datadir/locate.ts';
import { splitArchivePath, type PackedPath } from './archive.ts';
import type { Context } from '../context.ts';
import { type Folder, readFolder } from './folder.ts';
import { assertNotGardenerFolder } from './gardener.ts';
import type { LevelCopy } from './level.ts';
import type { Bundle } from './manifest-check.ts';
import type { DisplayNames } from '../base/text/display-names.ts';
import { ScratchDirectory } from './scratch-directory.ts';

const DIRECTORY_MODE = 0o700;

/** The files to turn into local ones. If it is empty, only a LevelDB is copied. */
export interface ScratchOrigin {
  archive?: PackedPath | undefined;
  /** A data directory in S3. */
  folder?: Folder;
}

type PrepareOptions = { limits?: Partial<ArchiveLimits> | undefined };

export class Scratch implements Disposable {
  /** The name of the input in messages. */
  readonly name: string;
  readonly names: DisplayNames;
  readonly context: Context;
  /** Findings from unpacking archives. */
  readonly damage: Finding[] = [];
  /** The unpacked file or directory, or the input's own path if it is not an archive. */
  path: string;
  /** The bbolt copy of the database. Undefined unless the database is a LevelDB. */
  copy: (LevelCopy & { directory: string; file: string }) | undefined;
  /** The outermost archive, unless the input is a stream. */
  archivePath: string | undefined;
  /** Set if the innermost archive is a bundle. */
  bundle: Bundle | undefined;
  readonly #directory: ScratchDirectory;

  /** Throws `io.` errors. */
  constructor(name: string, context: Context) {
    this.name = name;
    this.path = name;
    this.names = context.names;
    this.context = context;
    this.#directory = new ScratchDirectory(name);
  }

  /** The directory to which the outermost archive is unpacked. */
  get root(): string {
    return this.#directoryAt(0);
  }

  [Symbol.dispose](): void {
    this.copy?.close();
    this.#directory.remove();
  }

  /** Unpacks or downloads the input, and copies a LevelDB. Cleans up on failure. */
  async prepare({ archive, folder }: ScratchOrigin, options: PrepareOptions): Promise<void> {
    try {
      if (archive) await this.#unpackAll(archive, options.limits);
      if (archive && isDirectory(this.path))
        assertNotGardenerFolder(await readFolder(this.path, this.context));
      if (folder) await this.#download(folder);
      await this.#copyLevel();
    } catch (error) {
      this[Symbol.dispose]();
      const shown = render(error, { names: this.names });
      throw this.#directory.concerns(shown) ? this.#directory.explain(shown) : shown;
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
    let entryName: string | undefined;
    for (let depth = 0; archive; depth++) {
      if (depth === NESTING_MAX)
        throw new ToolError('kind.unknown', `${name} is packed more than ${NESTING_MAX} times`);
      const directory = this.#directoryAt(depth);
      this.context.disk.makeDirectory(directory, DIRECTORY_MODE);
      const unpacked = await unpack(
        { ...archive, directory, address, entryName, limits, usage },
        this.context,
      );
      const { place, rest, damage, sizeBytes } = unpacked;
      this.damage.push(...damage);
      this.names.add(place, name);
      if (place !== directory) this.names.add(directory, address);
      address = unpacked.address;
      entryName = relative(directory, place);
      this.path = place;
      this.bundle = unpacked.bundle;
      const verb = archive.isRemote ? 'downloaded' : 'unpacked';
      this.context.notice?.(`${label}: ${verb} to a temporary file, ${humanizeBytes(sizeBytes)}`, 'detail');
      archive = splitArchivePath(join(place, rest));
    }
  }

  async #download(folder: Folder): Promise<void> {
    const { downloadMember } = await import('./s3/member-download.ts');
    this.path = this.root;
    this.names.add(this.root, this.name);
    const sizeBytes = await downloadMember(folder, this.root, this.context);
    this.context.notice?.(
      `${this.name}: downloaded to a temporary directory, ${humanizeBytes(sizeBytes)}`,
      'detail',
    );
  }

  #directoryAt(depth: number): string {
    return join(this.#directory.path, `archive ${depth}`);
  }

  async #copyLevel(): Promise<void> {
    const directory = findLevelDatabase(this.path);
    if (directory === undefined) return;
    const { copyLevel } = await import('./level.ts');
    const file = join(this.#directory.path, 'database copy');
    this.copy = { ...(await copyLevel(directory, file, this.context)), directory, file };
    this.names.add(file, directory);
    const size = humanizeBytes(this.copy.sizeBytes);
    this.context.notice?.(`${directory}: a LevelDB, copied to a temporary file, ${size}`, 'detail');
  }
}
