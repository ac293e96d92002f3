/** The `snap dump` command. */
import { sh } from '../../base/text/shell.ts';
import { isDirectory } from '../../base/fs/directory.ts';
import { UsageError } from '../../errors.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { writeBuffered } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { snapEntry, snapJson, snapLines } from './dump-print.ts';

export const dump = defineCommand({
  name: 'snap dump',
  summary: 'Print a raft snapshot (.snap file): term, index, members and v2 store',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'own' },
  flags: {},
  examples: [
    ['snap dump 0000000000000002-0000000000000015.snap', 'print term, index, members and v2 data'],
    [
      'snap dump 0000000000000002-0000000000000015.snap -w json',
      'print everything as JSON, including the raw v2 store',
    ],
  ],
  run,
});

async function run(call: CommandCall): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const path = call.operands[0]!;
  const damage = new DamageReport();
  const { dumpSnap } = await import('./dump.ts');
  const { openInput } = await import('../../input/input.ts');
  using input = await openInput(path, { skipsLevelCopy: true }, await call.context());
  if (isDirectory(input.path))
    throw new UsageError('usage', `${path} is a directory, but snap dump reads one raft snapshot`, {
      hint: 'pass a file from member/snap whose name ends in .snap',
    });
  input.damage.forEach(damage.sink);
  const dump = async () => dumpSnap(input.path, input.withDisplayPaths(damage.sink));
  const report = await input.withDisplayPaths(dump());
  const format = call.flags['write-out'];
  if (format === 'simple') for (const line of snapLines(path, report)) writeBuffered(line);
  else if (format === 'json' || format === 'jsonl') writeBuffered(`${encodeJson(snapJson(path, report))}\n`);
  else print({ entries: [snapEntry(path, report)] });
  return damage.finish(path, sh``);
}
