/**
 * `KV.RangeStream` of etcd 3.7: the answer to a range in chunks, all read at one revision.
 * Source: etcd v3.7 server/etcdserver/v3_server.go, api/v3rpc/key.go.
 */
import { setImmediate } from 'node:timers/promises';
import type { MessageInit } from '../../format/proto/field.ts';
import { type RangeResponse, rangeStreamResponse } from '../../format/proto/kvpb.ts';
import { type RangeRequest, rangeRequest, SORT_ORDER } from '../../format/proto/rpcpb.ts';
import type { Methods } from '../../rpc/handler-types.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { planOf } from '../../store/apply/range-plan.ts';
import { answerRange } from '../../store/apply/range.ts';
import { withoutValue } from '../../store/mvcc/key-value.ts';
import { rangeOf } from '../../store/mvcc/key-values.ts';
import { compareVersions, type Version } from '../../store/schema/buckets.ts';
import type { Access } from '../auth/access.ts';
import type { Core } from '../core.ts';
import type { RequestStats } from '../monitor/stats.ts';
import { checkRange } from './kv-checks.ts';
import { sendWaiting, serverStream } from './method.ts';

/** A chunk is sent once the values that were read for it reach this size. */
const CHUNK_BYTES = 1 << 20;
const KEYS_PER_READ = 8;

/** Returns the method. It answers UNIMPLEMENTED if an older etcd is emulated. */
export function rangeStreamService(
  core: Core,
  { access, emulated, stats }: { access: Access; emulated: Version; stats: RequestStats },
): Methods {
  const handler = serverStream(rangeRequest, async (request, call) => {
    checkStreamable(request, emulated);
    const caller = await access.callerOf(call);
    caller.checkRead(request);
    const chunks = chunksOf(core, request);
    for (let isLast = false; !isLast;) {
      const { value: rangeResponse, done } = stats.ranges.time(() => chunks.next());
      isLast = done === true;
      await sendWaiting(call, rangeStreamResponse.encode({ rangeResponse }));
      // Yield to the event loop after each chunk. Otherwise a fast client would keep other calls from running.
      await setImmediate();
      if (call.signal.aborted) return;
    }
    caller.requireCurrent();
  });
  return { stream: { '/etcdserverpb.KV/RangeStream': handler } };
}

function checkStreamable(request: RangeRequest, emulated: Version): void {
  if (compareVersions(emulated, '3.7') < 0)
    throw new RpcError(STATUS.unimplemented, 'unknown method RangeStream for service etcdserverpb.KV');
  checkRange(request);
  const { rank, isDescending, isWanted } = planOf(request);
  if (request.sortOrder !== SORT_ORDER.none && (rank !== 'key' || isDescending))
    throw new RpcError(STATUS.unimplemented, 'RangeStream does not support custom sort orders');
  if (isWanted) throw new RpcError(STATUS.unimplemented, 'RangeStream does not support revision filters');
}

/**
 * Yields the response to a range request in chunks, and returns the last chunk. Throws `mvcc.future` for a future
 * revision, and `mvcc.compacted` if the revision is compacted before the last chunk has been read.
 */
function* chunksOf(
  core: Core,
  request: RangeRequest,
): Generator<MessageInit<RangeResponse>, MessageInit<RangeResponse>> {
  const header = core.header();
  const { rank, limit } = planOf(request);
  // Send a count, or a result that is not sorted by key, as a single chunk. etcd differs: if the request has a sort
  // target but no sort order, it sorts each chunk separately.
  if (request.countOnly || rank !== 'key') return { ...answerRange(core.keys, request), header };

  const range = rangeOf(request.key, request.rangeEnd);
  const revision = request.revision > 0n ? Number(request.revision) : header.revision;
  const count = core.keys.count(range, { revision });
  let { key } = range;
  let kvs: Uint8Array[] = [];
  let sizeBytes = 0;
  for (let left = Math.min(count, limit); left > 0; left -= KEYS_PER_READ) {
    if (sizeBytes >= CHUNK_BYTES) {
      yield { kvs };
      kvs = [];
      sizeBytes = 0;
    }
    const found = core.keys.range({ ...range, key }, { revision, limit: Math.min(left, KEYS_PER_READ) });
    for (const { bytes } of found) {
      kvs.push(request.keysOnly ? withoutValue(bytes) : bytes);
      sizeBytes += bytes.length;
    }
    key = Buffer.from(`${found.at(-1)!.key}\0`, 'latin1');
  }
  return { header, kvs, more: count > limit, count };
}
