/**
 * `KV.RangeStream` of etcd 3.7: the answer to a range in chunks, all read at one revision.
 * Source: etcd v3.7 server/etcdserver/v3_server.go, api/v3rpc/key.go.
 */
import { runInSlices, type Steps } from '../../base/work/steps.ts';
import type { MessageInit } from '../../format/proto/field.ts';
import { type RangeResponse, rangeStreamResponse, type ResponseHeader } from '../../format/proto/kvpb.ts';
import { type RangeRequest, rangeRequest, SORT_ORDER } from '../../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { planOf } from '../../store/apply/range-plan.ts';
import { type ReadContext, readRange } from '../../store/apply/range.ts';
import { viewKeyValue, withoutValue } from '../../store/mvcc/key-value.ts';
import { assertAmong, rangeOf } from '../../store/mvcc/store.ts';
import type { Version } from '../../store/versions.ts';
import type { Access } from '../auth/access.ts';
import type { Core } from '../core.ts';
import { emulationOf } from '../emulation.ts';
import type { RequestStats } from '../monitor/stats.ts';
import type { Methods } from '../transport/handler-types.ts';
import { checkRange } from './kv-checks.ts';
import { sendWaiting, serverStream } from './method.ts';

/** A chunk is sent once the values that were read for it reach this size. */
const CHUNK_BYTES = 1 << 20;

/** The state of a stream between two chunks. */
interface Progress {
  header: ResponseHeader;
  /** Number of keys in the range. */
  count: number;
  /** Number of keys that are still to be sent, and the lower bound of the next one. */
  left: number;
  key: Uint8Array;
}

interface Chunk {
  rangeResponse: MessageInit<RangeResponse>;
  /** Undefined after the last chunk. */
  next?: Progress;
}

/** Returns the method. It answers UNIMPLEMENTED if an older etcd is emulated. */
export function rangeStreamService(
  core: Core,
  { access, emulated, stats }: { access: Access; emulated: Version; stats: RequestStats },
): Methods {
  const handler = serverStream(rangeRequest, async (request, call) => {
    checkStreamable(request, emulated);
    const caller = await access.callerOf(call);
    caller.checkRead(request);
    let progress: Progress | undefined;
    for (let isLast = false; !isLast; isLast = !progress) {
      const message = await runInSlices(call, function* (meter) {
        const { rangeResponse, next } = yield* core.keys.pinned((held) =>
          stats.ranges.timeSteps(readChunk(core, request, { progress, meter, held })),
        );
        progress = next;
        return rangeStreamResponse.encode({ rangeResponse });
      });
      await sendWaiting(call, message);
      if (call.signal.aborted) return;
    }
    caller.requireCurrent();
  });
  return { stream: { '/etcdserverpb.KV/RangeStream': handler } };
}

function checkStreamable(request: RangeRequest, emulated: Version): void {
  if (!emulationOf(emulated).hasRangeStream)
    throw new RpcError(STATUS.unimplemented, 'unknown method RangeStream for service etcdserverpb.KV');
  checkRange(request);
  const { rank, isDescending, isWanted } = planOf(request);
  if (request.sortOrder !== SORT_ORDER.none && (rank !== 'key' || isDescending))
    throw new RpcError(STATUS.unimplemented, 'RangeStream does not support custom sort orders');
  if (isWanted) throw new RpcError(STATUS.unimplemented, 'RangeStream does not support revision filters');
}

/**
 * Reads the next chunk of the response. Throws `mvcc.future` for a future revision, and `mvcc.compacted` if the
 * revision was compacted since the previous chunk.
 */
function* readChunk(
  core: Core,
  request: RangeRequest,
  { progress, ...reading }: Required<ReadContext> & { progress: Progress | undefined },
): Steps<Chunk> {
  const header = progress?.header ?? core.header();
  const { rank, limit } = planOf(request);
  // Send a count, or a result that is not sorted by key, as a single chunk. etcd differs: if the request has a sort
  // target but no sort order, it sorts each chunk separately.
  if (request.countOnly || rank !== 'key')
    return { rangeResponse: { ...(yield* readRange(core.keys, request, reading)), header } };

  const range = rangeOf(request.key, request.rangeEnd);
  const at = {
    revision: request.revision > 0n ? Number(request.revision) : header.revision,
    meter: reading.meter,
  };
  assertAmong(reading.held, at.revision);
  const count = progress?.count ?? (yield* core.keys.countInSteps(range, at));
  let left = progress?.left ?? Math.min(count, limit);
  const kvs: Uint8Array[] = [];
  let sizeBytes = 0;
  yield* core.keys.walk({ ...range, key: progress?.key ?? range.key }, at, (bytes) => {
    kvs.push(request.keysOnly ? withoutValue(bytes) : bytes);
    sizeBytes += bytes.length;
    return --left > 0 && sizeBytes < CHUNK_BYTES;
  });
  if (left === 0) return { rangeResponse: { header, kvs, more: count > limit, count } };
  const last = kvs.at(-1)!;
  const { keyStart, keyEnd } = viewKeyValue(last);
  const key = Buffer.concat([last.subarray(keyStart, keyEnd), Uint8Array.of(0)]);
  return { rangeResponse: { kvs }, next: { header, count, left, key } };
}
