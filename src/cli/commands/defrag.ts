/** The `defrag` command. */
import { humanizeBytes } from '../../bytes/text/humanize.ts';
import { ToolError, UsageError } from '../../errors.ts';
import { DEFRAG_FLAGS, defragTargetOf, runDefrag } from '../../library/functions/defrag.ts';
import type { DefragReport, DefragTarget } from '../../ops/maintenance/defrag.ts';
import { type CommandCall, defineCommand } from '../command.ts';
import type { Flags } from '../../library/flags.ts';
import { writeReport } from '../output.ts';
import { defragText, sizeItem } from '../print/maintenance.ts';
import { choosePrinter, formatOf } from '../print/printer.ts';
import type { Report } from '../print/report.ts';
import { SHARED_FLAGS } from '../../library/shared-flags.ts';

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
  else print(describeDefrag(report));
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

function describeDefrag(report: DefragReport): Report {
  const { sizeBeforeBytes, sizeAfterBytes, freeBytes, isDryRun } = report;
  const saved = sizeBeforeBytes - sizeAfterBytes;
  return {
    entries: [
      [
        { json: 'path', field: 'Path', column: 'path', value: report.path },
        { json: 'output', field: 'Output', value: report.output },
        {
          json: 'dryRun',
          field: 'Dry run',
          column: 'status',
          value: isDryRun,
          cell: isDryRun ? 'would be' : 'done',
        },
        { json: 'sizeBefore', field: 'Size before', column: 'before', ...sizeItem(sizeBeforeBytes) },
        { json: 'sizeAfter', field: 'Size after', column: 'after', ...sizeItem(sizeAfterBytes) },
        {
          json: 'freed',
          field: 'Freed',
          column: 'freed',
          value: saved,
          cell: saved < 0 ? `-${humanizeBytes(-saved)}` : humanizeBytes(saved),
        },
        { json: 'diskNeeded', field: 'Disk needed', column: 'disk needed', ...sizeItem(sizeAfterBytes) },
        { json: 'diskFree', field: 'Disk free', column: 'disk free', ...sizeItem(freeBytes) },
        ...(report.historyBytes === undefined
          ? []
          : [{ json: 'history', field: 'History', value: report.historyBytes }]),
        { json: 'records', field: 'Records', value: report.recordCount },
        { json: 'hash', field: 'Hash', value: report.hash },
        { json: 'tookMs', field: 'Took ms', value: Math.round(report.tookMs) },
      ],
    ],
  };
}
