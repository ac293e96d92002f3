/** The `db dump` command; the output matches `bbolt dump`. */
import { compareBytes } from '../../../bytes/memory/order.ts';
import type { Block } from '../../../ops/inspect/db/dump.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { DamageReport } from '../../print/damage.ts';
import { PAGE_SEPARATOR } from '../../print/page-text.ts';
import { openRows } from '../../print/rows.ts';
import { readNumber } from './page-ids.ts';

export const dump = defineCommand({
  name: 'db dump',
  summary: 'Print pages as a hex dump',
  operands: { usage: '<file> <page>...', min: 2, max: Infinity, upstream: 'cobra' },
  flags: {},
  examples: [
    ['db dump backup.db 5', 'dump one page without its overflow pages'],
    ['db dump backup.db 0 1', 'dump both meta pages'],
  ],
  run,
});

const LINE_SIZE = 16;

async function run(call: CommandCall): Promise<ExitStatus> {
  const [path, ...pages] = call.operands;
  let isFirst = true;
  const rows = openRows<Block>(call, {
    *text(block) {
      if (!isFirst) yield PAGE_SEPARATOR;
      isFirst = false;
      yield dumpText(block);
    },
    entry: ({ id, offset, bytes }) => [
      { json: 'page', field: 'Page', column: 'page', value: id },
      { json: 'offset', field: 'Offset', column: 'offset', value: offset },
      { json: 'bytes', field: 'Bytes', column: 'bytes', value: Buffer.from(bytes).toString('hex') },
    ],
  });
  const damage = new DamageReport();
  const pageIds = pages.map((text) => readNumber(text, 'page'));
  const options = { report: damage.sink, pageIds, onBlock: (block: Block) => rows.add(block) };
  const { dumpPages } = await import('../../../ops/inspect/db/dump.ts');
  await dumpPages(path!, options, await call.context());
  rows.end();
  return damage.finish(path!, 'db check');
}

function dumpText({ offset, bytes }: Block): string {
  let text = '';
  let before: Uint8Array | undefined;
  let isSkipping = false;
  for (let at = 0; at < bytes.length; at += LINE_SIZE) {
    const line = bytes.subarray(at, at + LINE_SIZE);
    const isRepeated =
      before !== undefined && compareBytes(line, before) === 0 && at + LINE_SIZE < bytes.length;
    const address = (offset + at).toString(16).padStart(7, '0');
    if (!isRepeated)
      text += `${address} ${Buffer.from(line)
        .toString('hex')
        .replaceAll(/.{4}(?!$)/g, '$& ')}\n`;
    else if (!isSkipping) text += `${address} *\n`;
    isSkipping = isRepeated;
    before = line;
  }
  return `${text}\n`;
}
