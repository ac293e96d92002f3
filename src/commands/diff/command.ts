/** The `diff` command. */
import { UsageError } from '../../errors.ts';
import { DIFF_FLAGS, readDiffSides } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeError } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { formatOf } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { DiffPrinter, type Listing } from './print.ts';

const FLAGS = {
  ...DIFF_FLAGS,
  all: { kind: 'boolean', text: 'List every changed key, however many there are' },
  values: { kind: 'boolean', text: 'List every changed key with the differences between its values' },
  by: {
    kind: 'choice',
    words: ['prefix', 'kind', 'namespace'],
    default: 'prefix',
    text: 'Count keys by this grouping; kind and namespace apply to Kubernetes',
  },
  depth: {
    kind: 'integer',
    min: 0,
    text: 'Count keys by prefixes of this many path segments; 0 means no limit',
  },
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
} as const satisfies Flags;

type DiffCall = CommandCall<typeof FLAGS>;

export const diff = defineCommand({
  name: 'diff',
  summary: 'Show the differences between two backups or two revisions',
  detail:
    'Accepts backups, databases and data directories; FILE@REVISION selects an earlier revision. Lists added (+), removed (-) and changed (~) keys, or counts them by prefix if there are many. A key rewritten with the same value is unchanged. For Kubernetes objects, metadata.managedFields is shown only if nothing else changed. Exits with 0 if the inputs are equal, 1 if they differ, 2 on failure and 3 on damage.',
  operands: { usage: '<before> <after>', min: 2, max: 2, upstream: 'own' },
  flags: FLAGS,
  isComparison: true,
  examples: [
    ['diff yesterday.db today.db', 'compare two backups'],
    ['diff backup.db@1200 backup.db --values', 'show the fields that changed since revision 1200'],
    ['diff backup.db@1200 backup.db --by namespace', 'count the changes by Kubernetes namespace'],
    ['diff backup.db /var/lib/etcd --under /registry/secrets/', 'compare only the keys under a prefix'],
    ['diff a.db b.db -w jsonl', 'print one JSON line per key'],
  ],
  run,
});

const DEPTH = 2;
/** Number of groups in text output. Other formats print up to `GROUPS_MAX`. */
const SHOWN_GROUPS = 30;
const GROUPS_MAX = 10_000;

async function run(call: DiffCall): Promise<ExitStatus> {
  const { flags, operands } = call;
  const listing = listingOf(call);
  const printer = new DiffPrinter(call, { listing, hasValues: flags.values, by: flags.by });
  const damages = [new DamageReport(), new DamageReport()] as const;
  const context = await call.context();
  const before = { name: operands[0]!, report: damages[0].sink };
  const after = { name: operands[1]!, report: damages[1].sink };
  const { diffStates } = await import('./diff.ts');
  const report = await diffStates(
    {
      ...readDiffSides([before, after], call, context),
      hasValues: flags.values,
      grouping: { by: flags.by, depth: flags.depth ?? DEPTH, registryPrefix: flags['registry-prefix'] },
      groupsMax: formatOf(call) === 'simple' ? SHOWN_GROUPS : GROUPS_MAX,
    },
    printer,
    context,
  );
  printer.end(report);
  const { parseSide } = await import('./sides.ts');
  const endings = damages.map((damage, side) => damage.finish(parseSide(operands[side]!).path));
  if (endings.includes('damage')) {
    writeError('  hint: damage can cause false differences or hide real ones\n');
    return 'damage';
  }
  return report.added + report.removed + report.changed > 0 ? 'different' : 'good';
}

/** Returns the listing mode that the flags select. Throws `usage` for conflicting flags. */
function listingOf({ flags, given }: DiffCall): Listing {
  const counting = (['by', 'depth', 'registry-prefix'] as const).filter((name) => given.has(name));
  const keys = (['all', 'values'] as const).find((name) => flags[name]);
  const refuse = (name: string, why: string): never => {
    throw new UsageError('usage', `${flagText(name)} ${why}`);
  };
  if (keys && counting[0]) refuse(counting[0], `cannot be combined with ${flagText(keys)}`);
  if (flags.by !== 'prefix' && given.has('depth')) refuse('depth', `needs ${flagText('by')} prefix`);
  if (flags.by === 'prefix' && given.has('registry-prefix'))
    refuse('registry-prefix', `needs ${flagText('by')} kind or namespace`);
  if (keys) return 'keys';
  return counting.length > 0 ? 'groups' : 'short';
}
