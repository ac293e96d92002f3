/** Copies a large file in a worker thread, while the main thread checks it. */
import { addAbortListener, once } from 'node:events';
import { fstatSync } from 'node:fs';
import { spawnWorker } from '../work/program.ts';
import { isWorthWorker, startJob } from '../work/worker-job.ts';

/** Descriptors belong to the process, so the worker can use them. */
export interface CopyRequest {
  from: number;
  to: number;
  sizeBytes: number;
}

/** Returns whether the worker has copied all. It has stopped using both descriptors by then. */
export async function copyInWorker(from: number, to: number, signal?: AbortSignal): Promise<boolean> {
  const request: CopyRequest = { from, to, sizeBytes: fstatSync(from).size };
  if (!isWorthWorker(request.sizeBytes)) return false;
  const worker = spawnWorker('copy');
  using job = startJob<boolean>(worker, request);
  using _ = signal && addAbortListener(signal, () => job.cancel());
  return await Promise.race([job.result, once(worker, 'exit').then(() => false)]);
}
