/** The options of `kv restore`, and its library function. */
import { UsageError } from '../../errors.ts';
import type { Context } from '../../input/context.ts';
import type { RestoreKeysOptions, RestoreKeysReport } from '../../ops/cluster/restore-keys.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { callFunction } from '../call.ts';
import { askedCluster, askedOrHostCluster } from '../connection-flags.ts';
import { type FlagCall, type Flags, flagText } from '../flags.ts';
import { assertHostFlag } from '../host-flags.ts';
import { keyRangeOf } from '../key-range.ts';
import type { OptionsOf } from '../options.ts';
import type { Plain } from '../plain.ts';
import { CONNECTION_FLAGS, OPTIONAL_HOST_FLAGS, SHARED_FLAGS } from '../shared-flags.ts';
import { readUntil } from '../until.ts';

export const KV_RESTORE_FLAGS = {
  prefix: SHARED_FLAGS.prefix,
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  if: {
    kind: 'choice',
    words: ['absent', 'unchanged', 'any'],
    default: 'absent',
    text: 'Write a key only if it is absent, or unchanged since --preview-rev',
  },
  'preview-rev': {
    kind: 'integer',
    min: 1,
    text: 'Skip keys that are no longer as at this cluster revision, which --dry-run prints',
  },
  leases: {
    kind: 'choice',
    words: ['recreate', 'drop'],
    text: 'Grant new leases for the keys that had one, or drop them',
  },
  record: {
    kind: 'text',
    writes: 'plain',
    default: 'kv-restore.jsonl',
    text: 'Append the writes and the new leases to this file',
  },
  'dry-run': SHARED_FLAGS['dry-run'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  ...CONNECTION_FLAGS,
  ...OPTIONAL_HOST_FLAGS,
} as const satisfies Flags;

/** The options of {@link kvRestore}. */
export type KvRestoreOptions = OptionsOf<typeof KV_RESTORE_FLAGS>;

/** Writes keys of a backup to a running cluster. Keys that were not written are in `missed`. Throws `rpc.status`, `kv.preview` and `CorruptError`. */
export function kvRestore(
  input: string,
  key: string,
  options: KvRestoreOptions,
): Promise<Plain<RestoreKeysReport>> {
  return callFunction(
    { flags: KV_RESTORE_FLAGS, inputs: [input], words: [key], options },
    async (call, context) => {
      const { restoreKeys } = await import('../../ops/cluster/restore-keys.ts');
      return await restoreKeys(input, await readRestoreKeysOptions(key, call, context), context);
    },
  );
}

export async function readRestoreKeysOptions(
  key: string,
  call: FlagCall<typeof KV_RESTORE_FLAGS>,
  context: Context,
): Promise<RestoreKeysOptions> {
  const { flags } = call;
  assertHostFlag(flags);
  const server = flags.host ? await askedOrHostCluster(call, context) : askedCluster(flags, call.environment);
  if (!server)
    throw new UsageError(
      'usage.arguments',
      `kv restore needs ${flagText('endpoints')} or ${flagText('host')}`,
    );
  return {
    range: scanOf(keyRangeOf({ key, end: undefined }, { prefix: flags.prefix, 'from-key': false })),
    revision: flags.rev,
    until: readUntil(flags, context.notice),
    walDir: flags['wal-dir'],
    server,
    guard: flags.if,
    previewRevision: flags['preview-rev'],
    leases: flags.leases,
    record: flags.record,
    isDryRun: flags['dry-run'],
  };
}
