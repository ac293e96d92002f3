/** The library function `open`. It has no command, because a process ends after one answer. */
import { callFromLibrary, throwingOnDamage } from '../../ui/call.ts';
import { iterate } from '../../ui/iterate.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import type { HeldInput, KeyReader, OpenOptions } from './reader.ts';

const DEFINITION = {
  flags: {
    rev: SHARED_FLAGS.rev,
    until: SHARED_FLAGS.until,
    backups: SHARED_FLAGS.backups,
    'wal-dir': SHARED_FLAGS['wal-dir'],
  },
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  load: async () => (await import('./reader.ts')).holdInput,
  skipsDamage: true,
} as const;

/**
 * Opens one state of an input, to read many keys from it. The caller must close the reader. Throws like `kvGet`. Without
 * `onFinding`, damage is thrown here, because it can make any later answer wrong.
 */
export async function open(input: string, options?: OpenOptions): Promise<KeyReader> {
  const call = iterate<HeldInput>((onItem) =>
    throwingOnDamage((onFinding) => callFromLibrary(DEFINITION, [input, options], { onItem, onFinding })),
  );
  const { startReader } = await import('./reader.ts');
  return await startReader(call, { isLenient: options?.onFinding !== undefined });
}
