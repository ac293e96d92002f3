/** The `du` command. */
import { UsageError } from '../../errors.ts';
import type { DuOptions, TopOptions } from '../../ops/inspect/du.ts';
import { type CommandCall, defineCommand } from '../command.ts';
import type { ExitStatus } from '../exit.ts';
import { type Flags, flagText } from '../../library/flags.ts';
import { writeReport } from '../output.ts';
import { DamageReport } from '../print/damage.ts';
import { choosePrinter, formatOf } from '../print/printer.ts';
import { SHARED_FLAGS } from '../../library/shared-flags.ts';
import { terminalOf } from '../terminal.ts';
import { spaceDocument, spaceRows, spaceText } from './du-printer.ts';

const FLAGS = {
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
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

type DuCall = CommandCall<typeof FLAGS>;

export const du = defineCommand({
  name: 'du',
  summary: 'Show disk usage by prefix, and the size after a defragmentation',
  detail:
    'Reads the database once, without locking or changing it. The rows account for every byte of the file, and --verbose prints their sum. Live data is the latest record of each existing key; history is the data that a compaction removes. The size after a defragmentation is estimated to within 1%, both for etcdkit and for etcd, which leaves room in its pages. A running etcd preallocates up to 16 MB more.',
  operands: { usage: '<file|dir>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['du backup.db', 'show the largest prefixes, history and free space'],
    ['du backup.db --by namespace', 'group by Kubernetes namespace'],
    ['du /var/lib/etcd --top 10', 'list the ten largest keys'],
    [
      'du backup.db --top 10 --top-by churn --from-rev 1200',
      'list the most written keys since revision 1200',
    ],
    ['du backup.db --compact-rev 1200', 'estimate the gain of a compaction to revision 1200'],
  ],
  run,
});

const DEPTH = 2;
/** Number of groups in text output. Other formats print up to `GROUPS_MAX`. */
const SHOWN_GROUPS = 20;
const GROUPS_MAX = 10_000;

async function run(call: DuCall): Promise<ExitStatus> {
  const { flags, operands } = call;
  const format = formatOf(call);
  const print = choosePrinter(call);
  checkTogether(call);
  const damage = new DamageReport();
  const options: DuOptions = {
    grouping: { by: flags.by, depth: flags.depth ?? DEPTH, registryPrefix: flags['registry-prefix'] },
    top: flags.top === undefined ? undefined : readTop(call),
    rowsMax: flags.top ?? (format === 'simple' ? SHOWN_GROUPS : GROUPS_MAX),
    compactRevision: flags['compact-rev'] || undefined,
    report: damage.sink,
  };
  const path = operands[0]!;
  const { measureSpace } = await import('../../ops/inspect/du.ts');
  const report = await measureSpace(path, options, await call.context());
  if (format === 'simple') {
    const heading = options.top ? 'key' : flags.by;
    writeReport(
      spaceText(report, { heading, isVerbose: flags.verbose, width: terminalOf(call.environment).width }),
    );
  } else print(format === 'json' ? spaceDocument(report) : spaceRows(report));
  return damage.finish(path);
}

function readTop({ flags }: DuCall): TopOptions {
  const [from, to] = [flags['from-rev'], flags['to-rev']];
  if (from !== undefined && to !== undefined && from > to)
    throw new UsageError('usage', `${flagText('from-rev')} ${from} is behind ${flagText('to-rev')} ${to}`);
  return { by: flags['top-by'], from, to };
}

/** Throws `usage` for flags that conflict or that require another flag. */
function checkTogether({ flags, given }: DuCall): void {
  const refuse = (names: readonly string[], why: string): void => {
    const name = names.find((one) => given.has(one));
    if (name) throw new UsageError('usage', `${flagText(name)} ${why}`);
  };
  if (flags.top === undefined) refuse(['top-by'], `needs ${flagText('top')}`);
  else refuse(['by', 'depth', 'registry-prefix'], `goes without ${flagText('top')}`);
  if (flags['top-by'] !== 'churn') refuse(['from-rev', 'to-rev'], `needs ${flagText('top-by')} churn`);
  if (flags.by !== 'prefix') refuse(['depth'], `goes with ${flagText('by')} prefix`);
  else refuse(['registry-prefix'], `goes with ${flagText('by')} kind or namespace`);
}
