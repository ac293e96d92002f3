/** The `convert` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { convertText } from './print.ts';

const FLAGS = {
  to: { kind: 'choice', words: ['bolt', 'level'], text: 'Convert to this storage engine', isRequired: true },
  output: { ...SHARED_FLAGS.output, isRequired: true },
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const convertCommand = defineOperation({
  name: 'convert',
  summary: 'Convert a database or a stopped member to the other storage engine',
  detail: [
    "bolt is etcd's database file; level is the LevelDB directory of `serve --backend level`; writing one needs the npm package of etcdkit, and room in TMPDIR.",
    'A backup or database converts to a new database. A data directory converts to a new data directory, including the WAL and raft snapshots.',
    'The input is not changed, and the result appears only after it has been verified. Checks the pages and the history while it copies; only verify checks the WAL and the other buckets.',
  ],
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    [
      'convert /var/lib/etcd --to level -o /var/lib/etcd-level',
      'convert a stopped member for serve --backend level',
    ],
    [
      'convert /var/lib/etcd-level --to bolt -o /var/lib/etcd',
      'convert back, so that etcd can start from it',
    ],
    ['convert backup.db --to level -o backup.level', 'convert a backup'],
  ],
  load: async () => (await import('./convert.ts')).convert,
  text: convertText,
});

/** Copies a database or a stopped member to the other storage engine. Throws `restore.target-exists` and `CorruptError`. */
export const convert = convertCommand.call;
