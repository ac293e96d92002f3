/** The `wal verify` command: a spelling of `verify` that checks only the WAL. */
import { defineCommand } from '../../command.ts';
import type { Flags } from '../../../library/flags.ts';
import { SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { runVerify } from '../snapshot/verify.ts';

const FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

export const verify = defineCommand({
  name: 'wal verify',
  summary: 'Verify a WAL, and that it matches the database and raft snapshots',
  detail:
    'Runs snapshot verify --layers log, in constant memory. Also accepts a directory that contains only *.wal files. A last write torn by a crash is not damage.',
  operands: { usage: '<dir>...', min: 1, max: Infinity, areInputs: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['wal verify /var/lib/etcd', 'verify the WAL of a stopped member'],
    ['wal verify /wal', 'verify a WAL on a separate disk'],
  ],
  run: (call) => runVerify(call, { layers: ['log'], walDir: call.flags['wal-dir'] }),
});
