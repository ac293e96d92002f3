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
 * Decodes `bytes`, adds the fields to the object `into` and returns that object. If `CorruptError` is thrown, `into`
 * keeps the fields decoded up to that point.
 */
export function decodeKubeObject(
  message: KubeMessage,
  bytes: Uint8Array,
  into: JsonObject,
  strangers: Strangers,
): JsonObject {
  new Decoder(new Cursor(bytes), strangers).message(message, { end: bytes.length, depth: 0, into });
  return into;
}

interface Target {
  /** Index of the end of the message in the cursor's bytes. */
  end: number;
  depth: number;
  into: JsonObject;
}

class Decoder {
  readonly #cursor: Cursor;
  readonly #strangers: Strangers;

  constructor(cursor: Cursor, strangers: Strangers) {
    this.#cursor = cursor;
    this.#strangers = strangers;
  }

  message(message: KubeMessage, { end, depth, into }: Target): void {
    const cursor = this.#cursor;
    checkDepth(cursor, depth);
    while (cursor.at < end) {
      const tag = readTag(cursor);
      const field = message.byNumber.get(tag >>> 3);
      if (field) this.#field(field, tag & 7, depth, into);
      else {
        skipField(cursor, tag);
        this.#strangers.add(`${message.name} field ${tag >>> 3}`);
      }
    }
    this.#assertAt(end);
    for (const name of message.nullable) if (into[name] === undefined) into[name] = null;
  }

  #assertAt(end: number): void {
    if (this.#cursor.at === end) return;
    throw new CorruptError('proto.malformed', 'a field ends beyond its message', {
      where: this.#cursor.where(end),
    });
  }

  #field(field: KubeField, wireType: number, depth: number, into: JsonObject): void {
    const { name, shape, kind, presence } = field;
    if (shape === 'list') {
      this.#items(kind, wireType, depth, (into[name] ??= []) as JsonValue[]);
      return;
    }
    this.#expect(wireType, shape !== 'map' && isVarint(kind) ? WIRE_TYPE.varint : WIRE_TYPE.bytes);
    if (shape === 'map') this.#entry(kind, depth, (into[name] ??= emptyObject()) as JsonObject);
    else if (shape === 'inline') this.#within(kind, depth, into);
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
  #items(kind: string, wireType: number, depth: number, into: JsonValue[]): void {
    if (!isVarint(kind) || wireType === WIRE_TYPE.varint) {
      this.#expect(wireType, isVarint(kind) ? WIRE_TYPE.varint : WIRE_TYPE.bytes);
      into.push(this.#value(kind, depth, undefined));
      return;
    }
    this.#expect(wireType, WIRE_TYPE.bytes);
    const end = readEnd(this.#cursor);
    while (this.#cursor.at < end) into.push(this.#value(kind, depth, undefined));
    this.#assertAt(end);
  }

  /** Decodes a map entry, which is a message with the key in field 1 and the value in field 2. */
  #entry(kind: string, depth: number, into: JsonObject): void {
    const cursor = this.#cursor;
    const end = readEnd(cursor);
    let key: JsonValue = '';
    let value: JsonValue | undefined;
    while (cursor.at < end) {
      const tag = readTag(cursor);
      this.#expect(tag & 7, WIRE_TYPE.bytes);
      if (tag >>> 3 === 1) key = this.#value('string', depth, undefined);
      else if (tag >>> 3 === 2) value = this.#value(kind, depth, undefined);
      else skipField(cursor, tag);
    }
    this.#assertAt(end);
    into[key as string] = value === undefined ? zeroOf(kind) : value;
  }

  /** Decodes a value. A message that occurs more than once is merged into `before`. */
  #value(kind: string, depth: number, before: JsonValue | undefined): JsonValue {
    const scalar = SCALARS[kind];
    if (scalar) return scalar.read(this.#cursor);
    const into = (before ?? emptyObject()) as JsonObject;
    this.#within(kind, depth, into);
    return into;
  }

  #within(kind: string, depth: number, into: JsonObject): void {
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
