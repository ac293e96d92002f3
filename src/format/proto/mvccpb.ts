/** Rows of the `key` bucket (etcd v3.6 api/mvccpb/kv.proto); proto3. */
import { bytes, choice, count, embed, int64 } from './field.ts';
import { message, type Value } from './message.ts';

/**
 * One revision of a key. A tombstone holds only `key`. The empty message is valid: a restore writes it when it bumps
 * the revision.
 */
export const keyValue = message('mvccpb.KeyValue', {
  key: bytes(1),
  createRevision: count(2),
  modRevision: count(3),
  version: count(4),
  value: bytes(5),
  lease: int64(6),
});
/** One version of a key, as `mvccpb.KeyValue`. */
export type KeyValue = Value<typeof keyValue>;

/** Values of `type` in an {@link Event}. */
export const EVENT_TYPE = { put: 0, delete: 1 } as const;

export const event = message('mvccpb.Event', {
  type: choice(1, ['PUT', 'DELETE']),
  kv: embed(2, keyValue),
  prevKv: embed(3, keyValue),
});
/** One change of a key, as `mvccpb.Event`. */
export type Event = Value<typeof event>;
