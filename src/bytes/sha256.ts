/** Computes the SHA-256 of a file's prefix. Large files are hashed concurrently in a worker thread. */
import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import type { Worker } from 'node:worker_threads';
import { type ErrorCode, ToolError } from '../errors.ts';
import { spawnWorker } from './embedded.ts';
import { openFile, type Source } from './source.ts';

/** Read size in bytes. A chunk is small enough to stay in the CPU cache of one core. */
const CHUNK_SIZE = 128 << 10;
/** Minimum input size for using a worker. Starting one takes about as long as hashing this many bytes. */
const WORKER_MIN_BYTES = 16 << 20;

/** Returns the SHA-256 of the first `length` bytes of `source`, using constant memory. */
export function sha256Of(source: Source, length: number): Uint8Array {
  const hash = createHash('sha256');
  const chunk = new Uint8Array(Math.min(CHUNK_SIZE, length));
  for (let offset = 0; offset < length; offset += chunk.length) {
    const part = chunk.subarray(0, Math.min(chunk.length, length - offset));
    source.readInto(offset, part);
    hash.update(part);
  }
  return hash.digest();
}

/** Request sent to the worker. */
export interface DigestRequest {
  path: string;
  length: number;
}
export type DigestAnswer = { digest: Uint8Array } | { code: ErrorCode; message: string };

/** A digest that is being computed. */
export interface PendingDigest {
  result: Promise<Uint8Array>;
  /** Cancels hashing. `result` then never settles. */
  cancel(): void;
}

const startWorker = (): Worker => spawnWorker(new URL('./sha256-worker.js', import.meta.url));

/** An idle worker that was started in advance. */
let waiting: Worker | undefined;

/** Starts a worker for the next `startSha256` if the file is large enough to need one. Never throws. */
export function prepareSha256(path: string): void {
  if (waiting || sizeOf(path) < WORKER_MIN_BYTES) return;
  waiting = startWorker();
  waiting.unref();
}

/** Returns the size of the file, or 0 on error. The error is reported later, when the file is opened. */
function sizeOf(path: string): number {
  try {
    return statSync(path).size;
  } catch {
    return 0;
  }
}

function takeWorker(): Worker {
  const worker = waiting ?? startWorker();
  waiting = undefined;
  worker.ref();
  return worker;
}

/** Starts hashing the first `length` bytes of the file. */
export function startSha256(request: DigestRequest): PendingDigest {
  if (request.length < WORKER_MIN_BYTES) {
    const result = hashNow(request);
    result.catch(() => {});
    return { result, cancel() {} };
  }
  const worker = takeWorker();
  worker.postMessage(request);
  const result = new Promise<Uint8Array>((resolve, reject) => {
    worker.once('message', (answer: DigestAnswer) => {
      if ('digest' in answer) resolve(answer.digest);
      else reject(new ToolError(answer.code, answer.message, { where: { file: request.path } }));
    });
    worker.once('error', (error) => reject(error));
  });
  // Avoids an unhandled rejection when no caller awaits the promise.
  result.catch(() => {});
  return {
    result,
    cancel() {
      worker.terminate().catch(() => {});
    },
  };
}

/** Hashes synchronously. Returns a promise so that errors surface the same way as from the worker. */
async function hashNow({ path, length }: DigestRequest): Promise<Uint8Array> {
  const source = openFile(path);
  try {
    return sha256Of(source, length);
  } finally {
    source.close();
  }
}
