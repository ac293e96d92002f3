/**
 * Runs one pass over a large file in a worker thread, beside the pass of the main thread. A worker handles a single
 * request and opens the file itself.
 */
import { availableParallelism } from 'node:os';
import { parentPort, type Worker } from 'node:worker_threads';
import { CorruptError, type ErrorCode, ToolError, type Where } from '../../errors.ts';

/** Minimum file size for a worker. Starting one takes about as long as a pass over this many bytes. */
const WORKER_MIN_BYTES = 32_000_000;

/** A job that is running. */
export interface PendingJob<Result> extends Disposable {
  result: Promise<Result>;
  /** Stops the job. `result` may then never settle. */
  cancel(): void;
}

/** The fields of a `ToolError` that cross threads. */
interface Failure {
  isCorrupt: boolean;
  code: ErrorCode;
  message: string;
  where: Where | undefined;
}

type Answer<Result> = { result: Result } | Failure;

function reviveError({ isCorrupt, code, message, where }: Failure): ToolError {
  return new (isCorrupt ? CorruptError : ToolError)(code, message, where && { where });
}

/** One promise per running job, which resolves when its worker exits. */
const running = new Set<Promise<void>>();

/** Returns whether a worker can start and pays off: the file is large, and the process may use more than one core. */
export function isWorthWorker(sizeBytes: number): boolean {
  return sizeBytes >= WORKER_MIN_BYTES && availableParallelism() > 1 && hasWorkingDirectory();
}

/** Node cannot start a worker if the working directory has been removed. */
function hasWorkingDirectory(): boolean {
  try {
    process.cwd();
    return true;
  } catch {
    return false;
  }
}

/** Resolves when a core is used by neither the main thread nor a job. */
export async function untilCoreIsFree(): Promise<void> {
  while (running.size > 0 && running.size + 1 >= availableParallelism()) await Promise.race(running);
}

/** Sends `request` to a worker that calls {@link serveJob}. The result rejects with the error of the job. */
export function startJob<Result>(worker: Worker, request: unknown): PendingJob<Result> {
  const exited = new Promise<void>((resolve) => {
    worker.once('exit', () => {
      running.delete(exited);
      resolve();
    });
  });
  running.add(exited);
  worker.postMessage(request);
  const result = new Promise<Result>((resolve, reject) => {
    worker.once('message', (answer: Answer<Result>) => {
      if ('result' in answer) resolve(answer.result);
      else reject(reviveError(answer));
    });
    worker.once('error', reject);
  });
  // Avoids an unhandled rejection when no caller awaits the promise.
  result.catch(() => {});
  const cancel = (): void => void worker.terminate().catch(() => {});
  return { result, cancel, [Symbol.dispose]: cancel };
}

/** Answers the request of {@link startJob} in a worker. */
export function serveJob(run: (request: never) => unknown): void {
  const answer = async (request: unknown): Promise<Answer<unknown>> => {
    try {
      return { result: await run(request as never) };
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      const { code, message, where } = error;
      return { isCorrupt: error instanceof CorruptError, code, message, where };
    }
  };
  parentPort?.once('message', (request: unknown) => {
    void answer(request).then((message) => parentPort?.postMessage(message));
  });
}
