/** The `kv history` command. */
import { scanOf } from '../../store/mvcc/store.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { keyRangeOf } from '../../ui/key-range.ts';
import { writeError, writeNotice } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';
import { openHistory } from './history-print.ts';

const FLAGS = {
  prefix: SHARED_FLAGS.prefix,
  diff: { kind: 'boolean', text: 'Show the changes from the previous version' },
  'from-rev': SHARED_FLAGS['from-rev'],
  'to-rev': SHARED_FLAGS['to-rev'],
  rev: {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Show the history as of this revision; 0 is the latest',
  },
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

type HistoryCall = CommandCall<typeof FLAGS>;

export const history = defineCommand({
  name: 'kv history',
  summary: 'Show the retained history of a key',
  detail:
    'Lists every version in revision order, with size and lease: created (+), updated (~), deleted (-). Before the last compaction, only the latest version of each live key is retained. The input is not changed.',
  operands: { usage: '<file|dir> <key>', min: 2, max: 2, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['kv history backup.db /registry/deployments/shop/web', 'show the history of one key'],
    ['kv history backup.db /registry/deployments/shop/web --diff', 'include the changes between versions'],
    ["kv history backup.db '' --prefix --from-rev 1200 --to-rev 1210", 'show all keys in a revision range'],
  ],
  run,
});

async function run(call: HistoryCall): Promise<ExitStatus> {
  const { flags, operands } = call;
  const [path, key] = [operands[0]!, operands[1]!];
  const range = scanOf(keyRangeOf({ key, end: undefined }, { prefix: flags.prefix, 'from-key': false }));
  const printer = openHistory(call, { hasDiff: flags.diff });
  const damage = new DamageReport();
  const { readHistory } = await import('./history.ts');
  const { eventCount, compactRevision } = await readHistory(
    path,
    {
      range,
      revision: flags.rev,
      until: readUntil(flags, writeNotice),
      encryptionConfig: flags['encryption-config'],
      from: flags['from-rev'] ?? 0,
      to: flags['to-rev'] ?? Infinity,
      hasDiff: flags.diff,
      walDir: flags['wal-dir'],
      report: damage.sink,
    },
    await call.context(),
    (event) => printer.add(event),
  );
  printer.end();
  if (eventCount === 0) {
    const lost =
      compactRevision > 0
        ? `; a key that was deleted before revision ${compactRevision} is no longer in the history`
        : '';
    writeError(`the input has no such key${lost}\n`);
  }
  return damage.finish(path);
}
