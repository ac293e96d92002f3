/** A worker thread of the program: runs the module that `spawnWorker` has named. */
import { workerData } from 'node:worker_threads';
import type { WorkerName } from '../base/work/program.ts';

const WORKERS: Record<WorkerName, () => Promise<unknown>> = {
  sha256: () => import('../base/hash/sha256-worker.ts'),
  history: () => import('../check/history-worker.ts'),
  damage: () => import('../replay/damage-worker.ts'),
  password: () => import('../server/auth/password-worker.ts'),
};

void WORKERS[workerData as WorkerName]();
