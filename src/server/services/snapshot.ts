/**
 * The backup stream for `etcdctl snapshot save`: the database at the time of the call, then its SHA-256. etcd v3.6
 * server/etcdserver/api/v3rpc/maintenance.go.
 */
import { createHash } from 'node:crypto';
import { Pacer } from '../../base/work/pacer.ts';
import { snapshotRequest, snapshotResponse } from '../../format/proto/maintenance-service.ts';
import type { FileStream } from '../../store/backend/backend.ts';
import type { Core } from '../core.ts';
import type { DiskStats } from '../monitor/stats.ts';
import type { Stream, StreamHandler } from '../transport/handler-types.ts';
import { storedVersionOf } from '../versions.ts';
import { sendWaiting, serverStream } from './method.ts';

const BLOB_BYTES = 32 << 10;

interface SnapshotOptions {
  /** Whether each message includes the storage version, as it does since 3.6. */
  isVersionSent: boolean;
  stats: DiskStats;
}

export function snapshotHandler(core: Core, { isVersionSent, stats }: SnapshotOptions): StreamHandler {
  return serverStream(snapshotRequest, async (_request, call) => {
    const version = isVersionSent ? storedVersionOf(core.backend) : '';
    const view = await core.backend.openView();
    stats.openViews++;
    const startedAt = performance.now();
    try {
      const file = await view.openFile(new Pacer({ signal: call.signal }));
      const size = { 'total-bytes': file.sizeBytes, 'storage-version': version };
      core.log.info(size, 'sending database snapshot to client');
      const isSent = await sendDatabase(file, version, call);
      const took = { ...size, 'took-ms': Math.round(performance.now() - startedAt) };
      if (isSent) core.log.info(took, 'successfully sent database snapshot to client');
      else core.log.warn(took, 'the client cancelled the database snapshot');
    } catch (error) {
      // Log the error, because a backup reads every page and may be the first operation to find a damaged one.
      if (!call.signal.aborted) core.log.error({ error }, 'failed to send database snapshot to client');
      throw error;
    } finally {
      view.close();
      stats.openViews--;
      stats.backendSnapshot.observe((performance.now() - startedAt) / 1000);
    }
  });
}

/** Sends the database and its hash. Returns false if the call ended first. */
async function sendDatabase(
  { sizeBytes, chunks }: FileStream,
  version: string,
  call: Stream,
): Promise<boolean> {
  const pacer = new Pacer();
  const hash = createHash('sha256');
  let remainingBytes = sizeBytes;
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += BLOB_BYTES) {
      if (call.signal.aborted) return false;
      // A view of the chunk is enough, because encoding the message copies the bytes.
      const blob = chunk.subarray(at, at + BLOB_BYTES);
      hash.update(blob);
      remainingBytes -= blob.length;
      await sendWaiting(call, snapshotResponse.encode({ remainingBytes, blob, version }));
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  }
  if (call.signal.aborted) return false;
  await sendWaiting(call, snapshotResponse.encode({ remainingBytes: 0, blob: hash.digest(), version }));
  return true;
}
