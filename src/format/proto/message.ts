/**
 * Table-driven protobuf codec. One field table defines decoding, encoding and the TypeScript type, without generated
 * code. A decoded message remembers unknown fields and omitted zeros, so re-encoding it reproduces etcd's bytes.
 */
import { Cursor } from '../../base/bytes/cursor.ts';
import { Writer } from '../../base/bytes/writer.ts';
import { decodeString, encodeString, hasRawBytes } from '../../base/text/go-text.ts';
import { CorruptError, type Where } from '../../errors.ts';
import type { Decoded, Field, Fields, Kind, Message, Zeros } from './field.ts';
import { wireTypeOf } from './field.ts';
import { DEPTH_MAX, WIRE_TYPE, checkDepth, readEnd, readTag, skipField, tooDeep, writeTag } from './wire.ts';

/**
 * Property under which a decoded message stores the details needed to re-encode it exactly. The spread `{...value}`
 * copies this property.
 */
export const REST: unique symbol = Symbol('rest');
interface Rest {
  /** Encoded unknown fields, including their tags. There is one piece for each occurrence of the message. */
  unknown?: Uint8Array[];
  /** `always` fields that were not on the wire. */
  absent?: readonly string[];
  /** Set if a string in the message, at any depth, is not UTF-8. */
  hasNonUtf8?: true;
}

/** The decoded type of a message, as in `Value<typeof keyValue>`. */
export type Value<M> = M extends Message<infer V> ? V : never;

type Loose = Record<string, unknown> & { [REST]?: Rest };

/** A field table compiled for encoding and decoding. */
interface Plan {
  name: string;
  /** Sorted by field number, which is the order on the wire. */
  entries: Entry[];
  byNumber: Map<number, Entry>;
  always: Entry[];
  /** Fields that get a default value when they are not on the wire. `zero` is undefined for a repeated field. */
  implicit: Array<{ key: string; zero: unknown }>;
  /** Entries by key. Set only for messages with many fields, most of which are absent. */
  byKey: Map<string, Entry> | undefined;
}

interface Entry {
  key: string;
  field: Field;
  /** Keys of the other fields in the same oneof group. */
  rivals: string[];
}

/** If a message type has more fields than this, iterating over only the fields that are set is faster. */
const SPARSE_MIN = 16;

const plans = new WeakMap<Message<unknown>, Plan>();
const NOTHING = new Uint8Array();
const TWO_32 = 2 ** 32;

interface MessageOptions {
  /** Maximum nesting depth. */
  depthMax?: number;
}

/** Builds a message from its field table. Throws if a field number is used twice. */
export function message<F extends Fields>(
  name: string,
  fields: F,
  { depthMax = DEPTH_MAX }: MessageOptions = {},
): Message<Decoded<F>> {
  const plan = planOf(name, fields);
  const self: Message<Decoded<F>> = {
    name,
    fields,
    decode(bytes, where = {}) {
      try {
        return decodeFields(plan, new Cursor(bytes, where), DEPTH_MAX - depthMax) as Decoded<F>;
      } catch (error) {
        // A raised limit is close to the size of the stack, which differs between hosts.
        const isStackFull = error instanceof RangeError && depthMax > DEPTH_MAX;
        throw malformed(name, isStackFull ? tooDeep(where) : error, where);
      }
    },
    encode(value, { zeros } = { zeros: 'omit' }) {
      const writer = takeWriter();
      encodeFields(writer, plan, value as Loose, zeros, DEPTH_MAX - depthMax);
      return writer.finish();
    },
  };
  plans.set(self, plan);
  return self;
}

