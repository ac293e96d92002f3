/** Requests that etcdctl cannot send, or only slowly. */
import { Channel } from '../../src/client/channel.ts';
import type { MessageInit, Message } from '../../src/format/proto/field.ts';
import { type RequestOp, txnRequest } from '../../src/format/proto/rpcpb.ts';
import { put } from '../store/apply/state-machine.ts';
import { text } from '../store/database-builder.ts';
import type { Target } from './etcd.ts';

/** Calls a method of package `etcdserverpb`, such as `KV/Txn`. Rejects with `RpcError`. */
export async function call<Q>(
  { endpoint }: Target,
  method: string,
  type: Message<Q>,
  request: MessageInit<Q>,
): Promise<void> {
  const channel = await Channel.connect(endpoint);
  try {
    await channel.unary(`/etcdserverpb.${method}`, type.encode(request), { timeoutMs: 60_000 });
  } finally {
    channel.close();
  }
}

/** Sends a transaction without conditions. */
export function transact(target: Target, success: Array<MessageInit<RequestOp>>): Promise<void> {
  return call(target, 'KV/Txn', txnRequest, { success });
}

export const putOp = (key: string, value = 'v'): MessageInit<RequestOp> => ({
  requestPut: put(key, value).put,
});

export const readOp = (revision: number): MessageInit<RequestOp> => ({
  requestRange: { key: text('k'), revision: BigInt(revision) },
});
