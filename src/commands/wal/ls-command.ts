/** The `wal ls` command. */
import { sh } from '../../base/text/shell.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeReport } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { logJson, logText, segmentEntry } from './ls-print.ts';

const FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const ls = defineCommand({
  name: 'wal ls',
  summary: 'List WAL segments with their entries, terms, sizes and purge status',
  operands: { usage: '<dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['wal ls /var/lib/etcd', 'show the entries in each segment'],
    ['wal ls /var/lib/etcd -w json', 'print JSON, including other files in the directory'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const path = call.operands[0]!;
  const damage = new DamageReport();
  const options = { walDir: call.flags['wal-dir'], findings: damage.sink };
  const { listWal } = await import('./ls.ts');
  const report = await listWal(path, options, await call.context());
  if (call.flags['write-out'] === 'simple') writeReport(logText(report));
  else if (call.flags['write-out'] === 'json') writeReport(`${encodeJson(logJson(report))}\n`);
  else print({ entries: report.segments.map(segmentEntry) });
  return damage.finish(path, sh`verify --layers WAL`);
}
