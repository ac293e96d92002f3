/** The options of `du`, and its library function. */
import { type FindingSink, UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { SpaceReport, TopOptions } from './du.ts';
import type { SpacePart } from './parts.ts';
import { bytesOf, type SpaceSums } from './rows.ts';
import { callLenient } from '../../ui/old-call.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import { keyText } from '../../ui/key-text.ts';
import type { DamageOptions, OptionsOf } from '../../ui/options.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const DU_FLAGS = {
  by: {
    kind: 'choice',
    words: ['prefix', 'kind', 'namespace', 'revisions'],
    default: 'prefix',
    text: 'Group keys by this; kind and namespace apply to Kubernetes',
  },
  depth: {
    kind: 'integer',
    min: 0,
    default: '2',
    text: 'Group by prefixes of this many path segments; 0 means no limit',
  },
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  top: { kind: 'integer', min: 1, text: 'List this many keys, largest first' },
  'top-by': {
    kind: 'choice',
    words: ['size', 'revisions', 'churn'],
    default: 'size',
    text: 'Rank keys by size, retained revisions or write volume',
  },
  'from-rev': { kind: 'integer', min: 0, text: 'Count writes from this revision on' },
  'to-rev': { kind: 'integer', min: 0, text: 'Count writes up to this revision' },
  'compact-rev': {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Estimate a compaction to this revision; 0 is the latest',
  },
} as const satisfies Flags;

/** The options of {@link du}. */
export type DuOptions = OptionsOf<typeof DU_FLAGS> & DamageOptions;

/** Measures what uses the space of a database, in bytes, and what a defragmentation would leave. Throws like `kvGet`. */
export function du(input: string, options: DuOptions = {}): Promise<DuResult> {
  return callLenient({ flags: DU_FLAGS, inputs: [input], options }, async (call, context, report) =>
    spaceDocument(await runDu(input, call, { report }, context)),
  );
}

const GROUPS_MAX = 10_000;

export async function runDu(
  input: string,
  call: FlagCall<typeof DU_FLAGS>,
  { report, groupsMax = GROUPS_MAX }: { report: FindingSink; groupsMax?: number | undefined },
  context: Context,
): Promise<SpaceReport> {
  const { flags } = call;
  checkTogether(call);
  const options = {
    grouping: { by: flags.by, depth: flags.depth, registryPrefix: flags['registry-prefix'] },
    top: flags.top === undefined ? undefined : readTop(call),
    rowsMax: flags.top ?? groupsMax,
    compactRevision: flags['compact-rev'] || undefined,
    report,
  };
  const { measureSpace } = await import('./du.ts');
  return await measureSpace(input, options, context);
}

function readTop({ flags }: FlagCall<typeof DU_FLAGS>): TopOptions {
  const [from, to] = [flags['from-rev'], flags['to-rev']];
  if (from !== undefined && to !== undefined && from > to)
    throw new UsageError('usage', `${flagText('from-rev')} ${from} is behind ${flagText('to-rev')} ${to}`);
  return { by: flags['top-by'], from, to };
}

/** Throws `usage` for flags that conflict or that require another flag. */
function checkTogether({ flags, given }: FlagCall<typeof DU_FLAGS>): void {
  const refuse = (names: readonly string[], why: string): void => {
    const name = names.find((one) => given.has(one));
    if (name) throw new UsageError('usage', `${flagText(name)} ${why}`);
  };
  if (flags.top === undefined) refuse(['top-by'], `needs ${flagText('top')}`);
  else refuse(['by', 'depth', 'registry-prefix'], `cannot be combined with ${flagText('top')}`);
  if (flags['top-by'] !== 'churn') refuse(['from-rev', 'to-rev'], `needs ${flagText('top-by')} churn`);
  if (flags.by !== 'prefix') refuse(['depth'], `needs ${flagText('by')} prefix`);
  else refuse(['registry-prefix'], `needs ${flagText('by')} kind or namespace`);
}

/** The report of {@link du}, as `--json` prints it. */
export type DuResult = ReturnType<typeof spaceDocument>;

export function sumsValue(sums: SpaceSums) {
  return {
    size: bytesOf(sums),
    live: sums.liveBytes,
    history: sums.historyBytes,
    tombstones: sums.tombstoneBytes,
    keys: sums.keyCount,
    revisions: sums.recordCount,
  };
}

export function spaceDocument(report: SpaceReport) {
  const { path, revision, compactRevision, sizeBytes, written, rows, others, total, levelBytes } = report;
  const forecast = levelBytes === undefined ? report.forecast : undefined;
  const partValue = ({ what, bytes }: SpacePart) => ({ what, bytes });
  return {
    path,
    revision,
    compactRevision,
    size: sizeBytes,
    levelSize: levelBytes,
    parts: report.parts.map(partValue),
    beside: report.beside.map(partValue),
    written: written && { fromRevision: written.from, toRevision: written.to },
    rows: rows.map((row) => ({ name: keyText(row.name), ...sumsValue(row) })),
    others: { rows: others.rowCount, ...sumsValue(others) },
    total: sumsValue(total),
    defrag: forecast && {
      defragmented: forecast.defragmented,
      compactRevision: forecast.compactRevision,
      compacted: forecast.compacted,
    },
  };
}
