/** Prints raw WAL records as `etcd-dump-logs -raw` does, or as one JSON object each. */
import { CorruptError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { type JsonInput, parseJson, stringifyJson } from '../../format/proto/json-ids.ts';
import { metadata } from '../../format/proto/memberpb.ts';
import { type PartSink, writeText } from '../../format/proto/prototext.ts';
import { confChange, type ConfState, entry, hardState } from '../../format/proto/raftpb.ts';
import { internalRaftRequest } from '../../format/proto/rpcpb.ts';
import { type TextSink, writeBytes, writeJson } from '../../format/proto/to-json.ts';
import { v2Request } from '../../format/proto/v2pb.ts';
import { walSnapshot } from '../../format/proto/walpb.ts';
import type { DumpedRecord } from './dump.ts';
import type { EntryContent } from './entry.ts';
import type { RecordContent } from './record.ts';
import { encodeJson } from '../../ui/print/json.ts';
import type { ReportValue } from '../../ui/report-entry.ts';

/** Writes a record on one line. Skips a record that does not decode. */
export function writeRawRecord(content: RecordContent, write: PartSink): void {
  switch (content.kind) {
    case 'crc':
      return write(`CRC: ${content.crc}\n`);
    case 'metadata':
      write('Metadata: ');
      writeText(metadata, content.metadata, write);
      break;
    case 'entry':
      write('Entry: ');
      writeText(entry, content.entry, write);
      break;
    case 'state':
      write('HardState: ');
      writeText(hardState, content.state, write);
      break;
    case 'snapshot':
      write('Snapshot: ');
      writeText(walSnapshot, content.snapshot, write);
      break;
    default:
      return;
  }
  write('\n');
}

/**
 * Writes a record as a JSON object with its position, checksum status and content. A raft entry also gets a `request`
 * field.
 *
 * The status is `good`, `mismatch` or `unverified`. The first record after damage is `unverified`, because its checksum
 * cannot be checked. `isReplacement` marks an entry that overwrites an earlier entry with the same index and all
 * entries after that one.
 */
export function writeJsonRecord(
  { record, content, at, number, lastIndex }: DumpedRecord,
  request: EntryContent | undefined,
  write: TextSink,
): void {
  const { fault, isVerified } = record;
  const crc = fault?.code === 'wal.record.crc' ? 'mismatch' : isVerified && !fault ? 'good' : 'unverified';
  if (at.file !== namedFile) [namedFile, namedFileJson] = [at.file, encodeJson(at.file)];
  // Builds the JSON by hand for speed: a WAL can hold a million records.
  write(
    `{"file":${namedFileJson},"offset":${at.offset},"record":${number},"type":"${content.kind}","crc":"${crc}"`,
  );
  if (fault) write(`,"fault":${encodeJson(fault.message)}`);
  write(fieldsOf(content, lastIndex));
  if (request) writeRequest(request, write);
  if (request?.kind === 'Unknown' && content.kind === 'entry' && content.entry.data) {
    write(',"data":');
    writeBytes(content.entry.data, write);
  }
  write('}');
}

/** Cache of the last segment name and its JSON encoding. */
let namedFile = '';
let namedFileJson = '""';

const ENTRY_TYPES = entry.fields['type']!.names!.map((name) => JSON.stringify(name));

function fieldsOf(content: RecordContent, lastIndex = 0): string {
  switch (content.kind) {
    case 'metadata': {
      const { nodeId, clusterId } = content.metadata;
      return `,"nodeId":"${formatId(nodeId)}","clusterId":"${formatId(clusterId)}"`;
    }
    case 'entry': {
      const { term, index, type } = content.entry;
      const replacement = index <= lastIndex ? ',"isReplacement":true' : '';
      return `,"term":${term},"index":${index},"entryType":${ENTRY_TYPES[type] ?? type}${replacement}`;
    }
    case 'state': {
      const { term, vote, commit } = content.state;
      return `,"term":${term},"vote":"${formatId(vote)}","commit":${commit}`;
    }
    case 'snapshot': {
      const { term, index, confState } = content.snapshot;
      const state = confState ? `,"confState":${encodeJson(confStateJson(confState))}` : '';
      return `,"term":${term},"index":${index}${state}`;
    }
    default:
      return '';
  }
}

/** Returns the configuration with member ids in hex. */
export function confStateJson(state: ConfState): ReportValue {
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = state;
  return {
    voters: voters.map(formatId),
    learners: learners.map(formatId),
    votersOutgoing: votersOutgoing.map(formatId),
    learnersNext: learnersNext.map(formatId),
    autoLeave,
  };
}

/** Writes the request under its message name, in the JSON form of etcd's gateway. */
function writeRequest(content: EntryContent, write: TextSink): void {
  switch (content.kind) {
    case 'InternalRaftRequest':
      write(',"request":');
      return writeJson(internalRaftRequest, content.request, write);
    case 'Request':
      write(',"v2Request":');
      return writeJson(v2Request, content.request, write);
    case 'ConfigChange': {
      const { change } = content;
      if (!change) return;
      const type = confChange.fields['type']!.names?.[change.type] ?? change.type;
      const fields = { type, nodeId: formatId(change.nodeId), member: parseChangeContext(change.context) };
      return write(`,"change":${stringifyJson(fields)}`);
    }
    default:
  }
}

/** Parses the JSON context of a configuration change, preserving 64-bit ids. */
function parseChangeContext(context: Uint8Array | undefined): JsonInput | undefined {
  if (context === undefined || context.length === 0) return undefined;
  try {
    return parseJson(context);
  } catch (error) {
    if (error instanceof CorruptError) return Buffer.from(context).toString('latin1');
    throw error;
  }
}
