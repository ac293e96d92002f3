/** The `defrag` command. */
import { ToolError, UsageError } from '../../errors.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { defragText } from './print.ts';

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], isCommandOnly: true },
  output: SHARED_FLAGS.output,
  'in-place': { kind: 'boolean', text: 'Replace the input after the result has been verified' },
  'dry-run': SHARED_FLAGS['dry-run'],
  'no-lock': SHARED_FLAGS['no-lock'],
} as const satisfies Flags;

export const defragCommand = defineOperation({
  name: 'defrag',
  summary: 'Rewrite a database without its free space',
  detail: [
    'A data directory is defragmented in place, unless --output is given. That needs as much free disk space as the result; --dry-run prints that size. An archive, or an input in S3, needs --output.',
    'Checks the pages and the history while it copies them, and verifies the result before it replaces the old file. Only verify checks the WAL and the other buckets.',
  ],
  operands: { usage: '<file|dir>', min: 0, max: 1, flags: ['data-dir'], isChanged: true, upstream: 'ignore' },
  flags: FLAGS,
  isInEtcdutl: true,
  examples: [
    ['defrag /var/lib/etcd', 'defragment a stopped member'],
    ['defrag backup.db -o small.db', 'defragment a backup and append a new SHA-256'],
    ['defrag /var/lib/etcd --dry-run', 'show how much space would be freed'],
  ],
  load: async () => (await import('./defrag.ts')).defrag,
  inputs: (call) => [readPath(call)],
  text: defragText,
  async run(call, { perform, print }) {
    if (!call.style.compat) return print(await perform());
    const result = await perform().catch((error: unknown) => {
      throw inUpstreamWords(error, readPath(call));
    });
    // etcdutl prints nothing to stdout.
    return result.dryRun ? print(result) : 'good';
  },
});

/**
 * Rewrites a database without its free space. A data directory is replaced by default, and a file needs `output` or
 * `inPlace`. Throws `CorruptError`, and `RefusedError` if etcd runs on it.
 */
export const defrag = defragCommand.call;

function readPath({ flags }: CommandCall<typeof FLAGS>): string {
  if (flags['data-dir'] !== undefined) return flags['data-dir'];
  throw new UsageError('usage', 'defrag needs a data directory or a file', {
    upstream: 'required flag(s) "data-dir" not set',
  });
}

/** Wraps an error in the message that etcdutl uses for every failure on a data directory. */
function inUpstreamWords(error: unknown, dataDir: string): unknown {
  if (!(error instanceof ToolError) || error.code === 'interrupted') return error;
  const text = `Failed to defragment etcd data[${dataDir}] (${error.upstream ?? error.message})`;
  return new ToolError(error.code, text, { cause: error });
}
