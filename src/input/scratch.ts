/** Unpacks an archive and copies a LevelDB into a temporary directory that belongs to one input. */
import { join } from 'node:path';
import { humanizeBytes } from '../bytes/text/humanize.ts';
import { type Finding, ToolError } from '../errors.ts';
import type { ArchiveLimits } from '../format/archive/archive.ts';
import { levelDatabaseOf } from '../member/locate.ts';
import { archiveOf, type PackedPath } from './archive.ts';
import type { Context } from './context.ts';
import type { LevelCopy } from './level.ts';
import type { Manifest } from './manifest.ts';
import { DisplayNames } from './names.ts';
import { ScratchDirectory } from './scratch-directory.ts';

/** Limit on nested archives. A zip inside a tar is common; deep nesting suggests an attack. */
const DEPTH_MAX = 4;
const DIRECTORY_MODE = 0o700;

export class Scratch implements Disposable {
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
  readonly #name: string;
  readonly #directory: ScratchDirectory;

  /** Throws `io.` errors. */
  constructor(name: string, context: Context) {
    this.#name = name;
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
    this.#directory.remove();
  }

  /** Unpacks the archive and any nested archives, then copies the database if it is a LevelDB. Cleans up on failure. */
  async fill(archive: PackedPath | undefined, limits?: Partial<ArchiveLimits>): Promise<void> {
    try {
      if (archive) await this.#unpackAll(archive, limits);
      await this.#copyLevel();
    } catch (error) {
      this[Symbol.dispose]();
      const shown = this.names.withDisplayPaths(error);
      throw this.#directory.isCauseOf(shown) ? this.#directory.explain(shown) : shown;
    }
  }

  async #unpackAll(first: PackedPath, limits: Partial<ArchiveLimits> | undefined): Promise<void> {
    const { unpack } = await import('./unpacking.ts');
    const name = this.#name;
    const label = first.openStream ? first.path : name;
    let archive: PackedPath | undefined = first;
    let address = first.openStream ? name : first.path;
    if (!first.openStream) this.archivePath = first.path;
    const usage = { unpackedBytes: 0, entryCount: 0 };
    for (let depth = 0; archive; depth++) {
      if (depth === DEPTH_MAX)
        throw new ToolError('kind.unknown', `${name} is packed more than ${DEPTH_MAX} times`);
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
      this.context.notice?.(`${label}: unpacked to a temporary file, ${humanizeBytes(sizeBytes)}`);
      archive = archiveOf(join(place, rest));
    }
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
