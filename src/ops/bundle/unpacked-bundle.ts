/** All parts of an archive, unpacked to a scratch directory. The manifest is kept in memory. */
import { join } from 'node:path';
import type { Disk } from '../../bytes/disk/disk.ts';
import { startSha256 } from '../../bytes/hash/sha256.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import { CorruptError } from '../../errors.ts';
import type { Part } from '../../format/archive/reader.ts';
import { HEAD_SIZE } from '../../input/file-type.ts';
import { PartFiles } from '../../input/part-files.ts';
import { MANIFEST_NAME, MANIFEST_SIZE_MAX } from '../../input/manifest.ts';
import { type PartRole, roleOf } from './part-role.ts';

export interface UnpackedPart {
  name: string;
  role: PartRole;
  sizeBytes: number;
}

export class UnpackedBundle {
  readonly #directory: string;
  readonly #files: PartFiles;
  readonly #parts = new Map<string, UnpackedPart>();
  /** Bytes of the manifest. An oversized manifest is cut off one byte after the size limit, so it remains invalid. */
  manifest: Uint8Array | undefined;

  constructor(directory: string, disk: Disk) {
    this.#directory = directory;
    this.#files = new PartFiles(directory, disk);
  }

  /** The unpacked parts, in archive order. */
  get parts(): UnpackedPart[] {
    return [...this.#parts.values()];
  }

  get databases(): UnpackedPart[] {
    return this.parts.filter(({ role }) => role === 'database');
  }

  /** Returns whether `name` is a part, or a directory that contains one. */
  has(name: string): boolean {
    return this.#parts.has(name) || this.parts.some((part) => part.name.startsWith(`${name}/`));
  }

  pathOf(name: string): string {
    return join(this.#directory, name);
  }

  /** Returns the SHA-256 of a part, in hex. */
  async sha256Of({ name, sizeBytes }: UnpackedPart, signal: AbortSignal | undefined): Promise<string> {
    new Pacer({ signal }).check();
    const digest = await startSha256({ path: this.pathOf(name), length: sizeBytes }).result;
    return Buffer.from(digest).toString('hex');
  }

  /**
   * Unpacks a part and throws its read errors. A truncated part is discarded. A part with damaged gzip data is kept, so
   * that `verify` can report which pages are affected.
   */
  async add(part: Part): Promise<void> {
    const { name } = part;
    const file = name === MANIFEST_NAME ? undefined : this.#files.create(name);
    const keptBytes = file ? HEAD_SIZE : MANIFEST_SIZE_MAX + 1;
    const kept: Uint8Array[] = [];
    let sizeBytes = 0;
    let failure: unknown;
    this.#parts.delete(name);
    try {
      for await (const chunk of part.chunks) {
        if (sizeBytes < keptBytes) kept.push(Buffer.from(chunk.subarray(0, keptBytes - sizeBytes)));
        file?.append(chunk);
        sizeBytes += chunk.length;
      }
    } catch (error) {
      failure = error;
    }
    file?.close();
    if (failure === undefined || (sizeBytes >= HEAD_SIZE && isGarbled(part, failure))) {
      const head = Buffer.concat(kept);
      if (!file) this.manifest = head;
      this.#parts.set(name, { name, role: roleOf(name, head), sizeBytes });
    } else this.#files.remove(name);
    if (failure !== undefined) throw failure;
  }
}

/** Returns whether `error` means that a compressed file is damaged rather than truncated. */
function isGarbled({ sizeBytes }: Part, error: unknown): boolean {
  return sizeBytes === undefined && error instanceof CorruptError && error.code === 'bundle.gzip';
}
