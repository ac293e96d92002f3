/** The `kv ls` command. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { writeBuffered } from '../../ui/output.ts';
import { shownText, visibleText } from '../../base/text/shown-text.ts';
import { openList, printItems } from '../../ui/print/list.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { sizeItem } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import type { KvLsItem } from './ls.ts';

const FLAGS = {
  prefix: { kind: 'text', position: 1, text: 'List the keys with this prefix' },
  depth: { kind: 'integer', min: 0, default: '1', text: 'Show this many levels; 0 shows all' },
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  backups: SHARED_FLAGS.backups,
  'wal-dir': SHARED_FLAGS['wal-dir'],
  complete: {
    kind: 'boolean',
    isHidden: true,
    isCommandOnly: true,
    text: 'Print only names and ignore errors, for shell completion',
  },
} as const satisfies Flags;

const listing = defineListing({
  name: 'kv ls',
  summary: 'List keys as a directory tree',
  detail: [
    'Splits keys at slashes. For each directory, shows the number of keys and the size of their values.',
    '--depth sets the number of levels. PREFIX may end in the middle of a name.',
  ],
  operands: { usage: '<file|dir> [prefix]', min: 1, max: 2, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['kv ls backup.db', 'list the top level'],
    ['kv ls backup.db /registry/ --depth 2', 'list two levels under a prefix'],
    ['kv ls backup.db /registry/pods/ --depth 0 -w jsonl', 'list everything under a prefix as JSON lines'],
  ],
  load: async () => (await import('./ls.ts')).kvLs,
  skipsDamage: true,
  toItem: withShownName,
  printer(call) {
    if (chooseFormat(call) === 'simple') return { add: (item) => writeBuffered(treeLine(item)), end() {} };
    const list = printItems<KvLsItem>(openList(call), ({ name, keyCount, sizeBytes }) => [
      { column: 'name', value: name },
      { column: 'keys', value: keyCount },
      { column: 'size', ...sizeItem(sizeBytes) },
    ]);
    return { ...list, add: (item) => list.add(withShownName(item)) };
  },
});

export const kvLsCommand: typeof listing = {
  ...listing,
  run: (call) => (call.given.has('complete') ? completeNames(call) : listing.run(call)),
};

/** Yields the keys as a tree of slash-separated paths. A directory comes before its contents. Throws like `kvGet`. */
export const kvLs = listing.call;

function withShownName(item: KvLsItem): KvLsItem {
  return { ...item, name: shownText(Buffer.from(item.name, 'latin1')) };
}

/** Prints key names for shell completion. Errors are ignored. */
async function completeNames(call: CommandCall): Promise<void> {
  const [path = '', prefix] = call.operands;
  const onItem = ({ name }: KvLsItem): boolean => {
    const text = visibleText(Buffer.from(name, 'latin1'));
    return text === undefined || writeBuffered(`${text}\n`);
  };
  const operation = (await import('./ls.ts')).kvLs;
  await operation(path, { prefix, onItem, onFinding() {} }, await call.context()).catch(() => {});
}

const COUNT_WIDTH = 9;
const SIZE_WIDTH = 8;
const INDENT = 2;

/** Formats one line of the key tree. Top-level nodes show their full name, and deeper nodes only its last part. */
function treeLine({ name, level, directory, keyCount, sizeBytes }: KvLsItem): string {
  const own = level === 1 ? name : name.slice(name.lastIndexOf('/', name.length - 2) + 1);
  const cells = [
    (directory ? String(keyCount) : '').padStart(COUNT_WIDTH),
    humanizeBytes(sizeBytes).padStart(SIZE_WIDTH),
    ' '.repeat(INDENT * (level - 1)) + shownText(Buffer.from(own, 'latin1')),
  ];
  return `${cells.join('  ')}\n`;
}
