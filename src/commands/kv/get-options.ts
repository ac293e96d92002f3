/** The options of `kv get`, and its library function. */
import { Pacer } from '../../base/work/pacer.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { callListing } from '../../ui/old-call.ts';
import type { Flags } from '../../ui/flags.ts';
import { keyRangeOf } from '../../ui/key-range.ts';
import type { DamageOptions, OptionsOf } from '../../ui/options.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { type StoredKey, storedKeyOf } from '../../ui/stored-key.ts';
import { readUntil } from '../../ui/until.ts';

export const KV_GET_FLAGS = {
  prefix: SHARED_FLAGS.prefix,
  'from-key': SHARED_FLAGS['from-key'],
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

/** The options of {@link kvGet}. */
export type KvGetOptions = OptionsOf<typeof KV_GET_FLAGS> & DamageOptions;

/** Yields the live keys in byte order. Throws `mvcc.compacted`, `mvcc.future`, `CorruptError` and `io.` errors. */
export function kvGet(input: string, key: string, options: KvGetOptions = {}): AsyncIterable<StoredKey> {
  const request = { flags: KV_GET_FLAGS, inputs: [input], words: [key], options };
  return callListing(request, async ({ flags }, context, { give, sink }) => {
    const range = scanOf(keyRangeOf({ key, end: undefined }, flags));
    const until = readUntil(flags, context.notice);
    const { readState } = await import('../../replay/state.ts');
    const { KeyDirectory } = await import('../../store/mvcc/key-directory.ts');
    await readState(
      input,
      { walDir: flags['wal-dir'], revision: flags.rev, until, report: sink },
      context,
      async (state) => {
        const pacer = new Pacer({ signal: context.signal });
        using directory = await KeyDirectory.read(state.rows, {
          disk: context.disk,
          pacer,
          report: state.report,
          range,
        });
        for (const entry of directory.live()) {
          if (!(await give(storedKeyOf({ ...entry, value: [state.valueOf(entry)] })))) return;
          if (pacer.isDue()) await pacer.yieldIfDue();
        }
      },
    );
  });
}
