/**
 * The values that etcd stores as JSON: rows of the `members` bucket, contexts of membership changes, and `confState` in
 * the `meta` bucket. Encoding matches Go's encoding/json in field order, omitted zeros and escapes. Source: etcd v3.6
 * server/etcdserver/api/membership/member.go, cluster.go; raft v3.6 raftpb.
 */
import { CorruptError, type Where } from '../../errors.ts';
import type { MessageInit } from './field.ts';
import { type JsonObject, type JsonValue, parseJson, stringifyJson } from './json-ids.ts';
import type { ConfState } from './raftpb.ts';

/** A cluster member. `name` and `clientUrls` are empty until it first starts. */
export interface Member {
  id: bigint;
  peerUrls: string[];
  isLearner: boolean;
  name: string;
  clientUrls: string[];
}

/** The context of a membership change: the member, and whether a learner becomes a voter. */
export interface MemberChange extends Member {
  isPromote: boolean;
}

const U64_MAX = 2n ** 64n - 1n;
const utf8 = new TextEncoder();

/** Decodes a row of the `members` bucket. Like Go, it ignores unknown fields. Throws `json.malformed`. */
export function decodeMember(bytes: Uint8Array, where: Where = {}): Member {
  return memberFromJson(decodeObject(bytes, where), where);
}

/** Decodes the context of a ConfChange. See {@link encodeMember}. */
export function decodeMemberChange(bytes: Uint8Array, where: Where = {}): MemberChange {
  const object = decodeObject(bytes, where);
  return { ...memberFromJson(object, where), isPromote: flagOf(object, 'isPromote', where) };
}

/** Encodes a row of `members` or the context of a ConfChange. An empty list of peer URLs is written as null. */
export function encodeMember(member: Member | MemberChange): Uint8Array {
  return utf8.encode(
    stringifyJson({
      id: member.id,
      peerURLs: orNull(member.peerUrls),
      isLearner: member.isLearner || undefined,
      name: member.name || undefined,
      clientURLs: orAbsent(member.clientUrls),
      isPromote: ('isPromote' in member && member.isPromote) || undefined,
    }),
  );
}

/** Decodes the value of `meta/confState`. */
export function decodeConfState(bytes: Uint8Array, where: Where = {}): ConfState {
  const object = decodeObject(bytes, where);
  return {
    voters: idsOf(object, 'voters', where),
    learners: idsOf(object, 'learners', where),
    votersOutgoing: idsOf(object, 'voters_outgoing', where),
    learnersNext: idsOf(object, 'learners_next', where),
    autoLeave: flagOf(object, 'auto_leave', where),
  };
}

/**
 * Encodes the value of `meta/confState`. `auto_leave` is always written, because every etcd version that stores this
 * value writes it.
 */
export function encodeConfState(state: MessageInit<ConfState>): Uint8Array {
  return utf8.encode(
    stringifyJson({
      voters: orAbsent(state.voters),
      learners: orAbsent(state.learners),
      voters_outgoing: orAbsent(state.votersOutgoing),
      learners_next: orAbsent(state.learnersNext),
      auto_leave: state.autoLeave ?? false,
    }),
  );
}

function orAbsent(items: readonly (string | bigint)[] | undefined): JsonValue[] | undefined {
  return items === undefined || items.length === 0 ? undefined : [...items];
}

function orNull(items: readonly string[]): JsonValue[] | null {
  return items.length === 0 ? null : [...items];
}

/** Parses a JSON object. Throws `json.malformed` for anything else. */
export function decodeObject(bytes: Uint8Array | string, where: Where): JsonObject {
  const value = parseJson(bytes, where);
  return isObject(value) ? value : malformed('an object', value, where);
}

export function isObject(value: JsonValue | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function malformed(expected: string, found: JsonValue | undefined, where: Where): never {
  const shown = found === undefined ? 'nothing' : stringifyJson(found).slice(0, 60);
  throw new CorruptError('json.malformed', `JSON: expected ${expected}, found ${shown}`, { where });
}

function memberFromJson(object: JsonObject, where: Where): Member {
  return {
    id: idOf(object['id'], { ...where, field: 'id' }),
    ...raftAttributesOf(object, where),
    ...attributesOf(object, where),
  };
}

/** Extracts the raft attributes of a member. */
export function raftAttributesOf(object: JsonObject, where: Where): Pick<Member, 'peerUrls' | 'isLearner'> {
  return { peerUrls: textsOf(object, 'peerURLs', where), isLearner: flagOf(object, 'isLearner', where) };
}

/** Extracts the attributes that a member publishes when it starts. */
export function attributesOf(object: JsonObject, where: Where): Pick<Member, 'name' | 'clientUrls'> {
  const name = object['name'] ?? '';
  if (typeof name !== 'string') malformed('text', name, { ...where, field: 'name' });
  return { name, clientUrls: textsOf(object, 'clientURLs', where) };
}

function idOf(value: JsonValue | undefined, where: Where): bigint {
  const isWhole = typeof value === 'bigint' || (typeof value === 'number' && Number.isSafeInteger(value));
  const id = isWhole ? BigInt(value) : -1n;
  return id >= 0n && id <= U64_MAX ? id : malformed('a 64-bit id', value, where);
}

function idsOf(object: JsonObject, name: string, where: Where): bigint[] {
  return listOf(object, name, where).map((item) => idOf(item, { ...where, field: name }));
}

function textsOf(object: JsonObject, name: string, where: Where): string[] {
  return listOf(object, name, where).map((item) =>
    typeof item === 'string' ? item : malformed('text', item, { ...where, field: name }),
  );
}

function listOf(object: JsonObject, name: string, where: Where): JsonValue[] {
  const value = object[name] ?? [];
  return Array.isArray(value) ? value : malformed('a list', value, { ...where, field: name });
}

function flagOf(object: JsonObject, name: string, where: Where): boolean {
  const value = object[name] ?? false;
  return typeof value === 'boolean' ? value : malformed('true or false', value, { ...where, field: name });
}
