/** The summary of one key, and its packed layout in memory and in the spill file. */
import { latin1 } from '../../base/bytes/order.ts';
import { joinLease } from './record.ts';
import { TOMBSTONE } from './older-revisions.ts';

export interface KeyEntry {
  /** The key as a `latin1` string, which sorts in the same order as its bytes. */
  key: string;
  /** Main revision of the newest record. */
  modRevision: number;
  sub: number;
  /** Whether the newest record is a tombstone. If so, the fields from `createRevision` to `digest` are meaningless. */
  isDeleted: boolean;
  createRevision: number;
  version: number;
  /** 0 if the key has no lease. */
  lease: bigint;
  valueSize: number;
  /** File offset of the value; −1 if it is only in the WAL. */
  valueAt: number;
  /** CRC-32C of the value, if requested. */
  digest: number;
  /** Number of stored puts, including the newest. */
  putCount: number;
  /** Total size of the rows of all stored puts, counting both the row keys and the row values. */
  putBytes: number;
  /** Row size of the newest record; 0 for a tombstone. */
  newestBytes: number;
  tombstoneCount: number;
  /** Size of the rows of the tombstones. */
  tombstoneBytes: number;
}

/**
 * Number of 32-bit words in a packed entry. A number that can exceed 2^32 is stored as an aligned 64-bit float, which
 * takes two words.
 */
export const ENTRY_WORDS = 22;
export const WORD = {
  hash: 0,
  address: 1,
  size: 2,
  sub: 3,
  version: 4,
  leaseLow: 5,
  leaseHigh: 6,
  valueSize: 7,
  digest: 8,
  putCount: 9,
  tombstoneCount: 10,
  newestBytes: 11,
} as const;
export const FLOAT = { main: 6, create: 7, valueAt: 8, putBytes: 9, tombstoneBytes: 10 } as const;

export interface PackedEntry {
  words: Uint32Array;
  /** The memory of `words`, viewed as 64-bit floats. */
  floats: Float64Array;
  /** Index in `words` at which the entry starts. */
  at: number;
  key: Uint8Array;
}

export function unpackEntry({ words, floats, at, key }: PackedEntry): KeyEntry {
  const float = at >>> 1;
  const sub = words[at + WORD.sub]!;
  const isDeleted = sub >= TOMBSTONE;
  return {
    key: latin1(key),
    modRevision: floats[float + FLOAT.main]!,
    sub: isDeleted ? sub - TOMBSTONE : sub,
    isDeleted,
    createRevision: floats[float + FLOAT.create]!,
    version: words[at + WORD.version]!,
    lease: joinLease(words[at + WORD.leaseLow]!, words[at + WORD.leaseHigh]!),
    valueSize: words[at + WORD.valueSize]!,
    valueAt: floats[float + FLOAT.valueAt]!,
    digest: words[at + WORD.digest]!,
    putCount: words[at + WORD.putCount]!,
    putBytes: floats[float + FLOAT.putBytes]!,
    newestBytes: words[at + WORD.newestBytes]!,
    tombstoneCount: words[at + WORD.tombstoneCount]!,
    tombstoneBytes: floats[float + FLOAT.tombstoneBytes]!,
  };
}

/** Merges the entries of one key from an earlier and a later run. */
export function joinEntries(earlier: KeyEntry, later: KeyEntry): KeyEntry {
  return {
    ...later,
    putCount: earlier.putCount + later.putCount,
    putBytes: earlier.putBytes + later.putBytes,
    tombstoneCount: earlier.tombstoneCount + later.tombstoneCount,
    tombstoneBytes: earlier.tombstoneBytes + later.tombstoneBytes,
  };
}
