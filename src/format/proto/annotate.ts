/** Annotates every byte of a protobuf message with its field, value and meaning. */
import { Cursor } from '../../bytes/memory/cursor.ts';
import { showBytes } from '../../bytes/memory/order.ts';
import { CorruptError } from '../../errors.ts';
import type { Field, Message } from './field.ts';
import { messageOf, jsonNamesOf } from './json-names.ts';
import { DEPTH_MAX, readEnd, readTag, skipField, WIRE_TYPE } from './wire.ts';

/** Annotation of one byte range. */
export interface Note {
  /** File offset. */
  offset: number;
  size: number;
  /** The bytes, truncated if the range is long. */
  bytes: Uint8Array;
  /** Field name, indented by nesting depth. */
  field: string;
  value: string;
  meaning: string;
}

export interface AnnotateOptions {
  /** File offset of the first byte. */
  offset: number;
  /** Nesting depth. */
  depth: number;
  /** Descriptions by full field name, such as `raftpb.Entry.term`. */
  meanings: Readonly<Record<string, string>>;
  /** Returns the message type of a bytes field whose schema does not specify one. */
  within?: (name: string) => Message<unknown> | undefined;
}

const SHOWN_MAX = 32;

/**
 * Yields annotations for the bytes of a message. Malformed input does not throw; all bytes from the error onwards are
 * covered by a single annotation.
 */
export function* annotateMessage(
  of: Message<unknown>,
  bytes: Uint8Array,
  options: AnnotateOptions,
): Generator<Note, void> {
  const cursor = new Cursor(bytes);
  while (cursor.remaining > 0) {
    const start = cursor.at;
    try {
      yield* annotateField(of, cursor, options);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      yield noteOf(bytes, start, bytes.length, options, ['?', '', `no field: ${error.message}`]);
      return;
    }
  }
}

function* annotateField(
  of: Message<unknown>,
  cursor: Cursor,
  options: AnnotateOptions,
): Generator<Note, void> {
  const { bytes, at: start } = cursor;
  const tag = readTag(cursor);
  const named = jsonNamesOf(of).fields.find(({ field }) => field.number === tag >>> 3);
  const name = named?.textName ?? String(tag >>> 3);
  const meaning = options.meanings[`${of.name}.${name}`];
  if ((tag & 7) !== WIRE_TYPE.bytes) {
    const valueAt = cursor.at;
    skipField(cursor, tag);
    const value = (tag & 7) === WIRE_TYPE.varint ? new Cursor(bytes, {}, valueAt).varint() : undefined;
    const [text, type] = value === undefined ? ['', ''] : scalarText(named?.field, value);
    yield noteOf(bytes, start, cursor.at, options, [name, text, meaning ?? type]);
    return;
  }
  const end = readEnd(cursor);
  const contentAt = cursor.at;
  cursor.at = end;
  const content = bytes.subarray(contentAt, end);
  const isDeep = options.depth >= DEPTH_MAX;
  const inner = isDeep
    ? undefined
    : named?.field.kind === 'message'
      ? messageOf(named.field)
      : options.within?.(`${of.name}.${name}`);
  if (!inner) {
    yield noteOf(bytes, start, end, options, [name, showBytes(content), meaning ?? '']);
    return;
  }
  yield noteOf(bytes, start, contentAt, options, [name, `${content.length} bytes`, meaning ?? inner.name]);
  const { offset, depth } = options;
  yield* annotateMessage(inner, content, { ...options, offset: offset + contentAt, depth: depth + 1 });
}

/** Returns a scalar's value as text, and a generic description of its type. */
function scalarText(field: Field | undefined, value: bigint): [text: string, type: string] {
  switch (field?.kind) {
    case 'enum': {
      const number = Number(BigInt.asIntN(32, value));
      return [String(number), field.names?.[number] ?? ''];
    }
    case 'bool':
      return [String(value !== 0n), ''];
    case 'int64':
      return [String(BigInt.asIntN(64, value)), ''];
    case 'uint64':
      return [String(value), `0x${value.toString(16)}`];
    default:
      return [String(value), ''];
  }
}

function noteOf(
  bytes: Uint8Array,
  start: number,
  end: number,
  { offset, depth }: AnnotateOptions,
  [field, value, meaning]: readonly [string, string, string],
): Note {
  const shown = bytes.subarray(start, Math.min(end, start + SHOWN_MAX));
  return {
    offset: offset + start,
    size: end - start,
    bytes: shown,
    field: `${'  '.repeat(depth)}${field}`,
    value,
    meaning,
  };
}
