/** The `defrag` command. */
import { ToolError, UsageError } from '../../errors.ts';
import { DEFRAG_FLAGS, defragEntry, defragTargetOf, runDefrag } from './options.ts';
import type { DefragTarget } from './defrag.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeReport } from '../../ui/output.ts';
import { defragText } from './print.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  'data-dir': SHARED_FLAGS['data-dir'],
  ...DEFRAG_FLAGS,
} as const satisfies Flags;

type DefragCall = CommandCall<typeof FLAGS>;

export const defrag = defineCommand({
  name: 'defrag',
  summary: 'Rewrite a database without its free space',
  detail:
    'A data directory is defragmented in place, unless --output is given. Checks the data while copying it, and verifies the result before it replaces the old file. Needs as much free disk space as the result; --dry-run prints that size. Checks the pages and the history while it copies; only verify checks the WAL and the other buckets.',
  operands: { usage: '<file|dir>', min: 0, max: 1, flags: ['data-dir'], upstream: 'ignore' },
  flags: FLAGS,
  examples: [
    ['defrag /var/lib/etcd', 'defragment a stopped member'],
    ['defrag backup.db -o small.db', 'defragment a backup and append a new SHA-256'],
    ['defrag /var/lib/etcd --dry-run', 'show how much space would be freed'],
  ],
  run,
});

async function run(call: DefragCall): Promise<void> {
  const print = choosePrinter(call);
  const target = readTarget(call);
  const report = await runDefrag(target, call, await call.context()).catch((error: unknown) => {
    throw call.style.compat ? inUpstreamWords(error, call.flags['data-dir']) : error;
  });
  // etcdutl prints nothing to stdout.
  if (call.style.compat && !report.isDryRun) return;
  if (formatOf(call) === 'simple') writeReport(defragText(report));
  else print({ entries: [defragEntry(call.flags['data-dir']!, report)] });
}

/** Wraps an error in the message that etcdutl uses for every failure on a data directory. */
function inUpstreamWords(error: unknown, dataDir: string | undefined): unknown {
  if (!(error instanceof ToolError) || dataDir === undefined || error.code === 'interrupted') return error;
  const text = `Failed to defragment etcd data[${dataDir}] (${error.upstream ?? error.message})`;
  return new ToolError(error.code, text, { cause: error });
}

function readTarget(call: DefragCall): DefragTarget {
  const { flags, style } = call;
  const { 'data-dir': path, 'in-place': isInPlace, output } = flags;
  if (path === undefined) {
    throw new UsageError('usage', 'defrag needs a data directory or a file', {
      upstream: 'required flag(s) "data-dir" not set',
    });
  }
  if (style.compat && output === undefined && !isInPlace) return { dataDir: path };
  return defragTargetOf(path, call);
}
