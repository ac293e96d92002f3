/** The `wal verify` command. */
import { worstOutcome } from '../../../check/outcome.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import type { Flags } from '../../flags.ts';
import { verdictPrinter } from '../../print/verdicts.ts';
import { SHARED_FLAGS } from '../../shared-flags.ts';

const FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
  json: SHARED_FLAGS.json,
} as const satisfies Flags;

export const verify = defineCommand({
  name: 'wal verify',
  summary: 'Verify a WAL, and that it matches the database and raft snapshots',
  detail:
    'Runs only the log layer of snapshot verify, in constant memory. Also accepts a directory that contains only *.wal files. A last write torn by a crash is not damage.',
  operands: { usage: '<dir>...', min: 1, max: Infinity, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['wal verify /var/lib/etcd', 'verify the WAL of a stopped member'],
    ['wal verify /wal', 'verify a WAL on a separate disk'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const walDir = call.flags['wal-dir'];
  const { verifyLogOf } = await import('../../../ops/inspect/wal/verify.ts');
  const printer = verdictPrinter(call, call.flags.json);
  const context = await call.context();
  for (const path of call.operands) {
    const onFinding = printer.begin(path);
    printer.add(await verifyLogOf(path, { walDir, onFinding }, context));
  }
  return worstOutcome(printer.end());
}
