/**
 * Converts Kubernetes scalars to JSON like the Go types: numbers, strings, and small messages that become a single JSON
 * value.
 */
import { isUtf8 } from 'node:buffer';
import type { Cursor } from '../../base/bytes/cursor.ts';
import { CorruptError } from '../../errors.ts';
import { bytes, choice, int64, optional, repeated, text } from '../proto/field.ts';
import { type JsonValue, parseJson } from '../proto/json-ids.ts';
import { message } from '../proto/message.ts';

export interface KubeScalar {
  /** Whether the type is a varint, so that lists of it may be packed. All other types are length-delimited. */
  isVarint: boolean;
  /** Default for a map entry without a value. `omitempty` fields with this value are omitted. */
  zero: JsonValue;
  read(cursor: Cursor): JsonValue;
  /** Passes over a value, and throws wherever `read` would. Set only if that is faster. */
  check?(cursor: Cursor): void;
}

const TIME = message('Time', { seconds: int64(1), nanos: choice(2) });
const QUANTITY = message('Quantity', { string: text(1) });
const INT_OR_STRING = message('IntOrString', { type: int64(1), intVal: choice(2), strVal: text(3) });
const STRING_LIST = message('list of strings', { items: repeated(text(1)) });
const RAW = message('raw JSON', { raw: optional(bytes(1)) });

const ofLength = (zero: JsonValue, read: (content: Uint8Array) => JsonValue): KubeScalar => ({
  isVarint: false,
  zero,
  read: (cursor) => read(cursor.take(cursor.varintNumber())),
});

const anyBytes = (read: (content: Uint8Array) => JsonValue): KubeScalar => ({
  ...ofLength('', read),
  check: (cursor) => cursor.skip(cursor.varintNumber()),
});

const time = (decimals: 0 | 6): KubeScalar => ({
  ...ofLength(null, (content) => timeText(content, decimals)),
  check: (cursor) => void decodeTime(cursor.take(cursor.varintNumber()), decimals),
});

const RAW_JSON: KubeScalar = {
  ...ofLength(null, rawValue),
  check: (cursor) => void RAW.decode(cursor.take(cursor.varintNumber())),
};

export const SCALARS: Readonly<Record<string, KubeScalar>> = {
  bool: { isVarint: true, zero: false, read: (cursor) => cursor.varint() !== 0n },
  int32: { isVarint: true, zero: 0, read: (cursor) => Number(BigInt.asIntN(32, cursor.varint())) },
  int64: { isVarint: true, zero: 0, read: (cursor) => plainNumber(BigInt.asIntN(64, cursor.varint())) },
  string: anyBytes(goText),
  bytes: anyBytes(base64),
  Time: time(0),
  MicroTime: time(6),
  Quantity: ofLength('0', (content) => QUANTITY.decode(content).string || '0'),
  IntOrString: ofLength(0, (content) => {
    const { type, intVal, strVal } = INT_OR_STRING.decode(content);
    return type === 0n ? intVal : strVal;
  }),
  stringlist: ofLength([], (content) => STRING_LIST.decode(content).items),
  FieldsV1: RAW_JSON,
  RawExtension: RAW_JSON,
};

export function plainNumber(value: bigint): number | bigint {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

/** Decodes UTF-8 like Go, with one U+FFFD per invalid byte. `TextDecoder` may replace several bytes with one. */
export function goText(content: Uint8Array): string {
  const decoded = utf8.decode(content);
  if (!decoded.includes('\ufffd') || isUtf8(content)) return decoded;
  let result = '';
  for (let at = 0; at < content.length;) {
    const size = [1, 2, 3, 4].find((size) => isUtf8(content.subarray(at, at + size)));
    result += size === undefined ? '\ufffd' : utf8.decode(content.subarray(at, at + size));
    at += size ?? 1;
  }
  return result;
}

export function base64(content: Uint8Array): string {
  return Buffer.from(content.buffer, content.byteOffset, content.length).toString('base64');
}

/** Parses embedded JSON. Invalid JSON is returned as base64. */
function rawValue(content: Uint8Array): JsonValue {
  const { raw } = RAW.decode(content);
  if (raw === undefined) return null;
  try {
    return parseJson(raw);
  } catch {
    return base64(raw);
  }
}

function decodeTime(content: Uint8Array, decimals: 0 | 6): { date: Date; micros: number } {
  const { seconds, nanos } = TIME.decode(content);
  const micros = decimals === 0 ? 0 : Math.trunc(nanos / 1000);
  const date = new Date((Number(seconds) + Math.floor(micros / 1e6)) * 1000);
  if (Number.isNaN(date.getTime())) {
    throw new CorruptError('proto.malformed', `${seconds} s since 1970 is not a valid time`);
  }
  return { date, micros };
}

/** Formats a time as RFC 3339 in UTC. Returns null for Go's zero time, which is stored as an empty message. */
function timeText(content: Uint8Array, decimals: 0 | 6): string | null {
  if (content.length === 0) return null;
  const { date, micros } = decodeTime(content, decimals);
  const rest = date.toISOString().slice(-'-01-01T00:00:00.000Z'.length, -'.000Z'.length);
  const fraction = decimals === 0 ? '' : `.${String(((micros % 1e6) + 1e6) % 1e6).padStart(6, '0')}`;
  return `${goYear(date.getUTCFullYear())}${rest}${fraction}Z`;
}

/** Formats a year with at least four digits and no plus sign. */
function goYear(year: number): string {
  return `${year < 0 ? '-' : ''}${String(Math.abs(year)).padStart(4, '0')}`;
}
