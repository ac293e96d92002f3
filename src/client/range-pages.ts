/**
 * Reads a range of any size in pages, at one revision. The pages are the parts of the response that a single `Range`
 * call would return: only the first has `header`, and only the last has `more` and `count`.
 */
import { TIMER_MS_MAX } from '../base/text/duration.ts';
import { compareBytes, prefixEnd } from '../base/bytes/order.ts';
import type { RangeResponse } from '../format/proto/kvpb.ts';
import { keyValue } from '../format/proto/mvccpb.ts';
import { type RangeRequest, SORT_ORDER, SORT_TARGET } from '../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import type { Client } from './client.ts';

/** Number of keys in the first page. It is small, because the size of the values is still unknown. */
const FIRST_KEY_COUNT = 64;
const KEY_COUNT_MAX = 4096;
const GROWTH_MAX = 8;
/** Intended size of a page in bytes. */
const PAGE_SIZE = 1 << 20;
/** Number of pages that the range of one request should hold at most. */
const WINDOW_PAGES_MAX = 16;

/** Yields the pages of a range. A range that is not in ascending key order is one page. */
export async function* rangePages(
  read: (request: RangeRequest) => Promise<RangeResponse>,
  request: RangeRequest,
): AsyncGenerator<RangeResponse, void> {
  const isInKeyOrder = request.sortOrder === SORT_ORDER.none && request.sortTarget === SORT_TARGET.key;
  if (!isInKeyOrder || request.countOnly || request.rangeEnd.length === 0) return yield await read(request);

  let { key, revision } = request;
  let wanted = request.limit > 0n ? Number(request.limit) : Infinity;
  let keyCount = FIRST_KEY_COUNT;
  let depth = 0;
  let count: number | undefined;
  for (;;) {
    const end = windowEnd(key, depth, request.rangeEnd);
    // After the limit is reached, a request for one key determines `more`.
    const limit = BigInt(Math.max(1, Math.min(keyCount, wanted)));
    const page = await read({ ...request, key, rangeEnd: end ?? request.rangeEnd, revision, limit });
    const { header, kvs } = page;
    const head = count === undefined && header ? { header } : {};
    count ??= page.count;
    if (revision <= 0n) revision = BigInt(header?.revision ?? 0);
    const more = kvs.length > wanted || (kvs.length === wanted && page.more);
    const next = page.more ? Buffer.concat([keyValue.decode(kvs.at(-1)!).key, Uint8Array.of(0)]) : end;
    if (more || !next) return yield { ...head, kvs: wanted === 0 ? [] : kvs, more, count };
    yield { ...head, kvs, more: false, count: 0 };

    key = next;
    wanted -= kvs.length;
    if (page.count > WINDOW_PAGES_MAX * KEY_COUNT_MAX) depth++;
    else if (!page.more && page.count < KEY_COUNT_MAX) depth = Math.max(0, depth - 1);
    if (kvs.length > 0) keyCount = nextKeyCount(kvs, keyCount);
  }
}

/**
 * Returns the end of the keys that share `depth` bytes with `key`, or undefined if the range ends first. etcd counts
 * all keys of a requested range, whatever the limit. Without this bound, the time for all pages would be quadratic.
 */
function windowEnd(key: Uint8Array, depth: number, rangeEnd: Uint8Array): Uint8Array | undefined {
  const end = prefixEnd(key.subarray(0, depth));
  const isOpen = (bound: Uint8Array): boolean => bound.length === 0 || (bound.length === 1 && bound[0] === 0);
  return !isOpen(end) && (isOpen(rangeEnd) || compareBytes(end, rangeEnd) < 0) ? end : undefined;
}

function nextKeyCount(kvs: readonly Uint8Array[], keyCount: number): number {
  const meanSize = kvs.reduce((sum, { length }) => sum + length, 0) / kvs.length;
  return Math.min(Math.ceil(PAGE_SIZE / meanSize), keyCount * GROWTH_MAX, KEY_COUNT_MAX);
}

/** Yields the pages of one `RangeStream` call. `timeoutMs` limits the wait for each page. */
export async function* streamedPages(
  client: Client,
  request: RangeRequest,
  timeoutMs: number,
): AsyncGenerator<RangeResponse, void> {
  // The stream sends its header last. A read of one key supplies it first, and fixes the revision.
  const { key, serializable } = request;
  const { header } = await client.call('Range', { key, serializable, countOnly: true }, { timeoutMs });
  const revision = request.revision > 0n ? request.revision : BigInt(header?.revision ?? 0);
  let head = header ? { header } : {};
  const late = new AbortController();
  const startTimer = (): NodeJS.Timeout => setTimeout(() => late.abort(), Math.min(timeoutMs, TIMER_MS_MAX));
  let timer = startTimer();
  try {
    for await (const { rangeResponse } of client.stream(
      'RangeStream',
      { ...request, revision },
      { signal: late.signal },
    )) {
      clearTimeout(timer);
      const { kvs = [], more = false, count = 0 } = rangeResponse ?? {};
      yield { ...head, kvs, more, count };
      head = {};
      timer = startTimer();
    }
  } catch (error) {
    throw late.signal.aborted ? new RpcError(STATUS.deadlineExceeded, 'context deadline exceeded') : error;
  } finally {
    clearTimeout(timer);
  }
}
