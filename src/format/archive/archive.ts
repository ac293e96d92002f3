/** State shared by the readers of one archive: its name, its limits and the sink for findings. */
import {
  CorruptError,
  type ErrorCode,
  type Finding,
  type FindingSink,
  RefusedError,
  type ToolError,
  type Where,
} from '../../errors.ts';
import { kindOfPath } from '../datadir.ts';
import { EntryNames, nameWithin, normalName } from './entry-name.ts';

export interface ArchiveLimits {
  /** Largest uncompressed size of an archive and the archives in it, together. */
  sizeBytesMax: number;
  /** Largest ratio of uncompressed to compressed size. */
  ratioMax: number;
  entriesMax: number;
}

/**
 * The defaults are far above the needs of any etcd backup: a database should stay below 8 GiB, and a data directory has
 * only dozens of files.
 */
const DEFAULT_LIMITS: ArchiveLimits = { sizeBytesMax: 256 * 2 ** 30, ratioMax: 250, entriesMax: 20_000 };

/**
 * The ratio limit applies only above this size. New databases and WAL segments are mostly zeros, which compress
 * 1000:1.
 */
const RATIO_FREE_BYTES = 2 ** 30;

/** Returns the smallest compressed size with which a reader accepts this much content by default. */
export function packedBytesMin(unpackedBytes: number): number {
  return unpackedBytes > RATIO_FREE_BYTES ? Math.ceil(unpackedBytes / DEFAULT_LIMITS.ratioMax) : 0;
}

/** Returns whether a reader rejects an archive for its compression ratio. */
function exceedsRatio(
  { unpackedBytes, packedBytes }: { unpackedBytes: number; packedBytes: number },
  ratioMax: number,
): boolean {
  return unpackedBytes > Math.max(RATIO_FREE_BYTES, ratioMax * packedBytes);
}

/** Names of files that are certainly not data of etcd. */
const TEXT_NAME = /\.(?:json|log|md|mount|service|txt|ya?ml)$|(?:^|\/)readme$/i;
const NAME_SHOWN_MAX = 200;
const quoteName = (name: string): string => JSON.stringify(name.slice(0, NAME_SHOWN_MAX));

/** The amounts that count against the limits. An archive shares them with the archives in it. */
export interface ArchiveUsage {
  unpackedBytes: number;
  entryCount: number;
  /** Returns the size of the outermost archive. Its reader sets it. */
  packedBytes?: () => number;
}

/** A secret key of age, `AGE-SECRET-KEY-…`, or an object that knows the key of one file. */
export type AgeIdentity = string | { unwrapFileKey(): Uint8Array | null };

export class Archive {
  /** Name of the archive in messages. */
  readonly file: string;
  /** Path of the archive, if it is a file of its own. */
  readonly path: string | undefined;
  /** Name of the archive as an entry of another one. Messages then call that other one `file`. */
  readonly entryName: string | undefined;
  readonly report: FindingSink;
  readonly limits: ArchiveLimits;
  readonly identities: readonly AgeIdentity[];
  /** Receives the normalized name of each directory entry. */
  readonly onDirectory: ((name: string) => void) | undefined;
  /** Returns the size of the input file, or the number of bytes received so far from a stream. */
  readonly sizeBytes: () => number;
  /** Offset of the most recent chunk in the compressed input. Undefined if the input is not compressed. */
  packedOffset: number | undefined;
  readonly #names = new EntryNames();
  readonly #isWanted: ((name: string) => boolean) | undefined;
  readonly #isData: ((name: string) => boolean) | undefined;
  readonly #usage: ArchiveUsage;
  #unpackedBytes = 0;

  constructor(options: {
    file: string;
    path?: string | undefined;
    entryName?: string | undefined;
    report: FindingSink;
    sizeBytes: () => number;
    limits?: Partial<ArchiveLimits> | undefined;
    usage?: ArchiveUsage | undefined;
    identities?: readonly AgeIdentity[] | undefined;
    onDirectory?: Archive['onDirectory'];
    isWanted?: ((name: string) => boolean) | undefined;
    isData?: ((name: string) => boolean) | undefined;
  }) {
    this.file = options.file;
    this.path = options.path;
    this.entryName = options.entryName;
    this.report = options.report;
    this.identities = options.identities ?? [];
    this.onDirectory = options.onDirectory;
    this.#isWanted = options.isWanted;
    this.#isData = options.isData;
    this.sizeBytes = options.sizeBytes;
    this.limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.#usage = options.usage ?? { unpackedBytes: 0, entryCount: 0 };
    this.#usage.packedBytes ??= options.sizeBytes;
  }

  /**
   * Returns the location to report for `position`, an offset in the uncompressed bytes. For compressed input, the
   * offset of the most recent compressed chunk is used instead.
   */
  at(position: number): Where {
    return { file: this.file, offset: this.packedOffset ?? position };
  }

