/** The `bundle create` command. */
import { BUNDLE_CREATE_FLAGS, bundleEntry, runBundleCreate } from './options.ts';
import { formOf } from '../../output/name.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { writeError, writeReport } from '../../ui/output.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { bundleText } from './print.ts';

type CreateCall = CommandCall<typeof BUNDLE_CREATE_FLAGS>;

export const create = defineCommand({
  name: 'bundle create',
  summary: 'Write a member or a backup to one file with a manifest',
  detail:
    "The bundle of a stopped member holds its database and the .snap files and WAL segments needed to start it. For a running member, --endpoints fetches the database and the directory supplies only the WAL. Without a directory, the bundle holds only the server's backup. Several files are treated as parts of one stopped member and recognized by name. The input is verified first, and refused if it is damaged. The output name selects the format: .tar.gz, .tar, or .db.gz (database only, no manifest); - writes a .tar.gz to stdout. The output is reproducible, and tar unpacks it to a data directory. A bundle holds all secrets of the cluster: store and send it like the cluster's own keys.",
  operands: { usage: '[dir|file...]', min: 0, max: Infinity, areInputs: true, upstream: 'own' },
  flags: BUNDLE_CREATE_FLAGS,
  examples: [
    ['bundle create /var/lib/etcd -o member.tar.gz', 'bundle a stopped member and its WAL'],
    [
      'bundle create /var/lib/etcd --endpoints http://127.0.0.1:2379 -o member.tar.gz',
      'bundle a running member',
    ],
    ['bundle create backup.db -o backup.tar.gz', 'compress a backup and add a manifest'],
    ['bundle create /var/lib/etcd --to-command ./seal-and-send', 'encrypt while writing'],
  ],
  run,
});

async function run(call: CreateCall): Promise<void> {
  const { output, 'to-command': command, 'write-out': format } = call.flags;
  // The command inherits stdout, so the report goes to stderr.
  const write = command === undefined ? writeReport : writeError;
  const print = choosePrinter(call, write);
  const report = await runBundleCreate(call.operands, call, await call.context());
  const name = command ?? (formOf(output!) === 'stdout' ? 'stdout' : output!);
  if (format === 'simple') write(bundleText(report, name));
  else print({ entries: [bundleEntry(report, name)] });
}
