/** The `bundle create` command. */
import { UsageError } from '../../../errors.ts';
import type { Container } from '../../../ops/bundle/create.ts';
import type { Destination } from '../../../ops/bundle/delivery.ts';
import { bundleContainerOf } from '../../../ops/bundle/name.ts';
import { formOf } from '../../../ops/output-name.ts';
import { VERSION } from '../../../ops/version.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import { askedServer } from '../../connection-flags.ts';
import { type Flags, flagText } from '../../../library/flags.ts';
import { writeData, writeError, writeReport } from '../../output.ts';
import { choosePrinter } from '../../print/printer.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { bundleEntry, bundleText } from './create-printer.ts';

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

type CreateCall = CommandCall<typeof FLAGS>;

export const create = defineCommand({
  name: 'bundle create',
  summary: 'Write a member or a backup to one file with a manifest',
  detail:
    "The bundle of a stopped member holds its database and the .snap files and WAL segments needed to start it. For a running member, --endpoints fetches the database and the directory supplies only the WAL. Without a directory, the bundle holds only the server's backup. Several files are treated as parts of one stopped member and recognized by name. The input is verified first, and refused if it is damaged. The output name selects the format: .tar.gz, .tar, or .db.gz (database only, no manifest); - writes a .tar.gz to stdout. The output is reproducible, and tar unpacks it to a data directory. A bundle holds all secrets of the cluster: store and send it like the cluster's own keys.",
  operands: { usage: '[dir|file...]', min: 0, max: Infinity, areInputs: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['bundle create /var/lib/etcd -o member.tar.gz', 'bundle a stopped member and its WAL'],
    [
      'bundle create /var/lib/etcd --endpoints http://127.0.0.1:2379 -o member.tar.gz',
      'bundle a running member',
    ],
    ['bundle create backup.db -o backup.tar.gz', 'compress a backup and add a manifest'],
    [
      'bundle create /var/lib/etcd --to-command ./seal-and-send',
      'encrypt while writing (see docs/bundles.md)',
    ],
  ],
  run,
});

async function run(call: CreateCall): Promise<void> {
  const { flags, environment, operands } = call;
  const { to, container } = targetOf(call);
  // The command inherits stdout, so the report goes to stderr.
  const write = 'command' in to ? writeError : writeReport;
  const print = choosePrinter(call, write);
  // If a path is given without --endpoints, no server is contacted, even if ETCDCTL_ENDPOINTS is set.
  const server =
    operands.length === 0 || flags.endpoints.length > 0 ? askedServer(flags, environment) : undefined;
  if (operands.length === 0 && server === undefined) {
    throw new UsageError('usage.arguments', `give a directory or a file, or ${flagText('endpoints')}`);
  }
  const { createBundle } = await import('../../../ops/bundle/create.ts');
  const report = await createBundle(
    {
      paths: operands,
      server,
      to,
      container,
      walDir: flags['wal-dir'],
      acceptsLoss: flags['accept-loss'],
      madeWith: `etcdkit ${VERSION}`,
      madeAt: flags['with-time'] ? timeOf(environment['SOURCE_DATE_EPOCH']) : undefined,
    },
    await call.context(),
  );
  const name = 'file' in to ? to.file : 'command' in to ? to.command : 'stdout';
  if (flags['write-out'] === 'simple') write(bundleText(report, name));
  else print({ entries: [bundleEntry(report, name)] });
}

/** Parses SOURCE_DATE_EPOCH, in seconds. Returns the current time if it is unset. */
function timeOf(epoch: string | undefined): Date {
  if (epoch === undefined || epoch === '') return new Date();
  if (/^\d{1,11}$/.test(epoch)) return new Date(Number(epoch) * 1000);
  throw new UsageError('usage', `SOURCE_DATE_EPOCH is not a number of seconds: ${JSON.stringify(epoch)}`);
}

function targetOf({ flags }: CreateCall): { to: Destination; container: Container } {
  const { output, 'to-command': command } = flags;
  if ((output === undefined) === (command === undefined)) {
    throw new UsageError(
      'usage.arguments',
      `bundle create takes either ${flagText('output')} or ${flagText('to-command')}`,
    );
  }
  if (command !== undefined) return { to: { command }, container: 'tar.gz' };
  if (formOf(output!) === 'stdout') return { to: { write: writeData }, container: 'tar.gz' };
  return { to: { file: output! }, container: bundleContainerOf(output!) };
}
