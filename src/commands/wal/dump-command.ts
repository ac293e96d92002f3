/** The `wal dump` command. */
import { escapeControls } from '../../base/text/go-text.ts';
import { sh } from '../../base/text/shell.ts';
import { onDispose } from '../../base/closing.ts';
import { UsageError } from '../../errors.ts';
import { type CommandCall, defineCommand, type Ending } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineListing, type ItemPrinter, startCommand } from '../../ui/operation.ts';
import { writeBuffered } from '../../ui/output.ts';
import { openList } from '../../ui/print/list.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { logEntryRow, logFootText, logHeadText, writeLogEntry } from './dump-print.ts';
import type { DumpedRecord, EntriesOptions } from './dump.ts';
import { ENTRY_TYPES } from './entry.ts';
import { toRecordItem, writeJsonRecord, writeRawRecord } from './records-print.ts';
import type { StreamDecoder } from './stream-decoder.ts';

const FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'start-index': {
    kind: 'integer',
    min: 0,
    text: 'Start at this index (default: after the newest raft snapshot)',
  },
  'end-index': { kind: 'integer', min: 0, text: 'Stop before this index' },
  'start-snap': { kind: 'text', text: 'Start from this .snap file instead of the newest' },
  'entry-type': {
    kind: 'list',
    words: ENTRY_TYPES,
    default: 'Normal,ConfigChange',
    text: 'Print only these entry types, separated by commas',
  },
  raw: { kind: 'boolean', isCommandOnly: true, text: 'Print every record as stored, including passwords' },
  'stream-decoder': {
    kind: 'text',
    text: 'Pipe each entry as a hex line to this program, which replies status|text',
  },
} as const satisfies Flags;

type DumpCall = CommandCall<typeof FLAGS>;

const DEFINITION = {
  name: 'wal dump',
  summary: 'Print WAL entries as etcd-dump-logs does, or all records as JSON',
  detail: [
    'Accepts a data directory, a member directory or a WAL directory. Starts after the newest raft snapshot unless a start index is set.',
    '-w json and -w jsonl print every record with its position and checksum status. Passwords are omitted except with --raw.',
    'Damage is reported on stderr and the readable records are printed (exit code 3). Flags also work with one dash, as in etcd-dump-logs.',
  ],
  operands: { usage: '<dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  hasGoFlags: true,
  examples: [
    ['wal dump /var/lib/etcd', 'print the entries since the last raft snapshot'],
    ['wal dump /var/lib/etcd --start-index 1 --entry-type IRRPut,IRRTxn', 'print only puts and transactions'],
    ['wal dump /var/lib/etcd -w jsonl', 'print one JSON line per record'],
  ],
  skipsDamage: true,
  damageCheck: sh`verify --layers WAL`,
} as const;

export const walDumpCommand = defineCommand({ ...DEFINITION, run });

/** The listing of records. The other formats list the entries that are in force. */
const RECORDS = defineListing({
  ...DEFINITION,
  flags: {
    'wal-dir': FLAGS['wal-dir'],
    'start-index': FLAGS['start-index'],
    'end-index': FLAGS['end-index'],
    'entry-type': { kind: 'list', text: FLAGS['entry-type'].text },
    raw: FLAGS.raw,
  },
  load: async () => (await import('./dump.ts')).dumpRecords,
  printer: (call) => (call.flags.raw ? RAW_PRINTER : openJsonPrinter(chooseFormat(call) === 'json')),
  toItem: toRecordItem,
});

/**
 * Lists the records of a WAL, including damaged and overwritten ones. Passwords are omitted.
 * Throws `CorruptError` for damage, unless `onFinding` is set.
 */
export const walDump = RECORDS.call;

/** Flags that cannot be combined. */
const CONTRADICTIONS: readonly (readonly [string, readonly string[]])[] = [
  ['raw', ['write-out', 'entry-type', 'stream-decoder', 'start-snap']],
  ['start-snap', ['start-index', 'write-out']],
  ['stream-decoder', ['write-out']],
];

async function run(call: DumpCall): Promise<Ending | void> {
  const format = chooseFormat(call);
  const { flags, given } = call;
  for (const [name, others] of CONTRADICTIONS) {
    const other = others.find((flag) => given.has(flag));
    if (!given.has(name) || other === undefined) continue;
    throw new UsageError('usage.arguments', `${flagText(name)} cannot be combined with ${flagText(other)}`);
  }
  if (flags.raw || format === 'json' || format === 'jsonl') {
    const chosen = { ...flags, 'entry-type': given.has('entry-type') ? flags['entry-type'] : [] };
    return await RECORDS.run({ ...call, flags: chosen });
  }
  const load = async () => (await import('./dump.ts')).dumpEntries;
  const { perform, finish } = startCommand({ ...DEFINITION, load }, call);
  return finish(await (format === 'simple' ? dumpText : dumpRows)(call, perform));
}

type Perform = (callbacks: Pick<EntriesOptions, 'onHead' | 'onItem'>) => Promise<void>;

/** Prints the WAL byte for byte as etcd-dump-logs 3.6 does. */
async function dumpText(call: DumpCall, perform: Perform): Promise<void> {
  const { 'stream-decoder': command, 'start-index': startIndex, 'entry-type': types } = call.flags;
  const decoders = await import('./stream-decoder.ts');
  const decoder =
    command === undefined ? undefined : new decoders.StreamDecoder(command, (await call.context()).signal);
  using _ = onDispose(() => decoder?.stop());
  let count = 0;
  await perform({
    onHead: (head) => writeBuffered(logHeadText(head, { startIndex, isDecoded: decoder !== undefined })),
    onItem(entry) {
      count++;
      writeLogEntry(entry, writeBuffered);
      return decoder ? writeDecoded(decoder, entry.data) : writeBuffered('\n');
    },
  });
  await decoder?.end();
  writeBuffered(logFootText(types, count));
}

/** Writes the decoder's output for an entry. Ends the line even if the decoder fails. */
async function writeDecoded(decoder: StreamDecoder, data: Uint8Array): Promise<boolean> {
  let rest = '\n';
  try {
    const { status, text } = await decoder.decode(data);
    rest = `\t${status}\t${text}\n`;
  } finally {
    writeBuffered(rest);
  }
  return writeBuffered('');
}

async function dumpRows(call: DumpCall, perform: Perform): Promise<void> {
  const list = openList(call);
  await perform({ onHead: () => {}, onItem: (entry) => list.add(logEntryRow(entry)) });
  list.end();
}

const RAW_PRINTER: ItemPrinter<DumpedRecord, boolean> = {
  add({ content }) {
    writeRawRecord(content, writeBuffered);
    return writeBuffered('');
  },
  end(isWhole) {
    writeBuffered(
      isWhole
        ? 'EOF: All entries were processed.\n'
        : 'ErrUnexpectedEOF: The last record might be corrupted, error: unexpected EOF.\n',
    );
  },
};

/** Returns a printer of JSON lines, or of one JSON array if `isList` is set. */
function openJsonPrinter(isList: boolean): ItemPrinter<DumpedRecord> {
  let count = 0;
  return {
    add(dumped) {
      if (isList) writeBuffered(count++ === 0 ? '[' : ',');
      writeJsonRecord(dumped, (part) => writeBuffered(escapeControls(part)));
      return writeBuffered('\n');
    },
    end() {
      if (isList) writeBuffered(count === 0 ? '[]\n' : ']\n');
    },
  };
}
