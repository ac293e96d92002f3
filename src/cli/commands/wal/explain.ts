/** The `wal explain` command. */
import { escapeControls } from '../../../bytes/text/go-text.ts';
import { UsageError } from '../../../errors.ts';
import type { ExplainedGap, ExplainedRecord } from '../../../ops/inspect/wal/explain.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { writeBuffered } from '../../output.ts';
import { DamageReport } from '../../print/damage.ts';
import { noteEntry, noteText } from '../../print/explained.ts';
import { type ListPrinter, openList } from '../../print/list.ts';
import { terminalOf } from '../../terminal.ts';

export const explain = defineCommand({
  name: 'wal explain',
  summary: 'Explain the WAL record at an offset, field by field',
  detail:
    'Use the offsets that verify, dump and etcd report. All bytes are shown as stored, including passwords.',
  operands: { usage: '<file> <offset>', min: 2, max: 2, upstream: 'own' },
  flags: {},
  examples: [
    [
      'wal explain 0000000000000000-0000000000000000.wal 12216',
      'explain an offset at which etcd reports damage',
    ],
  ],
  run,
});

async function run(call: CommandCall): Promise<ExitStatus> {
  const [path = '', text = ''] = call.operands;
  const list = openList(call);
  const offset = readOffset(text);
  const damage = new DamageReport();
  const { explainOffset } = await import('../../../ops/inspect/wal/explain.ts');
  const { openInput } = await import('../../../input/input.ts');
  using input = await openInput(path, { skipsLevelCopy: true }, await call.context());
  const explain = async () => explainOffset(input.path, offset);
  input.damage.forEach(damage.sink);
  const ending = show(call, list, await input.withDisplayPaths(explain()));
  const own = damage.finish(path, '');
  return ending === 'good' ? own : ending;
}

function show(call: CommandCall, list: ListPrinter, found: ExplainedRecord | ExplainedGap): ExitStatus {
  const path = escapeControls(call.operands[0]!);
  const isText = call.flags['write-out'] === 'simple';
  if (found.kind === 'gap') {
    const { offset, size } = found;
    const meaning = gapText(found);
    if (isText) writeBuffered(`${path}: ${meaning}\n`);
    else list.add(noteEntry({ offset, size, bytes: new Uint8Array(), field: '', value: '', meaning }));
    list.end();
    return isBroken(found) ? 'damage' : 'good';
  }
  const terminal = terminalOf(call.environment);
  if (isText) writeBuffered(`${terminal.paint('bold', `${path}: ${recordText(found)}`)}\n`);
  for (const note of found.notes)
    if (!(isText ? writeBuffered(noteText(note, terminal)) : list.add(noteEntry(note)))) break;
  list.end();
  return found.record.fault ? 'damage' : 'good';
}

function readOffset(text: string): number {
  const offset = /^(?:0x[0-9a-f]+|\d+)$/i.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(offset)) return offset;
  throw new UsageError('usage', `${JSON.stringify(text)} is not a byte offset such as 12216 or 0x2fb8`);
}

const isBroken = ({ verdict }: ExplainedGap): boolean => verdict === 'torn' || verdict === 'corrupt';

function recordText({ number, record: { offset, size } }: ExplainedRecord): string {
  return `record ${number}, ${size} bytes from ${offset} on`;
}

function gapText(gap: ExplainedGap): string {
  const { offset, size, recordCount } = gap;
  const what = isBroken(gap)
    ? 'are not part of a complete record'
    : 'are zeros: etcd has not written there yet';
  return `the ${size} bytes from ${offset} on, behind record ${recordCount}, ${what}`;
}
