/**
 * Decodes protobuf without a schema. The wire format does not distinguish text, messages and bytes, so the most likely
 * type is chosen.
 */
import { isUtf8 } from 'node:buffer';
import { Cursor } from '../../base/bytes/cursor.ts';
import { latin1 } from '../../base/bytes/order.ts';
import { CorruptError } from '../../errors.ts';
import type { JsonObject } from '../proto/json-ids.ts';
import { DEPTH_MAX, readTag, WIRE_TYPE } from '../proto/wire.ts';
import { base64, plainNumber } from './scalars.ts';

/**
 * A field decoded without a schema. `field` is its number. Its value is in one of the properties `number`, `text`,
 * `message` or `bytes` (base64).
 */
export type RawField = JsonObject & { field: number };

/** Returns the fields before the first malformed one, and the error message if there is one. */
export function readRawFields(bytes: Uint8Array): { fields: RawField[]; problem?: string } {
  const fields: RawField[] = [];
  const problem = readInto(fields, bytes, 0);
  return { fields, ...(problem === undefined ? {} : { problem }) };
}

/** Appends to `fields`. Returns an error message if `bytes` is malformed. */
function readInto(fields: RawField[], bytes: Uint8Array, depth: number): string | undefined {
  const cursor = new Cursor(bytes);
  try {
    while (cursor.remaining > 0) {
      const tag = readTag(cursor);
      fields.push({ field: tag >>> 3, ...readContent(cursor, tag & 7, depth) });
    }
    return undefined;
  } catch (error) {
    if (error instanceof CorruptError) return error.message;
    throw error;
  }
}

function readContent(cursor: Cursor, wireType: number, depth: number): JsonObject {
  switch (wireType) {
    case WIRE_TYPE.varint:
      return { number: plainNumber(BigInt.asIntN(64, cursor.varint())) };
    case WIRE_TYPE.fixed64:
      return { number: plainNumber(cursor.u64()) };
    case WIRE_TYPE.fixed32:
      return { number: cursor.u32() };
    case WIRE_TYPE.bytes:
      return likeliest(cursor.take(cursor.varintNumber()), depth);
    default:
      throw new CorruptError('proto.malformed', `a field has wire type ${wireType}`, {
        where: cursor.where(),
      });
  }
}

/**
 * Tag of a length-delimited field number 1. The same byte is a line feed, but text rarely starts with one, so content
 * that starts with this byte is first tried as a message.
 */
const FIRST_TAG = 0x0a;

function likeliest(content: Uint8Array, depth: number): JsonObject {
  const isReadable = isText(content);
  if (isReadable && content[0] !== FIRST_TAG) return { text: Buffer.from(content).toString() };
  const message: RawField[] = [];
  if (depth < DEPTH_MAX && readInto(message, content, depth + 1) === undefined) return { message };
  return isReadable ? { text: Buffer.from(content).toString() } : { bytes: base64(content) };
}

// oxlint-disable-next-line no-control-regex
const CONTROL = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/** Returns whether `content` is UTF-8 without control characters other than line breaks and tabs. */
export function isText(content: Uint8Array): boolean {
  return isUtf8(content) && !CONTROL.test(latin1(content));
}