function planOf(name: string, fields: Fields): Plan {
  const entries = Object.entries(fields)
    .map(([key, field]): Entry => ({ key, field, rivals: rivalsOf(fields, key) }))
    .sort((a, b) => a.field.number - b.field.number);
  const byNumber = new Map(entries.map((entry) => [entry.field.number, entry]));
  if (byNumber.size !== entries.length) throw new TypeError(`${name} uses a field number twice`);
  const always = entries.filter(({ field }) => field.presence === 'always');
  const implicit = entries
    .filter(({ field }) => field.isRepeated || field.presence === 'implicit')
    .map(({ key, field }) => ({ key, zero: field.isRepeated ? undefined : zeroOf(field.kind) }));
  const isSparse = entries.length > SPARSE_MIN && always.length === 0;
  const byKey = isSparse ? new Map(entries.map((entry) => [entry.key, entry])) : undefined;
  return { name, entries, byNumber, always, implicit, byKey };
}

function rivalsOf(fields: Fields, key: string): string[] {
  const group = fields[key]?.group;
  if (group === undefined) return [];
  return Object.keys(fields).filter((other) => other !== key && fields[other]?.group === group);
}

function planWithin(field: Field): Plan {
  const of = typeof field.of === 'function' ? field.of() : field.of;
  return plans.get(of!)!;
}

function malformed(name: string, error: unknown, where: Where): unknown {
  if (!(error instanceof CorruptError)) return error;
  const field = error.where?.field;
  return new CorruptError('proto.malformed', `${name} does not decode: ${error.message}`, {
    where: { ...where, ...error.where, ...(field === undefined ? {} : { field: `${name}.${field}` }) },
    cause: error,
    ...(error.affects && { affects: error.affects }),
  });
}

function emptyMessage({ implicit }: Plan): Loose {
  const empty: Loose = {};
  for (const { key, zero } of implicit) empty[key] = zero ?? [];
  return empty;
}

function decodeFields(plan: Plan, cursor: Cursor, depth: number, into = emptyMessage(plan)): Loose {
  checkDepth(cursor, depth);
  let unknown: Uint8Array[] | undefined;
  while (cursor.remaining > 0) {
    const start = cursor.at;
    const tag = readTag(cursor);
    const entry = plan.byNumber.get(tag >>> 3);
    if (!entry) {
      skipField(cursor, tag);
      (unknown ??= []).push(cursor.bytes.subarray(start, cursor.at));
      continue;
    }
    try {
      // This function calls itself directly. With two frames for each level, the deepest request would fill the stack.
      if (entry.field.kind === 'message' && (tag & 7) === WIRE_TYPE.bytes) {
        const content = cursor.split(readEnd(cursor));
        setField(
          entry,
          decodeFields(planWithin(entry.field), content, depth + 1, mergeBase(entry, into)),
          into,
        );
      } else decodeScalarField(entry, tag & 7, cursor, into);
    } catch (error) {
      throw inField(entry.key, error);
    }
  }
  if (plan.always.length > 0) settleAbsent(plan, into);
  if (unknown) keepUnknown(into, Uint8Array.from(Buffer.concat(unknown)));
  return into;
}

/** Sets missing `always` fields to zero and records that they were absent. */
function settleAbsent(plan: Plan, into: Loose): void {
  const absent: string[] = [];
  for (const { key, field } of plan.always) {
    if (into[key] !== undefined) continue;
    into[key] =
      field.kind === 'message' ? decodeFields(planWithin(field), new Cursor(NOTHING), 0) : zeroOf(field.kind);
    absent.push(key);
  }
  if (absent.length > 0) into[REST] = { ...into[REST], absent };
}

function inField(key: string, error: unknown): unknown {
  // The path of a field that is nested too deeply would have thousands of names.
  if (!(error instanceof CorruptError) || error.affects === 'format') return error;
  const inner = error.where?.field;
  const field = inner === undefined ? key : `${key}.${inner}`;
  return new CorruptError(error.code, error.message, {
    where: { ...error.where, field },
    cause: error.cause,
  });
}

function keepUnknown(into: Loose, piece: Uint8Array): void {
  const { unknown } = into[REST] ?? {};
  // The pieces are kept in a list instead of being concatenated, because one message may occur very many times.
  if (unknown) unknown.push(piece);
  else into[REST] = { ...into[REST], unknown: [piece] };
}

