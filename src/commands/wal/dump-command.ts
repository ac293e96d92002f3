/** The `wal dump` command. */
import { sh } from '../../base/text/shell.ts';
import { onDispose } from '../../base/closing.ts';
import { UsageError } from '../../errors.ts';
import type { WalDumpOptions } from './dump.ts';
import type { EntryType } from './entry.ts';
import type { StreamDecoder } from './stream-decoder.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeBuffered } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { openList } from '../../ui/print/list.ts';
import { type Format, formatOf } from '../../ui/print/printer.ts';
import { writeJsonRecord, writeRawRecord } from './records-print.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { logEntryRow, logFootText, logHeadText, writeLogEntry } from './dump-print.ts';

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
    words: [
      'ConfigChange',
      'Normal',
      'Request',
      'InternalRaftRequest',
      'IRRRange',
      'IRRPut',
      'IRRDeleteRange',
      'IRRTxn',
      'IRRCompaction',
      'IRRLeaseGrant',
      'IRRLeaseRevoke',
      'IRRLeaseCheckpoint',
    ],
    default: 'Normal,ConfigChange',
    text: 'Print only these entry types, separated by commas',
  },
  raw: { kind: 'boolean', text: 'Print every record as stored, including passwords' },
  'stream-decoder': {
    kind: 'text',
    text: 'Pipe each entry as a hex line to this program, which replies status|text',
  },
} as const satisfies Flags;

type DumpCall = CommandCall<typeof FLAGS>;

export const dump = defineCommand({
  name: 'wal dump',
  summary: 'Print WAL entries as etcd-dump-logs does, or all records as JSON',
  detail:
    'Accepts a data directory, a member directory or a WAL directory. Starts after the newest raft snapshot unless a start index is set. -w json and -w jsonl print every record with its position and checksum status. Passwords are omitted except with --raw. Damage is reported on stderr and the readable records are printed (exit code 3). Flags also work with one dash, as in etcd-dump-logs.',
  operands: { usage: '<dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  hasGoFlags: true,
  examples: [
    ['wal dump /var/lib/etcd', 'print the entries since the last raft snapshot'],
    ['wal dump /var/lib/etcd --start-index 1 --entry-type IRRPut,IRRTxn', 'print only puts and transactions'],
    ['wal dump /var/lib/etcd -w jsonl', 'print one JSON line per record'],
  ],
  run,
});

/** Flags that cannot be combined. */
const CONTRADICTIONS: readonly (readonly [string, readonly string[]])[] = [
  ['raw', ['write-out', 'entry-type', 'stream-decoder', 'start-snap']],
  ['start-snap', ['start-index', 'write-out']],
  ['stream-decoder', ['write-out']],
];

async function run(call: DumpCall): Promise<ExitStatus> {
  const format = formatOf(call);
  const { flags, given, operands } = call;
  for (const [name, others] of CONTRADICTIONS) {
    const other = others.find((one) => given.has(one));
    if (!given.has(name) || other === undefined) continue;
    throw new UsageError('usage.arguments', `${flagText(name)} cannot be combined with ${flagText(other)}`);
  }
  const damage = new DamageReport();
  const options: WalDumpOptions = {
    walDir: flags['wal-dir'],
    snapshot: flags['start-snap'],
    startIndex: flags['start-index'],
    endIndex: flags['end-index'],
    types: typesOf(flags['entry-type']),
    findings: damage.sink,
  };
  await (flags.raw ? dumpRaw : DUMPS[format])(call, options);
  return damage.finish(operands[0]!, sh`verify --layers WAL`);
}

function typesOf(names: readonly string[]): EntryType[] {
  const { words } = FLAGS['entry-type'];
  return names.map((name) => {
    const type = words.find((word) => word === name);
    if (type !== undefined) return type;
    const message = `${flagText('entry-type')} takes ${words.join(', ')}, not ${JSON.stringify(name)}`;
    throw new UsageError('usage', message);
  });
}

type Dump = (call: DumpCall, options: WalDumpOptions) => Promise<void>;

const DUMPS: Readonly<Record<Format, Dump>> = {
  simple: dumpSimple,
  table: dumpRows,
  fields: dumpRows,
  json: (call, options) => dumpJson(call, options, true),
  jsonl: (call, options) => dumpJson(call, options, false),
};

/** Prints the WAL byte for byte as etcd-dump-logs 3.6 does. */
async function dumpSimple(call: DumpCall, options: WalDumpOptions): Promise<void> {
  const context = await call.context();
  const command = call.flags['stream-decoder'];
  const decoders = await import('./stream-decoder.ts');
  const decoder = command === undefined ? undefined : new decoders.StreamDecoder(command, context.signal);
  const { startIndex, types } = options;
  let count = 0;
  const { dumpEntries } = await import('./dump.ts');
  using _ = onDispose(() => decoder?.stop());
  await dumpEntries(call.operands[0]!, options, context, {
    head: (head) => writeBuffered(logHeadText(head, { startIndex, isDecoded: decoder !== undefined })),
    entry: (entry) => {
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

async function dumpRows(call: DumpCall, options: WalDumpOptions): Promise<void> {
  const list = openList(call);
  const { dumpEntries } = await import('./dump.ts');
  await dumpEntries(call.operands[0]!, options, await call.context(), {
    head: () => {},
    entry: (entry) => list.add(logEntryRow(entry)),
  });
  list.end();
}

async function dumpRaw(call: DumpCall, options: WalDumpOptions): Promise<void> {
  const { dumpRecords } = await import('./dump.ts');
  const isWhole = await dumpRecords(call.operands[0]!, options, await call.context(), ({ content }) => {
    writeRawRecord(content, writeBuffered);
    return writeBuffered('');
  });
  writeBuffered(
    isWhole
      ? 'EOF: All entries were processed.\n'
      : 'ErrUnexpectedEOF: The last record might be corrupted, error: unexpected EOF.\n',
  );
}

/**
 * Prints the records as JSON lines, or as one JSON array if `isList` is set. If entry types were requested, only
 * entries of those types are printed.
 */
async function dumpJson(call: DumpCall, options: WalDumpOptions, isList: boolean): Promise<void> {
  const isChosen = call.given.has('entry-type');
  let count = 0;
  const { dumpRecords } = await import('./dump.ts');
  const { contentOf, isOneOf } = await import('./entry.ts');
  await dumpRecords(call.operands[0]!, options, await call.context(), (dumped) => {
    const { content } = dumped;
    const isEntry = content.kind === 'entry';
    const data = isEntry ? content.entry.data : undefined;
    const request = isEntry && data ? contentOf({ type: content.entry.type, data }) : undefined;
    if (isChosen && !(request && isOneOf(options.types, request))) return true;
    if (isList) writeBuffered(count === 0 ? '[' : ',');
    count++;
    writeJsonRecord(dumped, request, writeBuffered);
    return writeBuffered('\n');
  });
  if (isList) writeBuffered(count === 0 ? '[]\n' : ']\n');
}
