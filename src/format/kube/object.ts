/**
 * Decodes Kubernetes objects from protobuf to the JSON that the Go types produce. Decoding is table-driven. Unknown
 * fields are skipped and reported.
 */
import { Cursor } from '../../base/bytes/cursor.ts';
import { CorruptError } from '../../errors.ts';
import type { JsonObject, JsonValue } from '../proto/json-ids.ts';
import { checkDepth, readEnd, readTag, skipField, WIRE_TYPE } from '../proto/wire.ts';
import { SCALARS } from './scalars.ts';
import { type KubeField, type KubeMessage, kubeMessage } from './schema.ts';

/** Collects the fields missing from the tables, such as `v1.PodSpec field 57`. */
type Strangers = Set<string>;

/**
 * The part of an object that is built: all, all but `metadata.managedFields`, or only the rest of `metadata`. The other
 * fields are still checked, and their unknown fields are reported.
 */
export type KeptPart = 'all' | 'served' | 'metadata';

/**
 * Decodes `bytes`, adds the fields to the object `into` and returns that object. If `CorruptError` is thrown, `into`
 * keeps the fields decoded up to that point.
 */
export function decodeKubeObject(
  message: KubeMessage,
  bytes: Uint8Array,
  into: JsonObject,
  strangers: Strangers,
  kept: KeptPart = 'all',
): JsonObject {
  new Decoder(new Cursor(bytes), strangers, kept).message(message, { end: bytes.length, depth: 0, into });
  return into;
}

interface Target {
  /** Index of the end of the message in the cursor's bytes. */
  end: number;
  depth: number;
  /** Undefined if the fields are only checked. */
  into: JsonObject | undefined;
}

class Decoder {
  readonly #cursor: Cursor;
  readonly #strangers: Strangers;
  readonly #kept: KeptPart;

  constructor(cursor: Cursor, strangers: Strangers, kept: KeptPart) {
    this.#kept = kept;
    this.#cursor = cursor;
    this.#strangers = strangers;
  }

  message(message: KubeMessage, { end, depth, into }: Target): void {
    const cursor = this.#cursor;
    checkDepth(cursor, depth);
    while (cursor.at < end) {
      const tag = readTag(cursor);
      const field = message.byNumber.get(tag >>> 3);
      if (field) this.#field(field, tag & 7, depth, this.#isKept(field, depth) ? into : undefined);
      else {
        skipField(cursor, tag);
        this.#strangers.add(`${message.name} field ${tag >>> 3}`);
      }
    }
    this.#assertAt(end);
    if (into) for (const name of message.nullable) if (into[name] === undefined) into[name] = null;
  }

  #isKept({ name }: KubeField, depth: number): boolean {
    if (depth === 0) return this.#kept !== 'metadata' || name === 'metadata';
    return depth > 1 || this.#kept === 'all' || name !== 'managedFields';
  }

  #assertAt(end: number): void {
    if (this.#cursor.at === end) return;
    throw new CorruptError('proto.malformed', 'a field ends beyond its message', {
      where: this.#cursor.where(end),
    });
  }

  #field(field: KubeField, wireType: number, depth: number, into: JsonObject | undefined): void {
    const { name, shape, kind, presence } = field;
    if (shape === 'list') {
      this.#items(kind, wireType, depth, into && ((into[name] ??= []) as JsonValue[]));
      return;
    }
    this.#expect(wireType, shape !== 'map' && isVarint(kind) ? WIRE_TYPE.varint : WIRE_TYPE.bytes);
    if (shape === 'map') this.#entry(kind, depth, into && ((into[name] ??= emptyObject()) as JsonObject));
    else if (shape === 'inline') this.#within(kind, depth, into);
    else if (!into) this.#check(kind, depth);
    else {
      const value = this.#value(kind, depth, into[name]);
      if (presence === 'filled' && value === SCALARS[kind]?.zero) delete into[name];
      else into[name] = value;
    }
  }

  #expect(wireType: number, expected: number): void {
    if (wireType === expected) return;
    throw new CorruptError('proto.malformed', `wire type ${wireType} where ${expected} was expected`, {
      where: this.#cursor.where(),
    });
  }

  /** Appends one list item, or several if they are packed numbers. */
  #items(kind: string, wireType: number, depth: number, into: JsonValue[] | undefined): void {
    if (!isVarint(kind) || wireType === WIRE_TYPE.varint) {
      this.#expect(wireType, isVarint(kind) ? WIRE_TYPE.varint : WIRE_TYPE.bytes);
      this.#item(kind, depth, into);
      return;
    }
    this.#expect(wireType, WIRE_TYPE.bytes);
    const end = readEnd(this.#cursor);
    while (this.#cursor.at < end) this.#item(kind, depth, into);
    this.#assertAt(end);
  }

  #item(kind: string, depth: number, into: JsonValue[] | undefined): void {
    if (into) into.push(this.#value(kind, depth, undefined));
    else this.#check(kind, depth);
  }

  /** Decodes a map entry, which is a message with the key in field 1 and the value in field 2. */
  #entry(kind: string, depth: number, into: JsonObject | undefined): void {
    const cursor = this.#cursor;
    const end = readEnd(cursor);
    let key: JsonValue = '';
    let value: JsonValue | undefined;
    while (cursor.at < end) {
      const tag = readTag(cursor);
      this.#expect(tag & 7, WIRE_TYPE.bytes);
      const number = tag >>> 3;
      if (number !== 1 && number !== 2) skipField(cursor, tag);
      else if (!into) this.#check(number === 1 ? 'string' : kind, depth);
      else if (number === 1) key = this.#value('string', depth, undefined);
      else value = this.#value(kind, depth, undefined);
    }
    this.#assertAt(end);
    if (into) into[key as string] = value === undefined ? zeroOf(kind) : value;
  }

  /** Decodes a value. A message that occurs more than once is merged into `before`. */
  #value(kind: string, depth: number, before: JsonValue | undefined): JsonValue {
    const scalar = SCALARS[kind];
    if (scalar) return scalar.read(this.#cursor);
    const into = (before ?? emptyObject()) as JsonObject;
    this.#within(kind, depth, into);
    return into;
  }

  /** Like `#value`, but builds nothing. */
  #check(kind: string, depth: number): void {
    const scalar = SCALARS[kind];
    if (!scalar) this.#within(kind, depth, undefined);
    else if (scalar.check) scalar.check(this.#cursor);
    else scalar.read(this.#cursor);
  }

  #within(kind: string, depth: number, into: JsonObject | undefined): void {
    this.message(kubeMessage(kind)!, { end: readEnd(this.#cursor), depth: depth + 1, into });
  }
}

function zeroOf(kind: string): JsonValue {
  const scalar = SCALARS[kind];
  if (scalar) return scalar.zero;
  return Object.assign(emptyObject(), ...kubeMessage(kind)!.nullable.map((name) => ({ [name]: null })));
}

function isVarint(kind: string): boolean {
  return SCALARS[kind]?.isVarint === true;
}

/** Returns an object without a prototype, because keys are untrusted and may be `__proto__`. */
export function emptyObject(): JsonObject {
  return Object.create(null) as JsonObject;
}