function decodeScalarField(entry: Entry, wireType: number, cursor: Cursor, into: Loose): void {
  const { key, field } = entry;
  const expected = wireTypeOf(field.kind);
  if (field.isRepeated && wireType === WIRE_TYPE.bytes && expected === WIRE_TYPE.varint) {
    const run = cursor.split(readEnd(cursor));
    while (run.remaining > 0) (into[key] as unknown[]).push(decodeScalar(field.kind, run));
    return;
  }
  // A known field with the wrong wire type is rejected, as in gogo. (Google's library treats it as an unknown field.)
  // The detection of bare v2 requests relies on this error.
  if (wireType !== expected) {
    throw new CorruptError('proto.malformed', `wire type ${wireType} where ${expected} was expected`, {
      where: cursor.where(),
    });
  }
  setField(entry, decodeScalar(field.kind, cursor), into);
}

/** Returns the earlier occurrence of a singular message, with which the next is merged. In a oneof, the last member wins. */
function mergeBase({ key, field }: Entry, into: Loose): Loose | undefined {
  return field.isRepeated || field.group !== undefined ? undefined : (into[key] as Loose | undefined);
}

function setField({ key, field, rivals }: Entry, value: unknown, into: Loose): void {
  for (const rival of rivals) if (into[rival] !== undefined) delete into[rival];
  if (isNonUtf8(field, value)) into[REST] = { ...into[REST], hasNonUtf8: true };
  if (field.isRepeated) (into[key] as unknown[]).push(value);
  else into[key] = value;
}

function isNonUtf8({ kind }: Field, value: unknown): boolean {
  return kind === 'text' ? hasRawBytes(value as string) : kind === 'message' && hasNonUtf8Text(value);
}

/** Returns whether a decoded message holds a string that is not UTF-8. etcd 3.7 cannot decode such a message. */
export function hasNonUtf8Text(decoded: unknown): boolean {
  return (decoded as Loose)[REST]?.hasNonUtf8 ?? false;
}

function decodeScalar(kind: Kind, cursor: Cursor): unknown {
  switch (kind) {
    case 'uint64':
      return cursor.varint();
    case 'int64':
      return BigInt.asIntN(64, cursor.varint());
    case 'count':
      return cursor.varintNumber();
    case 'uint32':
      return cursor.varintNumber() % TWO_32;
    case 'enum':
      return decodeChoice(cursor);
    case 'bool':
      return cursor.varint() !== 0n;
    case 'bytes':
      return cursor.take(cursor.varintNumber());
    default:
      return decodeString(cursor.take(cursor.varintNumber()));
  }
}

/** Decodes an enum. It nearly always has one byte; a negative value has ten. */
function decodeChoice(cursor: Cursor): number {
  const byte = cursor.bytes[cursor.at]!;
  if (cursor.remaining > 0 && byte < 0x80) {
    cursor.at++;
    return byte;
  }
  return Number(BigInt.asIntN(32, cursor.varint()));
}

function zeroOf(kind: Kind): unknown {
  switch (kind) {
    case 'uint64':
    case 'int64':
      return 0n;
    case 'bool':
      return false;
    case 'bytes':
      return NOTHING;
    case 'text':
      return '';
    default:
      return 0;
  }
}

/** All messages are encoded in one shared buffer, which is dropped if it grows beyond this size. */
const SHARED_SIZE_MAX = 1 << 20;
let shared = new Writer(4096);

function takeWriter(): Writer {
  if (shared.capacity > SHARED_SIZE_MAX) shared = new Writer(4096);
  shared.clear();
  return shared;
}