  /** Returns the state for a compressed entry of this archive, or for a wrapper in another one. */
  inside(name: string): Archive {
    const { report, sizeBytes, identities } = this;
    return new Archive({ file: `${this.file}, ${name}`, report, sizeBytes, identities });
  }

  /** Counts uncompressed bytes. Throws `bundle.bomb` if the size or ratio limit is exceeded. */
  countBytes(count: number): void {
    this.#unpackedBytes += count;
    const { sizeBytesMax, ratioMax } = this.limits;
    const unpackedBytes = (this.#usage.unpackedBytes += count);
    if (unpackedBytes > sizeBytesMax) {
      throw this.bomb(`it unpacks to more than ${sizeBytesMax} bytes`);
    }
    const packedBytes = this.#usage.packedBytes!();
    if (exceedsRatio({ unpackedBytes, packedBytes }, ratioMax)) {
      throw this.bomb(
        `${packedBytes} bytes unpack to more than ${unpackedBytes}, over ${ratioMax} times as much`,
      );
    }
  }

  /** Counts an entry. Throws `bundle.bomb` if the entry limit is exceeded. */
  countEntry(): void {
    if (++this.#usage.entryCount > this.limits.entriesMax) {
      throw this.bomb(`it has more than ${this.limits.entriesMax} entries`);
    }
  }

  /** Returns the error for an exceeded limit. It is a `RefusedError`, because the archive may well be intact. */
  bomb(what: string): RefusedError {
    return new RefusedError('bundle.bomb', `${this.file}: ${what}`, {
      where: this.at(this.#unpackedBytes),
      hint: 'this is unusual for an etcd backup; if you trust the file, unpack it with another tool',
    });
  }

  /** Yields `chunks` and counts them against the limits. */
  async *counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.countBytes(chunk.length);
      yield chunk;
    }
  }

  /** Yields the bytes of the input itself, and applies the size limit to them. */
  async *limited(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { sizeBytesMax } = this.limits;
    let sizeBytes = 0;
    for await (const chunk of chunks) {
      sizeBytes += chunk.length;
      if (sizeBytes > sizeBytesMax) throw this.bomb(`it has more than ${sizeBytesMax} bytes`);
      yield chunk;
    }
  }

  /** Returns a `CorruptError` located in this archive. */
  corrupt(
    code: ErrorCode,
    what: string,
    over: { where?: Where; hint?: string; cause?: unknown } = {},
  ): ToolError {
    return new CorruptError(code, `${this.file}: ${what}`, {
      ...over,
      where: { file: this.file, ...over.where },
    });
  }

  /** Returns the error for an input that ends at `offset`. `what` describes the incomplete structure. */
  truncated(what: string, offset: number): ToolError {
    return this.corrupt('bundle.truncated', `it ends after ${offset} bytes, ${what}`, {
      where: { offset },
      hint: 'a download or copy was interrupted: fetch the file again',
    });
  }

  /**
   * Records the entry `name` and returns whether it should be read as the part `partName`. If a name occurs twice, the
   * later entry replaces the earlier one, as in `tar x`, and a note is reported.
   */
  admit({ name, partName }: { name: string; partName: string }, where: Where): boolean {
    const entryName = normalName(name);
    const isRepeated = this.#names.has(entryName);
    const problem = this.#names.add({ entryName, partName });
    if (problem !== undefined) this.leaveOut(name, problem, where);
    else if (isRepeated) {
      const message = `${quoteName(name)} occurs again; the later entry is used`;
      this.note({ code: 'bundle.entry', severity: 'note', message, where: { ...where, field: partName } });
    }
    return problem === undefined;
  }

  /** Returns whether a file of this normalized name was admitted. */
  has(entryName: string): boolean {
    return this.#names.has(entryName);
  }

  /**
   * Reports an entry that is skipped. That is never damage, because another tool can read the entry. If it may be data,
   * the archive is unsupported. A link or a device is data only by its name. If the entry collides
   * with an earlier part, `where.field` names that part.
   */
  leaveOut(name: string, problem: string, where: Where, { isLink = false } = {}): void {
    const entryName = normalName(name);
    if (this.#isWanted?.(entryName) === false) return;
    const field = this.#names.collisionOf(entryName) ?? this.#names.collisionOf(nameWithin(entryName));
    const mayBeData =
      kindOfPath(entryName) !== 'foreign' ||
      this.#isData?.(entryName) === true ||
      ((!isLink || field !== undefined) && !TEXT_NAME.test(entryName));
    this.note({
      code: 'bundle.entry',
      severity: mayBeData ? 'lossy' : 'note',
      ...(mayBeData && { affects: 'format' }),
      message: `${quoteName(name)} is left out: ${problem}`,
      where: field === undefined ? where : { ...where, field },
    });
  }

  /** Reports a finding in this archive, after which reading continues. */
  note(finding: Finding): void {
    this.report({
      ...finding,
      message: `${this.file}: ${finding.message}`,
      where: { file: this.file, ...finding.where },
    });
  }
}
