/** The `bundle create` command. */
import type { Flags } from '../../ui/flags.ts';
import { render } from '../../base/text/render.ts';
import { defineOperation } from '../../ui/operation.ts';
import { withStdoutReserved } from '../../ui/output.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { bundleText } from './print.ts';

const FLAGS = {
  output: {
    kind: 'text',
    short: 'o',
    writes: 'archive',
    text: 'Write the bundle to this new file, or to stdout with -',
  },
  'to-command': {
    kind: 'text',
    text: 'Pipe the bundle to this shell command (age, gpg, a cloud CLI)',
  },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  ...CONNECTION_FLAGS,
  'accept-loss': {
    kind: 'boolean',
    text: 'Bundle a damaged input and record the findings in the manifest',
  },
  'with-time': {
    kind: 'boolean',
    text: 'Record the time (or SOURCE_DATE_EPOCH) in the manifest; output then varies',
  },
} as const satisfies Flags;

export const bundleCreateCommand = defineOperation({
  name: 'bundle create',
  summary: 'Write a member or a backup to one file with a manifest',
  detail: [
    "The bundle of a stopped member holds its database and the .snap files and WAL segments needed to start it. A running member is copied first. With --endpoints, its database is fetched, and the directory supplies only the WAL. Without a directory, the bundle holds only the server's backup. If the server sends nothing for 5 minutes, or for --timeout, the command fails.",
    'Several files are treated as parts of one stopped member and recognized by name. The input is verified first, and refused if it is damaged.',
    'The output name selects the format: .tar.gz, .tar, or .db.gz (database only, no manifest). With .zst in place of .gz, it is faster and smaller. The name - writes a .tar.gz to stdout. The output is reproducible, and tar unpacks it to a data directory.',
    "A bundle holds all secrets of the cluster: store and send it like the cluster's own keys.",
  ],
  operands: { usage: '[dir|file...]', min: 0, max: Infinity, areInputs: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['bundle create /var/lib/etcd -o member.tar.gz', 'bundle a stopped member and its WAL'],
    [
      'bundle create /var/lib/etcd --endpoints http://127.0.0.1:2379 -o member.tar.gz',
      'bundle a running member',
    ],
    ['bundle create backup.db -o backup.tar.gz', 'compress a backup and add a manifest'],
    ['bundle create /var/lib/etcd --to-command ./seal-and-send', 'encrypt while writing'],
  ],
  load: async () => (await import('./create.ts')).bundleCreate,
  inputs: ({ operands }) => [operands],
  text: bundleText,
  async run(_, { perform, print }) {
    const result = await perform();
    if (result.toCommand === null) return print(result);
    const toCommand = render(result.toCommand);
    // The shell command has inherited stdout, so the report goes to stderr.
    return await withStdoutReserved(async () => print({ ...result, toCommand }));
  },
});

/**
 * Writes a member or a backup to one file with a manifest. The input is a directory, a file, a list of the files of one
 * member, or undefined for the backup of a server. Throws `restore.target-exists`, and `CorruptError` unless
 * `acceptLoss` is set.
 */
export const bundleCreate = bundleCreateCommand.call;
