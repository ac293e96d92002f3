/** The wrappers that compress or encrypt one file. They are recognized by content, and load their code on demand. */
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';

/** Yields the content of a wrapper, and reads `input` to its end. Throws `CorruptError` on damage. */
type Unwrap = (input: ChunkReader, archive: Archive) => AsyncIterable<Uint8Array>;

interface Wrapper {
  /** Matches the first bytes, in hex. */
  start: RegExp;
  load(): Promise<Unwrap>;
}

const START_SIZE = 40;
const textStart = (text: string): RegExp => new RegExp(`^${Buffer.from(text).toString('hex')}`);

export const WRAPPERS = {
  gzip: { start: /^1f8b/, load: async () => (await import('./gunzip.ts')).gunzipMembers },
  // One header of zlib reads `x^`, with which a text can begin too.
  zlib: {
    start: /^78(?:01|9c|da|5e(?!(?:[2-7].|0[9ad])*$))/,
    load: async () => (await import('./zlib.ts')).inflateZlib,
  },
  // The second form is a skippable frame, which pzstd writes first.
  zstd: { start: /^(?:28b52ffd|5.2a4d18)/, load: async () => (await import('./zstd.ts')).decompressZstd },
  // LZW has no magic number. These are the encoded starts of a database,
  // with and without the clear code that only newer versions of Go write first.
  lzw: {
    start: /^(?:0001081c28|00040e14)/,
    load: async () => (await import('./lzw.ts')).decompressLzw,
  },
  age: { start: textStart('age-encryption.org/'), load: async () => (await import('./age.ts')).decryptAge },
  armor: {
    start: textStart('-----BEGIN AGE ENCRYPTED FILE-----'),
    load: async () => (await import('./age.ts')).decryptArmored,
  },
} as const satisfies Record<string, Wrapper>;

export type WrapperName = keyof typeof WRAPPERS;

/** Returns the wrapper of a file that begins with `start`, if it has one. */
export function wrapperOf(start: Uint8Array): WrapperName | undefined {
  const hex = start.subarray(0, START_SIZE).toHex();
  return (Object.keys(WRAPPERS) as WrapperName[]).find((name) => WRAPPERS[name].start.test(hex));
}
