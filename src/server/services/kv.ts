/**
 * The KV service. Reads are served directly from the state, which is durable and, with a single member, always
 * current. A large read runs in slices, at the revision of its first slice.
 * etcd v3.6 server/etcdserver/api/v3rpc/key.go, v3_server.go.
 */
import { type Meter, runInSlices, type Steps } from '../../base/work/steps.ts';
import {
  compactionResponse,
  type DeleteRangeResponse,
  deleteRangeResponse,
  type PutResponse,
  putResponse,
  rangeResponse,
  type TxnResponse,
  txnResponse,
} from '../../format/proto/kvpb.ts';
import {
  compactionRequest,
  deleteRangeRequest,
  putRequest,
  rangeRequest,
  type RangeRequest,
  type TxnRequest,
  txnRequest,
} from '../../format/proto/rpcpb.ts';
import { costOf } from '../../store/apply/quota.ts';
import { readRange } from '../../store/apply/range.ts';
import { readTxn } from '../../store/apply/txn.ts';
import { type Access, type Caller } from '../auth/access.ts';
import type { Core } from '../core.ts';
import type { RequestStats } from '../monitor/stats.ts';
import type { Call, Methods } from '../transport/handler-types.ts';
import { checkDelete, checkPut, checkRange, checkTxn } from './kv-checks.ts';
import { unary } from './method.ts';
import { encodeRange, encodeRanges } from './read-replies.ts';

export interface KvOptions {
  access: Access;
  stats: RequestStats;
  /** Maximum number of operations in one list of a transaction. */
  txnOperationsMax: number;
  /** Raises the alarm and throws NOSPACE if `bytes` would exceed the quota. */
  admit: (bytes: number) => Promise<void> | undefined;
}

const SERVICE = '/etcdserverpb.KV';

export function kvService(core: Core, { access, stats, txnOperationsMax, admit }: KvOptions): Methods {
  // The generators are declared once, because V8 creates a prototype for each new generator function.
  function* rangeReply(request: RangeRequest, caller: Caller, meter: Meter): Steps<Uint8Array> {
    caller.checkRead(request);
    const header = core.header();
    const answer = yield* core.keys.pinned((held) =>
      stats.ranges.timeSteps(readRange(core.keys, request, { meter, held })),
    );
    caller.requireCurrent();
    return yield* encodeRange({ ...answer, header }, meter);
  }
  function* txnReply(txn: TxnRequest, caller: Caller, meter: Meter): Steps<Uint8Array> {
    caller.check('txn', { txn });
    const header = core.header();
    const answer = yield* core.keys.pinned((held) => readTxn(core.keys, txn, { meter, held }));
    caller.requireCurrent();
    return yield* encodeRanges({ ...answer, header }, meter);
  }
  const proposeTxn = async (txn: TxnRequest, call: Call): Promise<TxnResponse> => {
    const caller = await access.callerOf(call);
    await admit(costOf({ txn }));
    const { response, revision } = await core.propose({ txn, header: caller.signature });
    return { ...(response as TxnResponse), header: core.header(revision) };
  };
  return {
    unary: {
      [`${SERVICE}/Range`]: unary(rangeRequest, rangeResponse, (request, call) => {
        checkRange(request);
        return stats
          .of('range')
          .time(() =>
            access.as(call, (caller) => runInSlices(call, (meter) => rangeReply(request, caller, meter))),
          );
      }),

      [`${SERVICE}/Put`]: unary(putRequest, putResponse, async (put, call) => {
        checkPut(put);
        await admit(costOf({ put }));
        const caller = await access.callerOf(call);
        const { response, revision } = await core.propose({ put, header: caller.signature });
        return { ...(response as PutResponse), header: core.header(revision) };
      }),

      [`${SERVICE}/DeleteRange`]: unary(
        deleteRangeRequest,
        deleteRangeResponse,
        async (deleteRange, call) => {
          checkDelete(deleteRange);
          const caller = await access.callerOf(call);
          const { response, revision } = await core.propose({ deleteRange, header: caller.signature });
          return { ...(response as DeleteRangeResponse), header: core.header(revision) };
        },
      ),

      [`${SERVICE}/Txn`]: unary(txnRequest, txnResponse, (txn, call) => {
        checkTxn(txn, txnOperationsMax);
        if (!isReadOnly(txn)) return proposeTxn(txn, call);
        return stats
          .of('readonlyTxn')
          .time(() =>
            access.as(call, (caller) => runInSlices(call, (meter) => txnReply(txn, caller, meter))),
          );
      }),

      [`${SERVICE}/Compact`]: unary(compactionRequest, compactionResponse, async (compaction) => {
        const { revision, compacted } = await core.propose({ compaction });
        if (compaction.physical) await compacted;
        return { header: core.header(revision) };
      }),
    },
  };
}

/** Returns whether a transaction only reads. A nested transaction always counts as a write. */
function isReadOnly({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(({ requestRange }) => requestRange !== undefined);
}
