/** Calls of the KV and Lease services, with decoded responses. */
import { prefixEnd } from '../base/bytes/order.ts';
import { ToolError } from '../errors.ts';
import { type Event, event, type KeyValue, keyValue } from '../format/proto/mvccpb.ts';
import { RpcError } from '../rpc/status.ts';
import type { RequestOptions } from './attempts.ts';
import type { Client } from './client.ts';

/** Decodes an item of `kvs` or `prevKvs`. Responses leave these encoded. */
export const decodeKeyValue = (bytes: Uint8Array): KeyValue => keyValue.decode(bytes);

/** Decodes an item of a watch response's `events`. */
export const decodeEvent = (bytes: Uint8Array): Event => event.decode(bytes);

/** Returns the fields of a request that select all keys with a prefix. The empty prefix selects every key. */
export function prefixRange(prefix: string | Uint8Array): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = Buffer.from(prefix);
  const orZero = (bytes: Uint8Array): Uint8Array => (bytes.length > 0 ? bytes : Uint8Array.of(0));
  return { key: orZero(key), rangeEnd: orZero(prefixEnd(key)) };
}

/**
 * Reads single keys at one revision, by default the newest. The result has an item for each key, which is undefined if
 * the key is absent.
 */
export async function readKeys(
  client: Client,
  keys: readonly Uint8Array[],
  revision = 0,
  options: RequestOptions = {},
): Promise<{ found: Array<KeyValue | undefined>; revision: number; clusterId: bigint }> {
  const success = keys.map((key) => ({ requestRange: { key, revision: BigInt(revision) } }));
  const { header, responses } = await client.call('Txn', { success }, options);
  const found = responses
    .map(({ responseRange }) => responseRange?.kvs[0])
    .map((bytes) => bytes && keyValue.decode(bytes));
  return { found, revision: header?.revision ?? 0, clusterId: header?.clusterId ?? 0n };
}

/** Grants a lease, and returns the id that the server chose. */
export async function grantLease(client: Client, ttlSeconds: number): Promise<bigint> {
  return (await client.call('LeaseGrant', { ttl: BigInt(ttlSeconds) })).id;
}

/** Returns whether the lease still exists. */
export async function hasLease(client: Client, id: bigint): Promise<boolean> {
  return (await client.call('LeaseTimeToLive', { id })).grantedTtl > 0n;
}

const TOO_LARGE = /too many operations|request is too large|message larger than max/;

/** Returns whether the server rejected a request for its size or its number of operations. */
export const isTooLarge = (error: unknown): error is ToolError =>
  error instanceof ToolError && TOO_LARGE.test(error.message);

/** Sends the items in one request. Halves the request as often as the server's limits require. */
export async function inParts<T, R>(
  items: readonly T[],
  send: (part: readonly T[]) => Promise<R[]>,
): Promise<R[]> {
  try {
    return await send(items);
  } catch (error) {
    if (items.length === 1 || !isTooLarge(error)) throw error;
    const half = items.length >>> 1;
    return [...(await inParts(items.slice(0, half), send)), ...(await inParts(items.slice(half), send))];
  }
}

/** Returns whether the server has rejected a call with this text. etcd's protocol has no other code for it. */
export function isEtcdError(
  error: unknown,
  text: 'lease not found' | 'has been compacted' | 'permission denied',
): boolean {
  return error instanceof RpcError && error.message.includes(text);
}
