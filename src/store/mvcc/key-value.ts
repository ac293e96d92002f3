/**
 * Encodes and slices mvccpb.KeyValue without an intermediate object, because records are on the hot path and are sent
 * as stored. Produces the same bytes as the table in `format/proto/mvccpb.ts`.
 */
import { Slab } from '../../base/bytes/slab.ts';
import { CorruptError } from '../../errors.ts';
import { RecordView } from './record.ts';

/** Field tags. Each fits in one byte. */
const TAG = {
  key: 0x0a,
  createRevision: 0x10,
  modRevision: 0x18,
  version: 0x20,
  value: 0x2a,
  lease: 0x30,
} as const;

/** Allocator for encoded records. Thousands of them stay in memory until a commit has written them. */
const slab = new Slab();

export interface KeyValueParts {
  key: Uint8Array;
  createRevision: number;
  modRevision: number;
  version: number;
  value: Uint8Array;
  leaseLow: number;
  leaseHigh: number;
}

/** Encodes a record. Omits fields that are zero. */
export function encodeKeyValue(parts: KeyValueParts): Uint8Array {
  const { key, createRevision, modRevision, version, value, leaseLow, leaseHigh } = parts;
  const isLeased = leaseLow !== 0 || leaseHigh !== 0;
  const bytes = slab.take(
    bytesSize(key.length) +
      numberSize(createRevision) +
      numberSize(modRevision) +
      numberSize(version) +
      bytesSize(value.length) +
      (isLeased ? 1 + wordsSize(leaseLow, leaseHigh) : 0),
  );
  let at = writeBytes(bytes, 0, TAG.key, key);
  at = writeNumber(bytes, at, TAG.createRevision, createRevision);
  at = writeNumber(bytes, at, TAG.modRevision, modRevision);
  at = writeNumber(bytes, at, TAG.version, version);
  at = writeBytes(bytes, at, TAG.value, value);
  if (!isLeased) return bytes;
  bytes[at++] = TAG.lease;
  writeWords(bytes, at, leaseLow, leaseHigh);
  return bytes;
}

function varintSize(value: number): number {
  let size = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 128)) size++;
  return size;
}

const bytesSize = (length: number): number => (length === 0 ? 0 : 1 + varintSize(length) + length);
const numberSize = (value: number): number => (value === 0 ? 0 : 1 + varintSize(value));

function wordsSize(low: number, high: number): number {
  let size = 1;
  for (let [rest, upper] = [low, high]; upper !== 0 || rest >= 0x80; size++) {
    rest = ((rest >>> 7) | (upper << 25)) >>> 0;
    upper >>>= 7;
  }
  return size;
}

function writeVarint(bytes: Uint8Array, start: number, value: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 0x80; rest = Math.floor(rest / 128)) bytes[at++] = (rest % 128) | 0x80;
  bytes[at++] = rest;
  return at;
}

function writeBytes(bytes: Uint8Array, at: number, tag: number, content: Uint8Array): number {
  if (content.length === 0) return at;
  bytes[at] = tag;
  const start = writeVarint(bytes, at + 1, content.length);
  bytes.set(content, start);
  return start + content.length;
}

function writeNumber(bytes: Uint8Array, at: number, tag: number, value: number): number {
  if (value === 0) return at;
  bytes[at] = tag;
  return writeVarint(bytes, at + 1, value);
}

function writeWords(bytes: Uint8Array, start: number, low: number, high: number): void {
  let at = start;
  let [rest, upper] = [low, high];
  while (upper !== 0 || rest >= 0x80) {
    bytes[at++] = (rest & 0x7f) | 0x80;
    rest = ((rest >>> 7) | (upper << 25)) >>> 0;
    upper >>>= 7;
  }
  bytes[at] = rest;
}

/** Splits a lease id into two 32-bit words. */
export function leaseWords(lease: bigint): { leaseLow: number; leaseHigh: number } {
  if (lease === 0n) return { leaseLow: 0, leaseHigh: 0 };
  const bits = BigInt.asUintN(64, lease);
  return { leaseLow: Number(bits & 0xffffffffn), leaseHigh: Number(bits >> 32n) };
}

const view = new RecordView();

/** Decodes a record into a shared view, which is valid until the next call. Throws `CorruptError`. */
export function viewKeyValue(bytes: Uint8Array): RecordView {
  const problem = view.decodeValue(bytes, 0, bytes.length);
  if (problem) throw new CorruptError('mvcc.value', problem, { where: { bucket: 'key' } });
  return view;
}

/** Returns a view of the record's value. */
export function valueOf(bytes: Uint8Array): Uint8Array {
  const { valueStart, valueEnd } = viewKeyValue(bytes);
  return bytes.subarray(valueStart, valueEnd);
}

/** Returns the size of the tag and length prefix for a value of `size` bytes. */
export const valueFieldSize = (size: number): number => 1 + varintSize(size);

/** Returns the record without its value. */
export function withoutValue(bytes: Uint8Array): Uint8Array {
  const { valueStart, valueEnd } = viewKeyValue(bytes);
  if (valueStart === valueEnd) return bytes;
  const fieldStart = valueStart - valueFieldSize(valueEnd - valueStart);
  const rest = new Uint8Array(bytes.length - (valueEnd - fieldStart));
  rest.set(bytes.subarray(0, fieldStart));
  rest.set(bytes.subarray(valueEnd), fieldStart);
  return rest;
}
