/** The worker thread of `copy.ts`. */
import { readSync, writeSync } from 'node:fs';
import { serveJob } from '../work/worker-job.ts';
import type { CopyRequest } from './copy.ts';

/** See `WRITE_SIZE` in `disk.ts`. */
const CHUNK_SIZE = 64 << 10;

serveJob(({ from, to, sizeBytes }: CopyRequest): boolean => {
  const chunk = new Uint8Array(CHUNK_SIZE);
  try {
    for (let offset = 0; offset < sizeBytes;) {
      const size = readSync(from, chunk, 0, Math.min(CHUNK_SIZE, sizeBytes - offset), offset);
      if (size === 0) return false;
      offset += writeSync(to, chunk, 0, size, offset);
    }
    return true;
  } catch {
    return false;
  }
});
