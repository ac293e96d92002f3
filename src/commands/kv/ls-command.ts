/** The `kv ls` command. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { TreeNode } from './tree.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeBuffered, writeNotice } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { visibleText, shownText } from '../../ui/print/go-text.ts';
import { openList } from '../../ui/print/list.ts';
import { formatOf } from '../../ui/print/printer.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';

const FLAGS = {
  depth: { kind: 'integer', min: 0, default: '1', text: 'Show this many levels; 0 shows all' },
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'wal-dir': SHARED_FLAGS['wal-dir'],
  complete: {
    kind: 'boolean',
    isHidden: true,
    text: 'Print only names and ignore errors, for shell completion',
  },
} as const satisfies Flags;

type LsCall = CommandCall<typeof FLAGS>;

export const ls = defineCommand({
  name: 'kv ls',
  summary: 'List keys as a directory tree',
  detail:
    'Splits keys at slashes. For each directory, shows the number of keys and the size of their values. --depth sets the number of levels. PREFIX may end in the middle of a name.',
  operands: { usage: '<file|dir> [prefix]', min: 1, max: 2, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['kv ls backup.db', 'list the top level'],
    ['kv ls backup.db /registry/ --depth 2', 'list two levels under a prefix'],
    ['kv ls backup.db /registry/pods/ --depth 0 -w jsonl', 'list everything under a prefix as JSON lines'],
  ],
  run,
});

async function run(call: LsCall): Promise<ExitStatus> {
  if (call.flags.complete) return await completeNames(call);
  const list = openList(call);
  const isTree = formatOf(call) === 'simple';
  const damage = new DamageReport();
  await walk(call, damage, (node) => (isTree ? writeBuffered(treeLine(node)) : list.add(entryOf(node))));
  list.end();
  return damage.finish(call.operands[0]!);
}

/** Prints key names for shell completion. Errors are ignored. */
async function completeNames(call: LsCall): Promise<ExitStatus> {
  const offer = ({ name }: TreeNode): boolean => {
    const text = visibleText(Buffer.from(name, 'latin1'));
    return text === undefined || writeBuffered(`${text}\n`);
  };
  await walk(call, { sink: () => {} }, offer).catch(() => {});
  return 'good';
}

async function walk(
  call: LsCall,
  { sink }: Pick<DamageReport, 'sink'>,
  take: (node: TreeNode) => boolean,
): Promise<void> {
  const { operands, flags } = call;
  const options = {
    prefix: Buffer.from(operands[1] ?? ''),
    levelMax: (flags.depth ?? 1) || Infinity,
    revision: flags.rev,
    until: readUntil(flags, writeNotice),
    walDir: flags['wal-dir'],
    report: sink,
  };
  const { listTree } = await import('./tree.ts');
  await listTree(operands[0]!, options, await call.context(), take);
}

const COUNT_WIDTH = 9;
const SIZE_WIDTH = 8;
const INDENT = 2;

/** Formats one line of the key tree. Top-level nodes show their full name, and deeper nodes only its last part. */
function treeLine({ name, level, isDirectory, keyCount, sizeBytes }: TreeNode): string {
  const own = level === 1 ? name : name.slice(name.lastIndexOf('/', name.length - 2) + 1);
  const cells = [
    (isDirectory ? String(keyCount) : '').padStart(COUNT_WIDTH),
    humanizeBytes(sizeBytes).padStart(SIZE_WIDTH),
    ' '.repeat(INDENT * (level - 1)) + shownText(Buffer.from(own, 'latin1')),
  ];
  return `${cells.join('  ')}\n`;
}

function entryOf({ name, isDirectory, keyCount, sizeBytes }: TreeNode): ReportEntry {
  return [
    { json: 'name', field: 'Name', column: 'name', value: shownText(Buffer.from(name, 'latin1')) },
    { json: 'isDirectory', field: 'Directory', value: isDirectory },
    { json: 'keys', field: 'Keys', column: 'keys', value: keyCount },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
  ];
}
