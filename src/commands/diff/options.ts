/** The options of `diff`, and its library function. */
import type { FindingSink } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { DiffOptions as DiffJob, KeyDifference } from './diff.ts';
import { callListing } from '../../ui/old-call.ts';
import type { FlagCall, Flags } from '../../ui/flags.ts';
import type { DamageOptions, OptionsOf } from '../../ui/options.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';

export const DIFF_FLAGS = {
  under: { kind: 'text', text: 'Compare only keys with this prefix' },
  until: { ...SHARED_FLAGS.until, text: 'Read <before> at a revision, index:N, before-delete:KEY or a time' },
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'ignore-lease': { kind: 'boolean', text: 'Treat keys that differ only in their lease as equal' },
} as const satisfies Flags;

/** The options of {@link diff}. */
export type DiffOptions = OptionsOf<typeof DIFF_FLAGS> & DamageOptions;

/** A key that differs between two states. */
export interface ChangedKey {
  key: Buffer;
  change: KeyDifference['change'];
}

/** Yields the keys that differ, in byte order. An input may be `FILE@REVISION`. Throws like `kvGet`. */
export function diff(before: string, after: string, options: DiffOptions = {}): AsyncIterable<ChangedKey> {
  const request = { flags: DIFF_FLAGS, inputs: [before, after], options };
  return callListing(request, async (call, context, { give, sink }) => {
    const sides = readDiffSides(
      [
        { name: before, report: sink },
        { name: after, report: sink },
      ],
      call,
      context,
    );
    const grouping = { by: 'prefix', depth: 1, registryPrefix: undefined } as const;
    const add = ({ key, change }: KeyDifference): Promise<boolean> =>
      give({ key: Buffer.from(key, 'latin1'), change });
    const { diffStates } = await import('./diff.ts');
    await diffStates({ ...sides, grouping, hasValues: false, groupsMax: 0 }, { begin() {}, add }, context);
  });
}

type NamedSide = { name: string; report: FindingSink };

/** Returns the two states to compare, and the keys that count as different. */
export function readDiffSides(
  [before, after]: readonly [NamedSide, NamedSide],
  { flags }: FlagCall<typeof DIFF_FLAGS>,
  { notice }: Context,
): Pick<DiffJob, 'before' | 'after' | 'prefix' | 'isLeaseIgnored'> {
  const encryptionConfig = flags['encryption-config'];
  return {
    before: { ...before, until: readUntil(flags, notice), encryptionConfig },
    after: { ...after, encryptionConfig },
    prefix: Buffer.from(flags.under ?? ''),
    isLeaseIgnored: flags['ignore-lease'],
  };
}
