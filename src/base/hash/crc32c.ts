/**
 * Rolling CRC-32C (Castagnoli). Short inputs use the crc-32 package. Long inputs use a native addon if it is installed,
 * which is several times faster. Both return the same values.
 */
import { createRequire } from 'node:module';
import { isSea } from 'node:sea';
import portable from 'crc-32/crc32c.js';
import { loadEmbeddedAddon, PROGRAM_PATH } from '../work/program.ts';

type Crc = (bytes: Uint8Array, crc: number) => number;

/** Below this many bytes a call into native code costs more than it saves. */
const NATIVE_MIN_BYTES = 384;

/** Total input size after which the addon is loaded. Loading takes about as long as hashing this much without it. */
const LOAD_AFTER_BYTES = 1 << 20;

let longBytes = 0;
let native: Crc | undefined;
let isNativeTried = false;

function loadNative(): Crc | undefined {
  isNativeTried = true;
  try {
    const addon = isSea() ? loadEmbeddedAddon('crc32.node') : createRequire(PROGRAM_PATH)('@node-rs/crc32');
    native = (addon as { crc32c: Crc }).crc32c;
  } catch {
    native = undefined;
  }
  return native;
}

/** Returns the CRC of `bytes[start, end)` as an unsigned 32-bit number. Continues from `crc`; 0 starts a new CRC. */
export function crc32c(bytes: Uint8Array, crc = 0, start = 0, end = bytes.length): number {
  const run = start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end);
  if (run.length >= NATIVE_MIN_BYTES && (isNativeTried || (longBytes += run.length) >= LOAD_AFTER_BYTES)) {
    const addon = isNativeTried ? native : loadNative();
    if (addon) return addon(run, crc);
  }
  return portable.buf(run, crc) >>> 0;
}

/** Castagnoli's polynomial, bit-reflected. */
const POLYNOMIAL = 0x82f63b78;

/** Lookup tables, built on first use. Table n advances a CRC over 2^n zero bytes, one byte of the CRC at a time. */
const zeroRuns: Int32Array[] = [];

function behind(zeroRun: Int32Array, crc: number): number {
  return (
    zeroRun[crc & 0xff]! ^
    zeroRun[0x100 | ((crc >>> 8) & 0xff)]! ^
    zeroRun[0x200 | ((crc >>> 16) & 0xff)]! ^
    zeroRun[0x300 | (crc >>> 24)]!
  );
}

function behindOneZero(crc: number): number {
  let next = crc;
  for (let bit = 0; bit < 8; bit++) next = next & 1 ? (next >>> 1) ^ POLYNOMIAL : next >>> 1;
  return next;
}

function zeroRunTable(power: number): Int32Array {
  const known = zeroRuns[power];
  if (known) return known;
  const half = power > 0 ? zeroRunTable(power - 1) : undefined;
  const table = new Int32Array(4 * 256);
  for (let i = 0; i < table.length; i++) {
    const byte = (i & 0xff) << (8 * (i >>> 8));
    table[i] = half ? behind(half, behind(half, byte)) : behindOneZero(byte);
  }
  zeroRuns[power] = table;
  return table;
}

/** Returns the CRC of two concatenated inputs from the CRC of each. `secondSize` is in bytes. */
export function joinCrc32c(first: number, second: number, secondSize: number): number {
  let joined = first | 0;
  for (let rest = secondSize, power = 0; rest > 0; rest = Math.floor(rest / 2), power++)
    if (rest & 1) joined = behind(zeroRunTable(power), joined);
  return (joined ^ second) >>> 0;
}
