/** The options of `report`, and its library function. */
import type { VerifyReport } from '../../check/report.ts';
import type { Context } from '../../context.ts';
import type { HtmlReport } from './report.ts';
import { callFunction, inputListOf } from '../../ui/old-call.ts';
import type { FlagCall, Flags } from '../../ui/flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const REPORT_FLAGS = {
  output: {
    ...SHARED_FLAGS.output,
    writes: 'stream',
    text: 'Write the HTML to this new file; - is stdout, and .gz is gzip',
    isRequired: true,
  },
  'hide-keys': { kind: 'boolean', text: 'Replace the names of keys, prefixes and namespaces with numbers' },
  depth: {
    kind: 'integer',
    min: 0,
    default: '2',
    text: 'Group by prefixes of this many path segments; 0 means no limit',
  },
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

/** The options of {@link report}. */
export type ReportOptions = OptionsOf<typeof REPORT_FLAGS>;

/** Writes an HTML report on one input, or on two with their differences. Damage is shown in it. Throws `restore.target-exists` and `io.` errors. */
export function report(
  inputs: string | readonly [string, string],
  options: ReportOptions,
): Promise<ReportResult> {
  const paths = inputListOf(inputs);
  return callFunction({ flags: REPORT_FLAGS, inputs: paths, options }, async (call, context) => {
    const { inputs: verified, output } = await runReport(paths, call, context);
    return verified.map((input) => documentOf(reportedInputEntry(input, output)));
  });
}

export async function runReport(
  [input, other]: readonly string[],
  { flags }: FlagCall<typeof REPORT_FLAGS>,
  context: Context,
): Promise<HtmlReport> {
  const options = {
    output: flags.output,
    other,
    hidesKeys: flags['hide-keys'],
    depth: flags.depth,
    registryPrefix: flags['registry-prefix'],
    walDir: flags['wal-dir'],
  };
  const { writeHtmlReport } = await import('./report.ts');
  return await writeHtmlReport(input!, options, context);
}

/** The report of {@link report}, as `--json` prints it. */
export type ReportResult = DocumentOf<ReturnType<typeof reportedInputEntry>>[];

export function reportedInputEntry({ path, verdict, damageCount }: VerifyReport, output: string) {
  return [
    { json: 'path', field: 'Path', column: 'path', value: path },
    { json: 'verdict', field: 'Verdict', column: 'verdict', value: verdict },
    { json: 'damageCount', field: 'Findings', column: 'findings', value: damageCount },
    { json: 'output', field: 'Output', column: 'output', value: output },
  ] as const satisfies ReportEntry;
}
