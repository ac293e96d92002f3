/**
 * Prints messages in protobuf's single-line text format, like etcd's tools up to 3.6: `put:<key:"a" value:"b" >`, with
 * a space after every field (golang/protobuf 1.5 proto/text_encode.go).
 */
import { Cursor } from '../../base/bytes/cursor.ts';
import { latin1 } from '../../base/bytes/order.ts';
import { quote, encodeString } from '../../base/text/go-text.ts';
import type { Field, Message } from './field.ts';
import { messageOf, jsonNamesOf } from './json-names.ts';
import { REST } from './message.ts';
import { isWritten } from './to-json.ts';
import { readTag, skipField, WIRE_TYPE } from './wire.ts';

/** Receives strings or ASCII bytes. The bytes are valid until the next call. */
export type PartSink = (part: string | Uint8Array) => void;

type Loose = Readonly<Record<string, unknown>> & { [REST]?: { unknown?: readonly Uint8Array[] } };

/** Writes a decoded message. */
export function writeText<V>(of: Message<V>, value: V, write: PartSink): void {
  writeMessage(of, value as Loose, write);
}

function writeMessage(of: Message<unknown>, value: Loose, write: PartSink): void {
  for (const { key, field, textName } of jsonNamesOf(of).fields) {
    const part = value[key];
    if (!isWritten(field, part)) continue;
    for (const one of Array.isArray(part) ? part : [part]) {
      write(`${textName}:`);
      writeOne(field, one, write);
      write(' ');
    }
  }
  for (const piece of value[REST]?.unknown ?? []) writeUnknown(piece, write);
}

function writeOne(field: Field, value: unknown, write: PartSink): void {
  if (field.kind === 'message') {
    write('<');
    writeMessage(messageOf(field), value as Loose, write);
    write('>');
  } else if (field.kind === 'bytes') writeQuoted(value as Uint8Array, write);
  else if (field.kind === 'text') writeQuoted(encodeString(value as string), write);
  else write(field.names?.[value as number] ?? String(value));
}

/** Writes unknown fields by number. */
function writeUnknown(bytes: Uint8Array, write: PartSink): void {
  const cursor = new Cursor(bytes);
  while (cursor.remaining > 0) {
    const tag = readTag(cursor);
    write(`${tag >>> 3}:`);
    const start = cursor.at;
    if ((tag & 7) === WIRE_TYPE.bytes) write(quote(cursor.take(cursor.varintNumber())));
    else if ((tag & 7) === WIRE_TYPE.varint) write(String(cursor.varint()));
    else if ((tag & 7) === WIRE_TYPE.fixed32) write(String(cursor.u32()));
    else if ((tag & 7) === WIRE_TYPE.fixed64) write(String(cursor.u64()));
    else {
      skipField(cursor, tag);
      write(quote(bytes.subarray(start, cursor.at)));
    }
    write(' ');
  }
}

/** Number of bytes quoted at a time. Output shorter than `PIECE_SIZE_MIN` is passed to the sink as a string. */
const PIECE_SIZE = 1 << 14;
const PIECE_SIZE_MIN = 64;
const ESCAPE_SIZE_MAX = 4;
const BACKSLASH = 0x5c;

/** Escaped form of each byte, in four-byte slots. Most bytes map to themselves. */
const escapes = new Uint8Array(256 * ESCAPE_SIZE_MAX);
const escapeSizes = new Uint8Array(256);
for (let byte = 0; byte < 256; byte++) {
  const short = { 9: 't', 10: 'n', 13: 'r', 34: '"', 92: '\\' }[byte];
  const isPlain = short === undefined && byte >= 0x20 && byte < 0x7f;
  const code = short ?? byte.toString(8).padStart(3, '0');
  const escape = Buffer.from(isPlain ? String.fromCharCode(byte) : `\\${code}`);
  escapes.set(escape, byte * ESCAPE_SIZE_MAX);
  escapeSizes[byte] = escape.length;
}
const scratch = new Uint8Array(PIECE_SIZE * ESCAPE_SIZE_MAX);

/** Writes bytes in double quotes, with octal escapes for anything but printable ASCII. */
function writeQuoted(bytes: Uint8Array, write: PartSink): void {
  write('"');
  for (let start = 0; start < bytes.length; start += PIECE_SIZE) {
    const size = escapeInto(scratch, bytes, start, Math.min(bytes.length, start + PIECE_SIZE));
    write(size < PIECE_SIZE_MIN ? latin1(scratch, 0, size) : scratch.subarray(0, size));
  }
  write('"');
}

/** Escapes `bytes[start, end)` into `into` and returns the output size. */
function escapeInto(into: Uint8Array, bytes: Uint8Array, start: number, end: number): number {
  let size = 0;
  for (let i = start; i < end; i++) {
    const byte = bytes[i]!;
    const width = escapeSizes[byte]!;
    if (width === 1) into[size++] = byte;
    else {
      const at = byte * ESCAPE_SIZE_MAX;
      into[size] = BACKSLASH;
      into[size + 1] = escapes[at + 1]!;
      if (width === ESCAPE_SIZE_MAX) {
        into[size + 2] = escapes[at + 2]!;
        into[size + 3] = escapes[at + 3]!;
      }
      size += width;
    }
  }
  return size;
}
