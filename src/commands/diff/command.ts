/** The `diff` command. */
import { UsageError } from '../../errors.ts';
import type { CommandCall } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { DiffPrinter, type Listing } from './print.ts';
import { toDiffItem } from './result.ts';

const FLAGS = {
  under: SHARED_FLAGS.under,
  namespace: SHARED_FLAGS.namespace,
  until: { ...SHARED_FLAGS.until, text: 'Read <before> at a revision, index:N, before-delete:KEY or a time' },
  backups: SHARED_FLAGS.backups,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'ignore-lease': { kind: 'boolean', text: 'Treat keys that differ only in their lease as equal' },
  all: { kind: 'boolean', isCommandOnly: true, text: 'List every changed key, however many there are' },
  values: { kind: 'boolean', text: 'List every changed key with the differences between its values' },
  by: {
    kind: 'choice',
    words: ['prefix', 'kind', 'namespace'],
    default: 'prefix',
    isCommandOnly: true,
    text: 'Count keys by this grouping; kind and namespace apply to Kubernetes',
  },
  depth: {
    kind: 'integer',
    min: 0,
    isCommandOnly: true,
    text: 'Count keys by prefixes of this many path segments; 0 means no limit',
  },
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
} as const satisfies Flags;

const DEPTH = 2;

export const diffCommand = defineListing({
  name: 'diff',
  summary: 'Show the differences between two backups or two revisions',
  detail: [
    'Accepts backups, databases and data directories; FILE@REVISION selects an earlier revision.',
    'Lists added (+), removed (-) and changed (~) keys, or counts them by prefix if there are many. A key rewritten with the same value is unchanged. For Kubernetes objects, metadata.managedFields is shown only if nothing else changed.',
    'Also lists the users and roles that differ, unless only some keys or an earlier revision are compared. A format with one row for each key has them on stderr.',
    'Exits with 0 if the inputs are equal, 1 if they differ, 2 on failure and 3 on damage.',
  ],
  operands: { usage: '<before> <after>', min: 2, max: 2, upstream: 'own' },
  flags: FLAGS,
  isComparison: true,
  examples: [
    ['diff yesterday.db today.db', 'compare two backups'],
    ['diff backup.db@1200 backup.db --values', 'show the fields that changed since revision 1200'],
    ['diff backup.db@1200 backup.db --by namespace', 'count the changes by Kubernetes namespace'],
    ['diff backup.db /var/lib/etcd --under /registry/secrets/', 'compare only the keys under a prefix'],
    ['diff yesterday.db today.db -n shop', 'compare only the objects of a Kubernetes namespace'],
    ['diff a.db b.db -w jsonl', 'print one JSON line per key'],
  ],
  load: async () => (await import('./diff.ts')).diff,
  inputCount: 2,
  callbacks: ['onAuthChange'],
  skipsDamage: true,
  toItem: toDiffItem,
  printer(call) {
    const { by, depth = DEPTH, values } = call.flags;
    const grouping = { by, depth };
    return new DiffPrinter(call, { listing: chooseListing(call), hasValues: values, grouping });
  },
});

/** Yields the keys that differ, in byte order. `onAuthChange` receives the users and roles that differ. An input may be `FILE@REVISION`. Throws like `kvGet`. */
export const diff = diffCommand.call;

/** Returns the listing mode that the flags select. Throws `usage` for conflicting flags. */
function chooseListing({ flags, given }: CommandCall<typeof FLAGS>): Listing {
  const counting = (['by', 'depth'] as const).filter((name) => given.has(name));
  const keys = (['all', 'values'] as const).find((name) => flags[name]);
  const refuse = (name: string, why: string): never => {
    throw new UsageError('usage', `${flagText(name)} ${why}`);
  };
  if (keys && counting[0]) refuse(counting[0], `cannot be combined with ${flagText(keys)}`);
  if (flags.by !== 'prefix' && given.has('depth')) refuse('depth', `needs ${flagText('by')} prefix`);
  if (flags.by === 'prefix' && !flags.namespace && given.has('registry-prefix'))
    refuse('registry-prefix', `needs ${flagText('namespace')}, or ${flagText('by')} kind or namespace`);
  if (keys) return 'keys';
  return counting.length > 0 ? 'groups' : 'short';
}
