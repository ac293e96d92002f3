/**
 * The keys of a state in byte order, with a summary of each. The database stores records in revision order, so key
 * order needs this directory. Keys are packed in memory. Beyond a limit, sorted runs spill to a temporary file and are
 * merged on reading.
 */
import { collectIfLarge } from '../../base/bytes/garbage.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { crc32c } from '../../base/hash/crc32c.ts';
import { compareRuns, latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { FindingSink } from '../../errors.ts';
import type { BackendView, ScanRange } from '../backend/backend.ts';
import { joinEntries, type KeyEntry, unpackEntry } from './key-entry.ts';
import { KeyRun, type RunRow } from './key-run.ts';
import type { RecordView } from './record.ts';
import { eachRecord } from './records.ts';
import { SpilledKeys } from './spilled-keys.ts';

export type { KeyEntry, RunRow as Row };

/** Default memory limit, above which keys spill to a file. */
const MEMORY_MAX = 64 << 20;

export interface KeyDirectoryOptions {
  disk: Disk;
  pacer: Pacer;
  /** Range of keys to include. Defaults to all. */
  range?: ScanRange | undefined;
  /** Returns whether to include a record whose key is in `range`. By default, all such records are included. */
  filter?: (bytes: Uint8Array, record: RecordView) => boolean;
  /** Whether to compute a checksum of each value, for comparisons. */
  isDigested?: boolean;
  /**
   * Receives a finding for each malformed record, which is then skipped. If it is omitted, a malformed record throws.
   */
  report?: FindingSink | undefined;
  memoryMax?: number;
}

/** Builds a directory from records in revision order. */
export class KeyCollector {
  /** Main revision of the last record that was read. */
  revision = 0;
  readonly #disk: Disk;
  readonly #memoryMax: number;
  readonly #run = new KeyRun();
  #spilled: SpilledKeys | undefined;

  constructor({ disk, memoryMax = MEMORY_MAX }: Pick<KeyDirectoryOptions, 'disk' | 'memoryMax'>) {
    this.#disk = disk;
    this.#memoryMax = memoryMax;
  }

  /** Adds a record, which must have a key. */
  add(record: RecordView, row: RunRow): void {
    const run = this.#run;
    run.add(record, row);
    if (run.sizeBytes <= this.#memoryMax) return;
    this.#spilled ??= new SpilledKeys(this.#disk);
    this.#spilled.add(run.sorted());
    run.clear();
  }

  finish(): KeyDirectory {
    return new KeyDirectory(this.#run, this.#spilled, this.revision);
  }

  /** Releases the temporary file. Call this method instead of `finish` if the directory is no longer needed. */
  discard(): void {
    this.#spilled?.close();
  }
}

export class KeyDirectory {
  readonly #last: KeyRun;
  readonly #spilled: SpilledKeys | undefined;
  /** Main revision of the last record read; 0 when there was none. */
  readonly revision: number;

  /** See {@link KeyCollector}. */
  constructor(last: KeyRun, spilled: SpilledKeys | undefined, revision: number) {
    this.#last = last;
    this.#spilled = spilled;
    this.revision = revision;
  }

  /** Reads all records once. Skips the record of `--bump-revision`, which has no key. */
  static async read(rows: Pick<BackendView, 'scan'>, options: KeyDirectoryOptions): Promise<KeyDirectory> {
    collectIfLarge();
    const { isDigested, filter } = options;
    const isWanted = keyFilter(options.range);
    const keys = new KeyCollector(options);
    const row: RunRow = { bytes: new Uint8Array(), size: 0, at: -1, digest: 0 };
    try {
      await eachRecord(rows, options, (record, { key, value, at = -1 }) => {
        keys.revision = record.main;
        if (record.isEmpty || !isWanted(value, record.keyStart, record.keyEnd)) return;
        if (filter && !filter(value, record)) return;
        row.bytes = value;
        row.size = key.length + value.length;
        row.at = at;
        if (isDigested) row.digest = crc32c(value, 0, record.valueStart, record.valueEnd);
        keys.add(record, row);
      });
    } catch (error) {
      keys.discard();
      throw error;
    }
    return keys.finish();
  }

  /**
   * Yields every key that has a record, including deleted keys. Pass `isSorted: false` for speed if the order does not
   * matter. Otherwise `from` is the first key, which a binary search finds.
   */
  *entries({ isSorted = true, from }: { isSorted?: boolean } & Pick<ScanRange, 'from'> = {}): Generator<
    KeyEntry,
    void
  > {
    if (!this.#spilled) {
      for (const packed of isSorted ? this.#last.sorted(from) : this.#last.unsorted())
        yield unpackEntry(packed);
      return;
    }
    yield* merged([...this.#spilled.runs(from), this.#last.sorted(from)].map((run) => new Head(run)));
  }

  /** Yields the keys of a range that are not deleted, in byte order. */
  *live({ from, to }: ScanRange = {}): Generator<KeyEntry, void> {
    const end = to && latin1(to);
    for (const entry of this.entries({ from })) {
      if (end !== undefined && entry.key >= end) return;
      if (!entry.isDeleted) yield entry;
    }
  }

  close(): void {
    this.#spilled?.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

type IsWanted = (bytes: Uint8Array, start: number, end: number) => boolean;

/** Returns a predicate for keys within a range. */
export function keyFilter({ from, to }: ScanRange = {}): IsWanted {
  if (!from && !to) return () => true;
  return (bytes, start, end) =>
    (!from || compareRuns(bytes, start, end, from, 0, from.length) >= 0) &&
    (!to || compareRuns(bytes, start, end, to, 0, to.length) < 0);
}

/** A cursor over one run. */
class Head {
  readonly #run: Iterator<Parameters<typeof unpackEntry>[0], void>;
  entry: KeyEntry | undefined;

  constructor(run: Iterator<Parameters<typeof unpackEntry>[0], void>) {
    this.#run = run;
    this.next();
  }

  next(): void {
    const next = this.#run.next();
    this.entry = next.done ? undefined : unpackEntry(next.value);
  }
}

/** Merges runs by key. `heads` must be in revision order. */
function* merged(heads: readonly Head[]): Generator<KeyEntry, void> {
  for (;;) {
    let first: string | undefined;
    for (const { entry } of heads) if (entry && (first === undefined || entry.key < first)) first = entry.key;
    if (first === undefined) return;
    let joined: KeyEntry | undefined;
    for (const head of heads) {
      if (head.entry?.key !== first) continue;
      joined = joined ? joinEntries(joined, head.entry) : head.entry;
      head.next();
    }
    yield joined!;
  }
}
