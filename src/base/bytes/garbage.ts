/**
 * Frees dead typed arrays at once. V8 lets their memory grow in proportion to what was live before, so a phase that
 * follows a large one would add its memory to that phase's instead of reusing it.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isProgram } from '../work/program.ts';

/** Runs a full collection, which takes some milliseconds. */
export function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  setFlagsFromString('--no-expose-gc');
  // The second run waits until the first has freed its buffers in the background.
  collect();
  collect();
}

/** Growth of the typed arrays that is worth a collection. V8 waits for twice as much. */
const GROWTH_BYTES_MAX = 32 << 20;

/** Returns a function that collects if the typed arrays have grown much. It is for the pauses of a job that drops many buffers. */
export function limitGarbage(): () => Promise<void> {
  let liveBytes = process.memoryUsage().arrayBuffers;
  return async () => {
    if (process.memoryUsage().arrayBuffers < liveBytes + GROWTH_BYTES_MAX) return;
    collectGarbage();
    liveBytes = process.memoryUsage().arrayBuffers;
  };
}

/** Memory of the process from which a new table should reuse that of the dead ones. */
const LARGE_PROCESS_BYTES = 256 << 20;

/** Collects if the program has grown large. The library cannot tell its own memory from that of its host. */
export function collectIfLarge(): void {
  if (isProgram() && process.memoryUsage.rss() > LARGE_PROCESS_BYTES) collectGarbage();
}

/**
 * Stops the growth of V8's young generation in the program. A long job that keeps many small objects would grow it to
 * 64 MB, and as much again in dead buffers would wait for each of its collections.
 */
export function limitYoungGeneration(): void {
  if (isProgram()) setFlagsFromString('--semi-space-growth-factor=1');
}
