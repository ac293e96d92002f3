/** Keeps the work of a command on the main thread. */
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { mock } from 'node:test';

/** Makes the process look as if it had one core, until the result is disposed of. */
export function useOneCore(): Disposable {
  const cores = mock.method(os, 'availableParallelism', () => 1);
  syncBuiltinESMExports();
  return {
    [Symbol.dispose]() {
      cores.mock.restore();
      syncBuiltinESMExports();
    },
  };
}
