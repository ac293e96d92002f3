/** The `du` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { detectTerminal } from '../../ui/terminal.ts';
import { spaceRows, spaceText } from './print.ts';

const FLAGS = {
  under: SHARED_FLAGS.under,
  namespace: SHARED_FLAGS.namespace,
  by: {
    kind: 'choice',
    words: ['prefix', 'kind', 'namespace', 'revisions'],
    text: 'Group keys by this; kind and namespace apply to Kubernetes (default: prefix)',
  },
  depth: {
    kind: 'integer',
    min: 0,
    text: 'Group by prefixes of this many path segments; 0 means no limit (default: 2)',
  },
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  top: { kind: 'integer', min: 1, text: 'List this many keys, largest first' },
  'top-by': {
    kind: 'choice',
    words: ['size', 'revisions', 'churn'],
    text: 'Rank keys by size, retained revisions or write volume (default: size)',
  },
  'from-rev': { kind: 'integer', min: 0, text: 'Count writes from this revision on' },
  'to-rev': { kind: 'integer', min: 0, text: 'Count writes up to this revision' },
  'compact-rev': {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Estimate a compaction to this revision; 0 is the latest',
  },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

export const duCommand = defineOperation({
  name: 'du',
  summary: 'Show disk usage by prefix, and the size after a defragmentation',
  detail: [
    'Reads the database once, without locking or changing it. The rows account for every byte of the file, and --verbose prints their sum. Live data is the latest record of each existing key; history is the data that a compaction removes.',
    'For a data directory, a second table accounts for all its files.',
    'With --under or --namespace, the rows cover only the selected keys. The size after a defragmentation remains that of the whole file.',
    'The size after a defragmentation is estimated to within 1%, both for etcdkit and for etcd, which leaves room in its pages. A running etcd preallocates up to 16 MB more.',
  ],
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['du backup.db', 'show the largest prefixes, history and free space'],
    ['du backup.db --by namespace', 'group by Kubernetes namespace'],
    ['du backup.db --by kind', 'count the Kubernetes objects of each kind'],
    ['du backup.db --by kind -n shop', 'count only those of one namespace'],
    ['du /var/lib/etcd --top 10', 'list the ten largest keys'],
    [
      'du backup.db --top 10 --top-by churn --from-rev 1200',
      'list the most written keys since revision 1200',
    ],
    ['du backup.db --compact-rev 1200', 'estimate the gain of a compaction to revision 1200'],
  ],
  isList: true,
  load: async () => (await import('./du.ts')).du,
  skipsDamage: true,
  text: (result, { flags, environment }) =>
    spaceText(result, { ...flags, width: detectTerminal(environment).width }),
  entries: spaceRows,
});

/** Measures the space of a database by prefix, and what a defragmentation would leave. Throws like `kvGet`. */
export const du = duCommand.call;
