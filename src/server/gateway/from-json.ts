/**
 * Converts JSON to messages like etcd's gateway (protojson, discarding unknown fields). It accepts both spellings of
 * field names, 64-bit integers as numbers or strings, bytes as base64, enums by name or number, and null for unset
 * fields.
 */
import type { Field, Message } from '../../format/proto/field.ts';
import { messageOf, type NamedField, jsonNamesOf } from '../../format/proto/json-names.ts';
import type { Token } from '../../format/proto/json-tokens.ts';
import { DEPTH_MAX } from '../../format/proto/wire.ts';
import { JsonReader, protoError } from './json-reader.ts';
import { decodeBase64Field, integerOf } from './json-scalars.ts';

type Loose = Record<string, unknown>;

/** Ranges of the numeric kinds. A `count` is an int64 in the schema, but negative values are meaningless. */
const RANGES: Partial<Record<Field['kind'], readonly [least: bigint, most: bigint]>> = {
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
  count: [0n, BigInt(Number.MAX_SAFE_INTEGER)],
  uint32: [0n, 2n ** 32n - 1n],
  enum: [-(2n ** 31n), 2n ** 31n - 1n],
};
/** Protobuf type names of the field kinds that have a different name in this code base. */
const KIND_NAMES: Partial<Record<Field['kind'], string>> = { text: 'string', count: 'int64' };
const WIDE: readonly Field['kind'][] = ['int64', 'uint64'];

/** Encodes syntactically valid JSON as a protobuf message. Throws INVALID_ARGUMENT if it does not fit the schema. */
export function messageFromJson(of: Message<unknown>, json: Uint8Array): Uint8Array {
  const reader = new JsonReader(json);
  return of.encode(readMessage(reader, of, 0) as never);
}

function readMessage(reader: JsonReader, of: Message<unknown>, depth: number): Loose {
  // The nesting limit here is lower than etcd's, which is 10000.
  if (depth > DEPTH_MAX) throw protoError('exceeded max recursion depth');
  const open = reader.read();
  if (open.kind !== '{') throw reader.unexpected(open);
  const { byName } = jsonNamesOf(of);
  const value: Loose = {};
  const seen = new Set<string>();
  for (let name = reader.read(); name.kind !== '}'; name = reader.read()) {
    const named = byName.get(name.value);
    if (named === undefined) {
      reader.skip();
      continue;
    }
    const { key, field } = named;
    if (seen.has(key)) throw reader.error(name.at, `duplicate field ${name.raw}`);
    seen.add(key);
    if (reader.peek() === 'null') reader.skip();
    else if (field.isRepeated) value[key] = readList(reader, named, depth);
    else {
      const group = field.group === undefined ? undefined : `${of.name}.${field.group}`;
      if (group !== undefined && seen.has(group))
        throw reader.error(name.at, `error parsing ${name.raw}, oneof ${group} is already set`);
      if (group !== undefined) seen.add(group);
      const one = readOne(reader, named, depth);
      if (one !== undefined) value[key] = one;
    }
  }
  return value;
}

function readList(reader: JsonReader, named: NamedField, depth: number): unknown[] {
  const open = reader.read();
  if (open.kind !== '[') throw reader.unexpected(open);
  const list: unknown[] = [];
  while (reader.peek() !== ']') {
    const one = readOne(reader, named, depth);
    if (one !== undefined) list.push(one);
  }
  reader.read();
  return list;
}

/** Reads one field value. Returns undefined for an unknown enum name, which is discarded like an unknown field. */
function readOne(reader: JsonReader, { field, jsonName }: NamedField, depth: number): unknown {
  if (field.kind === 'message') return readMessage(reader, messageOf(field), depth + 1);
  const token = reader.read();
  if (field.kind === 'enum' && token.kind === 'text') {
    const number = field.names?.indexOf(token.value) ?? -1;
    return number < 0 ? undefined : number;
  }
  const value = scalarOf(field, token);
  if (value !== undefined) return value;
  const kind = KIND_NAMES[field.kind] ?? field.kind;
  throw reader.error(token.at, `invalid value for ${kind} field ${jsonName}: ${token.raw}`);
}

function scalarOf({ kind }: Field, token: Token): unknown {
  const range = RANGES[kind];
  if (range !== undefined) {
    const isNumber = token.kind === 'number' || (token.kind === 'text' && kind !== 'enum');
    const number = isNumber ? integerOf(token.value) : undefined;
    if (number === undefined || number < range[0] || number > range[1]) return undefined;
    return WIDE.includes(kind) ? number : Number(number);
  }
  if (kind === 'bool') return token.kind === 'bool' ? token.raw === 'true' : undefined;
  if (token.kind !== 'text') return undefined;
  return kind === 'bytes' ? decodeBase64Field(token.value) : token.value;
}
