/**
 * Prints WAL entries byte for byte as etcd-dump-logs 3.6 does (etcd v3.6 tools/etcd-dump-logs/main.go). Large values
 * are written in chunks.
 */
import { latin1 } from '../../base/bytes/order.ts';
import { quote, encodeString } from '../../base/text/go-text.ts';
import { formatId } from '../../format/ids.ts';
import { encodeConfState } from '../../format/proto/member-json.ts';
import { type PartSink, writeText } from '../../format/proto/prototext.ts';
import { confChange } from '../../format/proto/raftpb.ts';
import { internalRaftRequest } from '../../format/proto/rpcpb.ts';
import type { V2Request } from '../../format/proto/v2pb.ts';
import type { DumpedEntry, DumpHead } from './dump.ts';
import type { EntryContent } from './entry.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';

const TERM_WIDTH = 4;
const INDEX_WIDTH = 10;

interface HeadOptions {
  /** Value of `--start-index`. */
  startIndex: number | undefined;
  isDecoded: boolean;
}

/** Returns the header that precedes the first entry. */
export function logHeadText(head: DumpHead, { startIndex, isDecoded }: HeadOptions): string {
  const { metadata, state, entryCount, lastIndex } = head;
  const { nodeId = 0n, clusterId = 0n } = metadata ?? {};
  const { term = 0, vote = 0n, commit = 0 } = state ?? {};
  const lines = [
    ...startLines(head, startIndex),
    'WAL metadata:',
    `nodeID=${formatId(nodeId)} clusterID=${formatId(clusterId)} term=${term} commitIndex=${commit} vote=${formatId(vote)}`,
    `WAL entries: ${entryCount}`,
    ...(lastIndex === undefined ? [] : [`lastIndex=${lastIndex}`]),
    `${'term'.padStart(TERM_WIDTH)}\t${'index'.padStart(INDEX_WIDTH)}\ttype\tdata${isDecoded ? '\tdecoder_status\tdecoded_data' : ''}`,
  ];
  return `${lines.join('\n')}\n`;
}

function startLines({ snapshot }: DumpHead, startIndex: number | undefined): string[] {
  if (startIndex !== undefined) return [`Start dumping log entries from index ${startIndex}.`];
  const begin = 'Start dumping log entries from snapshot.';
  if (!snapshot) return ['Snapshot:', 'empty', begin];
  const { term, index, confState } = snapshot;
  const nodes = confState.voters.map(formatId).join(' ');
  const state = Buffer.from(encodeConfState(confState)).toString();
  return ['Snapshot:', `term=${term} index=${index} nodes=[${nodes}] confstate=${state}`, begin];
}

/** Writes one entry, without a newline. */
export function writeLogEntry({ term, index, content }: DumpedEntry, write: PartSink): void {
  const type = content.kind === 'ConfigChange' ? 'conf' : 'norm';
  write(`${String(term).padStart(TERM_WIDTH)}\t${String(index).padStart(INDEX_WIDTH)}\t${type}\t`);
  writeContent(content, write);
}

function writeContent(content: EntryContent, write: PartSink): void {
  switch (content.kind) {
    case 'InternalRaftRequest':
      return writeText(internalRaftRequest, content.request, write);
    case 'Request':
      return write(v2Text(content.request));
    case 'ConfigChange':
      return write(changeText(content));
    default:
      return write('???');
  }
}

function changeText({ change }: EntryContent & { kind: 'ConfigChange' }): string {
  if (!change) return '???';
  const method = confChange.fields['type']!.names?.[change.type] ?? change.type;
  return `method=${method} id=${formatId(change.nodeId)}`;
}

/** Number of bytes shown from the start and the end of a path or value. */
const PATH_SHOWN = { start: 64, end: 64 };
const VALUE_SHOWN = { start: 128, end: 0 };

function v2Text({ method, path, val, time }: V2Request): string {
  if (method === '') return 'noop';
  if (method === 'SYNC') return `method=SYNC time=${quote(Buffer.from(goTime(time)))}`;
  const place = `method=${method} path=${excerpt(path, PATH_SHOWN)}`;
  return method === 'QGET' || method === 'DELETE' ? place : `${place} val=${excerpt(val, VALUE_SHOWN)}`;
}

function excerpt(text: string, { start, end }: { start: number; end: number }): string {
  const bytes = encodeString(text);
  if (start + end > bytes.length) return quote(bytes);
  return `${quote(bytes.subarray(0, start))}...${quote(bytes.subarray(bytes.length - end))}`;
}

const NANOSECONDS = 1_000_000_000n;

/** Formats nanoseconds since 1970 as Go prints a time. */
function goTime(time: bigint): string {
  const fraction = ((time % NANOSECONDS) + NANOSECONDS) % NANOSECONDS;
  const seconds = new Date(Number((time - fraction) / NANOSECONDS) * 1000).toISOString();
  const digits = fraction === 0n ? '' : `.${String(fraction).padStart(9, '0').replace(/0+$/, '')}`;
  return `${seconds.slice(0, 10)} ${seconds.slice(11, 19)}${digits} +0000 UTC`;
}

/** Maximum length of an entry's text in a table. */
const CELL_SIZE = 200;

/** Returns an entry for `table` and `fields`. Long text is truncated. */
export function logEntryRow({ term, index, content }: DumpedEntry): ReportEntry {
  let text = '';
  writeContent(content, (part) => {
    if (text.length > CELL_SIZE) return;
    text += typeof part === 'string' ? part : latin1(part, 0, Math.min(part.length, CELL_SIZE + 1));
  });
  const value = text.length > CELL_SIZE ? `${text.slice(0, CELL_SIZE)}…` : text.trimEnd();
  return [
    { field: 'Index', column: 'index', value: index },
    { field: 'Term', column: 'term', value: term },
    { field: 'Type', column: 'type', value: content.kind },
    { field: 'Data', column: 'data', value },
  ];
}

/** Returns the footer that follows the last entry. `types` are the requested entry types. */
export function logFootText(types: readonly string[], count: number): string {
  return `\nEntry types (${types.join(',')}) count is : ${count}\n`;
}
