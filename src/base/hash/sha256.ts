/** Computes the SHA-256 of a file's prefix while the caller goes on, in a worker thread if that pays off. */
import { createHash } from 'node:crypto';
import { fstatSync, statSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import { openFile } from '../fs/source.ts';
import { spawnWorker } from '../work/program.ts';
import { Pacer } from '../work/pacer.ts';
import { isWorthWorker, type PendingJob, startJob } from '../work/worker-job.ts';

/** Read size in bytes. A chunk is small enough to stay in the CPU cache of one core. */
const CHUNK_SIZE = 128 << 10;

const GROWTH_POLL_MS = 1;

export interface DigestRequest {
  path: string;
  /** Number of bytes to hash, from the start of the file. */
  length: number;
  /** Waits for the bytes that a writer has yet to append. The caller must cancel the hash if the writer fails. */
  isGrowing?: boolean;
}

/** A digest that is being computed. */
export type PendingDigest = PendingJob<Uint8Array>;

/** Returns the SHA-256, using constant memory. Without a pacer it never yields. Throws an `io.` error. */
export async function hashFile(
  { path, length, isGrowing }: DigestRequest,
  pacer?: Pacer,
): Promise<Uint8Array> {
  using source = openFile(path);
  const hash = createHash('sha256');
  const chunk = new Uint8Array(Math.min(CHUNK_SIZE, length));
  let writtenBytes = isGrowing ? source.size : length;
  for (let offset = 0; offset < length; offset += chunk.length) {
    if (pacer?.isDue()) await pacer.yieldIfDue();
    const part = chunk.subarray(0, Math.min(chunk.length, length - offset));
    while (writtenBytes < offset + part.length) {
      await delay(GROWTH_POLL_MS);
      pacer?.check();
      writtenBytes = fstatSync(source.fd).size;
    }
    source.readInto(offset, part);
    hash.update(part);
  }
  return hash.digest();
}

/** An idle worker that was started in advance. */
let waiting: Worker | undefined;

/** Starts a worker for the next `startSha256` if the file needs one. Never throws. */
export function prepareSha256(path: string): void {
  if (waiting || !isWorthWorker(readFileSize(path))) return;
  waiting = spawnWorker('sha256');
  waiting.unref();
}

/** Returns the size of the file, or 0 on error. The error is reported later, when the file is opened. */
function readFileSize(path: string): number {
  try {
    return statSync(path).size;
  } catch {
    return 0;
  }
}

function takeWorker(): Worker {
  const worker = waiting ?? spawnWorker('sha256');
  waiting = undefined;
  worker.ref();
  return worker;
}

/** Starts hashing. Without a worker, the hash takes turns with the caller on the main thread. */
export function startSha256(request: DigestRequest): PendingDigest {
  if (isWorthWorker(request.length)) return startJob(takeWorker(), request);
  const controller = new AbortController();
  const result = hashFile(request, new Pacer({ signal: controller.signal }));
  // Avoids an unhandled rejection when no caller awaits the promise.
  result.catch(() => {});
  const cancel = (): void => controller.abort();
  return { result, cancel, [Symbol.dispose]: cancel };
}
