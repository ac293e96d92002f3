/** The `bundle verify` command: a spelling of `verify` with flags for a command and for the limits on archives. */
import { UsageError } from '../../../errors.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { type Flags, flagText } from '../../../library/flags.ts';
import { readLayers } from '../../layers.ts';
import { SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { runVerify } from '../snapshot/verify.ts';

const FLAGS = {
  layers: SHARED_FLAGS.layers,
  'from-command': {
    kind: 'text',
    text: 'Read the bundle from this shell command (age, gpg, a cloud CLI)',
  },
  'max-size': {
    kind: 'integer',
    min: 1,
    text: 'Reject archives that unpack to more bytes (default: 256 GiB)',
  },
  'max-ratio': {
    kind: 'integer',
    min: 1,
    text: 'Reject a higher compression ratio beyond the first GiB (default: 250)',
  },
  'max-entries': { kind: 'integer', min: 1, text: 'Reject archives with more entries (default: 20,000)' },
  'wal-dir': SHARED_FLAGS['wal-dir'],
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

type VerifyCall = CommandCall<typeof FLAGS>;

export const verify = defineCommand({
  name: 'bundle verify',
  summary: 'Verify a bundle, or an archive that contains a backup',
  detail:
    'Runs snapshot verify, with flags for archives. Detects .gz, .tar, .tar.gz and .zip by content. Unpacks the archive to TMPDIR and checks its manifest if there is one. A truncated download is reported separately from other damage. Exits with 3 if anything is damaged.',
  operands: { usage: '<file|->', min: 0, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['bundle verify member.tar.gz', 'verify a bundle'],
    ['bundle verify backup.db.gz --layers file,pages,log', 'skip the content and schema layers'],
    ["bundle verify --from-command 'age -d -i key.txt member.tar.gz.age'", 'verify an encrypted bundle'],
  ],
  run,
});

function run(call: VerifyCall): Promise<ExitStatus> {
  const { flags, operands } = call;
  const { 'from-command': command } = flags;
  if ((command === undefined) === (operands.length === 0)) {
    const message = `bundle verify takes either a file, - for stdin, or ${flagText('from-command')}`;
    throw new UsageError('usage.arguments', message);
  }
  const limits = {
    ...(flags['max-size'] === undefined ? {} : { sizeBytesMax: flags['max-size'] }),
    ...(flags['max-ratio'] === undefined ? {} : { ratioMax: flags['max-ratio'] }),
    ...(flags['max-entries'] === undefined ? {} : { entriesMax: flags['max-entries'] }),
  };
  const options = {
    layers: readLayers(flags.layers),
    walDir: flags['wal-dir'],
    isCommand: command !== undefined,
    limits,
  };
  return runVerify({ ...call, operands: command === undefined ? operands : [command] }, options);
}
