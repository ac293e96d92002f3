/** The options of `hashkv`, and its library function. */
import type { HashKVReport } from './hashkv.ts';
import { callFunction } from '../../ui/old-call.ts';
import type { Flags } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';

export const HASHKV_FLAGS = {
  rev: { kind: 'integer', min: 0, default: '0', text: 'Hash up to this revision; 0 is the latest' },
} as const satisfies Flags;

/** The options of {@link hashkv}. */
export type HashkvOptions = OptionsOf<typeof HASHKV_FLAGS>;

/** Returns the CRC-32C that a server with the same data answers to HashKV. Throws `mvcc.compacted`, `mvcc.future` and `CorruptError`. */
export function hashkv(input: string, options: HashkvOptions = {}): Promise<HashkvResult> {
  return callFunction({ flags: HASHKV_FLAGS, inputs: [input], options }, async ({ flags }, context) => {
    const { hashKV } = await import('./hashkv.ts');
    const { hash, hashRevision, compactRevision } = await hashKV(input, { revision: flags.rev }, context);
    return { hash, hashRevision, compactRevision };
  });
}

/** The report of {@link hashkv}, as `--json` prints it. */
export type HashkvResult = Pick<HashKVReport, 'hash' | 'hashRevision' | 'compactRevision'>;
