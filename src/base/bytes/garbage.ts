/**
 * Frees dead typed arrays at once. V8 lets their memory grow in proportion to what was live before, so a phase that
 * follows a large one would add its memory to that phase's instead of reusing it.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isProgram } from '../work/program.ts';

type Collector = (options?: { type: 'minor' }) => void;
let collector: Collector | undefined;

function loadCollector(): Collector {
  if (collector) return collector;
  setFlagsFromString('--expose-gc');
  collector = runInNewContext('gc') as Collector;
  setFlagsFromString('--no-expose-gc');
  return collector;
}

/** Runs a full collection, which takes some milliseconds. */
export function collectGarbage(): void {
  const collect = loadCollector();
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

/** Size of the short-lived buffers after which the young generation is collected. V8 waits for up to 64 MB. */
const PASSING_BYTES_MAX = 8 << 20;
let passingBytes = 0;

/** Counts a buffer that will be dropped soon. A job that allocates little else would not cause a collection. */
export function countPassingBuffer(sizeBytes: number): void {
  passingBytes += sizeBytes;
  if (passingBytes < PASSING_BYTES_MAX) return;
  passingBytes = 0;
  loadCollector()({ type: 'minor' });
}

/** Memory of the process from which a new table should reuse that of the dead ones. */
const LARGE_PROCESS_BYTES = 256 << 20;

/** Collects if the program has grown large. The library cannot tell its own memory from that of its host. */
export function collectIfLarge(): void {
  if (isProgram() && process.memoryUsage.rss() > LARGE_PROCESS_BYTES) collectGarbage();
}

/**
 * Stops the growth of V8's young generation in the program. A long job that keeps many small objects would grow it to
 * 64 MB.
 */
export function limitYoungGeneration(): void {
  if (isProgram()) setFlagsFromString('--semi-space-growth-factor=1');
}