function encodeFields(writer: Writer, plan: Plan, value: Loose, zeros: Zeros, depth: number): void {
  if (depth > DEPTH_MAX) throw new TypeError(`${plan.name} nests more than ${DEPTH_MAX} deep`);
  const rest = value[REST];
  for (const { key, field } of plan.byKey ? presentIn(value, plan.byKey) : plan.entries) {
    const part = value[key];
    if (field.isRepeated) encodeRepeated(writer, field, (part ?? []) as unknown[], zeros, depth);
    else if (field.kind === 'message') encodeWithin(writer, field, key, { part, rest, zeros, depth });
    else if (isWritten(field, key, part, rest, zeros)) {
      writeTag(writer, field.number, wireTypeOf(field.kind));
      encodeScalar(writer, field.kind, part ?? zeroOf(field.kind), `${plan.name}.${key}`);
    }
  }
  for (const piece of rest?.unknown ?? []) writer.bytes(piece);
}

function presentIn(value: Loose, byKey: ReadonlyMap<string, Entry>): Entry[] {
  const present: Entry[] = [];
  for (const key of Object.keys(value)) {
    const entry = value[key] === undefined ? undefined : byKey.get(key);
    if (entry) present.push(entry);
  }
  return present.sort((a, b) => a.field.number - b.field.number);
}

function isWritten(field: Field, key: string, part: unknown, rest: Rest | undefined, zeros: Zeros): boolean {
  if (field.presence === 'optional') return part !== undefined;
  if (field.presence === 'implicit') return part !== undefined && !isZero(part);
  if (zeros === 'write') return true;
  return part !== undefined && !(isZero(part) && rest?.absent?.includes(key));
}

function isZero(value: unknown): boolean {
  return value === 0 || value === 0n || value === false || value === '' || (value as Uint8Array).length === 0;
}

interface Within {
  part: unknown;
  rest: Rest | undefined;
  zeros: Zeros;
  depth: number;
}

function encodeWithin(writer: Writer, field: Field, key: string, { part, rest, zeros, depth }: Within): void {
  const isForced = field.presence === 'always' && zeros === 'write';
  if (part === undefined && !isForced) return;
  const start = writer.size;
  writeTag(writer, field.number, WIRE_TYPE.bytes);
  const contentAt = writer.size;
  encodeFields(writer, planWithin(field), (part ?? {}) as Loose, zeros, depth + 1);
  const isEmpty = writer.size === contentAt;
  if (isEmpty && !isForced && rest?.absent?.includes(key)) writer.size = start;
  else writer.prefixLength(contentAt);
}

function encodeRepeated(
  writer: Writer,
  field: Field,
  parts: readonly unknown[],
  zeros: Zeros,
  depth: number,
): void {
  if (parts.length === 0) return;
  if (field.isPacked) {
    writeTag(writer, field.number, WIRE_TYPE.bytes);
    const contentAt = writer.size;
    for (const part of parts) encodeScalar(writer, field.kind, part, 'a packed field');
    writer.prefixLength(contentAt);
    return;
  }
  for (const part of parts) {
    writeTag(writer, field.number, wireTypeOf(field.kind));
    if (field.kind === 'message') {
      const contentAt = writer.size;
      encodeFields(writer, planWithin(field), part as Loose, zeros, depth + 1);
      writer.prefixLength(contentAt);
    } else encodeScalar(writer, field.kind, part, 'a repeated field');
  }
}

function encodeScalar(writer: Writer, kind: Kind, value: unknown, what: string): void {
  switch (kind) {
    case 'uint64':
    case 'int64':
      writer.varint(value as bigint);
      return;
    case 'count':
    case 'uint32':
      if (!Number.isSafeInteger(value) || (value as number) < 0)
        throw new TypeError(`${what} is ${String(value)}`);
      writer.varint(value as number);
      return;
    case 'enum':
      writer.varint((value as number) < 0 ? BigInt(value as number) : (value as number));
      return;
    case 'bool':
      writer.u8(value ? 1 : 0);
      return;
    case 'bytes':
      writer.varint((value as Uint8Array).length).bytes(value as Uint8Array);
      return;
    default: {
      const encoded = encodeString(value as string);
      writer.varint(encoded.length).bytes(encoded);
    }
  }
}
