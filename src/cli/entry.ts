/** Entry point of the program. Its workers start the same file. */
import { isMainThread } from 'node:worker_threads';

void (isMainThread ? import('./main.ts') : import('./worker.ts'));
