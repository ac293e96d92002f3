/** The checksums of the puts in a WAL, and of the records that they are compared with. Each value is hashed once. */
import { crc32c } from '../../base/hash/crc32c.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { flatten } from '../../check/agreement/writes.ts';
import {
  type EffectiveWal,
  type EntrySpan,
  isCertainSpan,
  type WalEntry,
} from '../../datadir/effective-wal.ts';
import type { RecordView } from '../../store/mvcc/record.ts';
import { writeIn } from './shared-history.ts';

/** A key and a value, by their CRC-32C and their sizes. The checksums are signed, so that they need no allocation. */
export interface HashedPair {
  readonly keyCrc: number;
  readonly keySize: number;
  readonly valueCrc: number;
  readonly valueSize: number;
}

export interface HashedPut extends HashedPair {
  index: number;
  /** Whether the put keeps the value of its key. */
  keepsValue: boolean;
}

/** The puts of one span, in the order of their entries. */
export interface HashedSpan {
  span: EntrySpan;
  puts: readonly HashedPut[];
}

const ENTRIES_PER_PACER_CHECK = 64;

export function hashPair(key: Uint8Array, value: Uint8Array): HashedPair {
  return {
    keyCrc: crc32c(key) | 0,
    keySize: key.length,
    valueCrc: crc32c(value) | 0,
    valueSize: value.length,
  };
}

export async function hashPuts(entries: Iterable<WalEntry>, pacer: Pacer): Promise<HashedPut[]> {
  using _ = pacer.step('hashing the WAL');
  const puts: HashedPut[] = [];
  for (const entry of entries) {
    const { index } = entry;
    const op = writeIn(entry);
    for (const { requestPut: put } of op ? flatten(op) : []) {
      if (!put) continue;
      const { keyCrc, keySize, valueCrc, valueSize } = hashPair(put.key, put.value);
      puts.push({ keyCrc, keySize, valueCrc, valueSize, index, keepsValue: put.ignoreValue });
    }
    if (index % ENTRIES_PER_PACER_CHECK === 0 && pacer.isDue()) await pacer.yieldIfDue();
  }
  return puts;
}

/** Hashes the puts of every span of a WAL. */
export async function hashSpans(wal: EffectiveWal, pacer: Pacer): Promise<HashedSpan[]> {
  const hashed: HashedSpan[] = [];
  for (const span of wal.spans())
    hashed.push({ span, puts: await hashPuts(span.entries({ after: 0, upTo: Infinity }), pacer) });
  return hashed;
}

/** Returns the puts of the spans that are certainly records of their WAL. */
export const certainPuts = (spans: readonly HashedSpan[]): HashedPut[] =>
  spans.flatMap(({ span, puts }) => (isCertainSpan(span) ? puts : []));

/** The current record of a scan. It computes only the checksums that are asked for. */
export class HashedRecord implements HashedPair {
  keySize = 0;
  valueSize = 0;
  #record!: RecordView;
  #bytes!: Uint8Array;
  #keyCrc: number | undefined;
  #valueCrc: number | undefined;

  /** Moves on to a record whose positions refer to `bytes`. */
  select(record: RecordView, bytes: Uint8Array): this {
    this.#record = record;
    this.#bytes = bytes;
    this.#keyCrc = undefined;
    this.#valueCrc = undefined;
    this.keySize = record.keyEnd - record.keyStart;
    this.valueSize = record.valueEnd - record.valueStart;
    return this;
  }

  get keyCrc(): number {
    return (this.#keyCrc ??= crc32c(this.#bytes, 0, this.#record.keyStart, this.#record.keyEnd) | 0);
  }

  get valueCrc(): number {
    return (this.#valueCrc ??= crc32c(this.#bytes, 0, this.#record.valueStart, this.#record.valueEnd) | 0);
  }
}
