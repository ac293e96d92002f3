import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromLatin1, latin1 } from '../../src/base/bytes/order.ts';
import { rangePages } from '../../src/client/range-pages.ts';
import { type RangeResponse, rangeResponse } from '../../src/format/proto/kvpb.ts';
import { keyValue } from '../../src/format/proto/mvccpb.ts';
import { type RangeRequest, rangeRequest } from '../../src/format/proto/rpcpb.ts';
import * as fc from '../support/fast-check.ts';

/**
 * Answers `Range` from a list of keys. Its revision advances with each call. The key at index i has revision i % 10.
 */
class Store {
  readonly requests: RangeRequest[] = [];
  /** Sum of the numbers of keys in all requested ranges. */
  countedKeys = 0;
  readonly #keys: readonly string[];
  readonly #kvs: readonly Uint8Array[];

  constructor(keys: readonly string[], value = new Uint8Array()) {
    this.#keys = keys.toSorted();
    this.#kvs = this.#keys.map((key) => keyValue.encode({ key: fromLatin1(key), value }));
  }

  #indexOf(key: string): number {
    let [low, high] = [0, this.#keys.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  readonly read = async (request: RangeRequest): Promise<RangeResponse> => {
    const header = { clusterId: 1n, memberId: 2n, revision: 7 + this.requests.length, raftTerm: 3 };
    this.requests.push(request);
    const first = this.#indexOf(latin1(request.key));
    const end =
      latin1(request.rangeEnd) === '\0' ? this.#keys.length : this.#indexOf(latin1(request.rangeEnd));
    const limit = Number(request.limit) || Infinity;
    const kvs: Uint8Array[] = [];
    for (let at = first; at < end && kvs.length <= limit; at++)
      if (at % 10 >= request.minModRevision) kvs.push(this.#kvs[at]!);
    const count = Math.max(0, end - first);
    this.countedKeys += count;
    return { header, kvs: kvs.slice(0, limit), more: kvs.length > limit, count };
  };
}

function requestOf(key: string, end: string, rest: Partial<RangeRequest> = {}): RangeRequest {
  return {
    ...rangeRequest.decode(new Uint8Array()),
    key: fromLatin1(key),
    rangeEnd: fromLatin1(end),
    ...rest,
  };
}

async function pagesOf(store: Store, request: RangeRequest): Promise<RangeResponse[]> {
  store.requests.length = store.countedKeys = 0;
  const pages: RangeResponse[] = [];
  for await (const page of rangePages(store.read, request)) pages.push(page);
  return pages;
}

async function assertSameAsOneCall(store: Store, request: RangeRequest): Promise<void> {
  store.requests.length = 0;
  const whole = rangeResponse.encode(await store.read(request));
  const pages = await pagesOf(store, request);
  assert.ok(Buffer.concat(pages.map((page) => rangeResponse.encode(page))).equals(whole));
}

test('the pages add up to the response of one call', async () => {
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\xff'), minLength: 1, maxLength: 6 });
  const keys = fc.uniqueArray(key, { maxLength: 200, size: 'max' });
  await fc.assert(
    fc.property(keys, key, key, fc.nat(150), fc.nat(10), (all, start, end, limit, min) =>
      assertSameAsOneCall(
        new Store(all),
        requestOf(start, end, { limit: BigInt(limit), minModRevision: BigInt(min) }),
      ),
    ),
  );
});

test('reads every later page at the revision of the first', async () => {
  const store = new Store(Array.from({ length: 700 }, (_, at) => `k${at}`));
  const revisions = async (revision: bigint): Promise<bigint[]> => {
    await pagesOf(store, requestOf('k', 'l', { revision }));
    return store.requests.map((request) => request.revision);
  };
  assert.deepEqual(await revisions(0n), [0n, 7n, 7n]);
  assert.deepEqual(await revisions(5n), [5n, 5n, 5n]);
});

test('reads fewer keys at a time if the values are large', async () => {
  const store = new Store(
    Array.from({ length: 100 }, (_, at) => `k${at}`),
    new Uint8Array(128 << 10),
  );
  const sizes = (await pagesOf(store, requestOf('k', 'l'))).map(({ kvs }) => kvs.length);
  assert.deepEqual(sizes, [64, 8, 8, 8, 8, 4]);
});

test('bounds the ranges of a large read, so that the server counts few keys', async () => {
  const groups = ['\0', 'a', 'b', 'c', 'd', 'e', 'f', '\xff'];
  const store = new Store(
    groups.flatMap((group) => Array.from({ length: 20_000 }, (_, at) => `${group}\xff${at}`)),
  );
  await assertSameAsOneCall(store, requestOf('\0', '\0'));
  // Without bounds, the 40 pages would count 3,400,000 keys.
  assert.ok(store.countedKeys < 1_500_000, `${store.countedKeys} keys`);
  assert.ok(store.requests.length < 60, `${store.requests.length} requests`);
  // These limits end exactly at the bound of a request.
  await assertSameAsOneCall(store, requestOf('\0', 'e\xff5', { limit: 20_000n }));
  await assertSameAsOneCall(store, requestOf('\0', 'e\xff5', { limit: 4000n, minModRevision: 9n }));
});
