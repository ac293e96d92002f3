/** A server that streams a backup, or any other data that a test supplies. */
import { snapshotResponse } from '../../src/format/proto/maintenance-service.ts';
import type { Methods, Stream } from '../../src/server/transport/handler-types.ts';
import type { RpcServer } from '../../src/server/transport/rpc-server.ts';
import { startTestServer } from '../server/transport/server-under-test.ts';

export const BLOB_SIZE = 8192;

export interface Sent {
  database: Uint8Array;
  digest?: Uint8Array;
  /** Offset at which the stream ends early. */
  endsAt?: number;
}

/** Sends a database as etcd does: in blobs that carry the remaining size, then the digest as a separate message. */
export async function sendBackup(
  stream: Stream,
  { database, digest, endsAt = Infinity }: Sent,
): Promise<void> {
  await stream.receive();
  const message = (blob: Uint8Array, remainingBytes: number): Uint8Array =>
    snapshotResponse.encode({ remainingBytes, blob, version: '3.6.0' });
  for (let at = 0; at < Math.min(endsAt, database.length); at += BLOB_SIZE) {
    const blob = database.subarray(at, at + BLOB_SIZE);
    if (!stream.send(message(blob, database.length - at - blob.length))) await stream.drained();
  }
  if (digest && endsAt === Infinity) stream.send(message(digest, 0));
}

export async function startSnapshotServer(
  snapshot: (stream: Stream) => Promise<void>,
  unary: Methods['unary'] = {},
): Promise<{ server: RpcServer; endpoint: string }> {
  const server = await startTestServer({
    methods: [{ unary, stream: { '/etcdserverpb.Maintenance/Snapshot': snapshot } }],
  });
  return { server, endpoint: `http://127.0.0.1:${server.ports[0]}` };
}
