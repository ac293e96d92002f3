/** Prints raw WAL records as `etcd-dump-logs -raw` does, or as one JSON object each. */
import { formatId } from '../../format/ids.ts';
import { metadata } from '../../format/proto/memberpb.ts';
import { type PartSink, writeText } from '../../format/proto/prototext.ts';
import { type ConfChange, confChange, entry, hardState } from '../../format/proto/raftpb.ts';
import { internalRaftRequest } from '../../format/proto/rpcpb.ts';
import { type TextSink, writeBytes, writeJson } from '../../format/proto/to-json.ts';
import { v2Request } from '../../format/proto/v2pb.ts';
import { walSnapshot } from '../../format/proto/walpb.ts';
import type { DumpedRecord } from './dump.ts';
import type { RecordContent } from './record.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { type ConfStateJson, confStateJson } from '../../ui/raft-json.ts';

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

/** A record of the WAL. A field that its type does not have is null. */
export interface WalDumpItem {
  /** Path of the segment. */
  file: string;
  /** Position in the segment, in bytes. */
  offset: number;
  /** Number of the record in its segment, from 1. */
  recordNumber: number;
  /** Type of the record. A malformed record is `unknown`. */
  type: 'crc' | 'metadata' | 'entry' | 'state' | 'snapshot' | 'unknown';
  /** State of the checksum. That of the first record after damage cannot be verified. */
  crcState: 'good' | 'mismatch' | 'unverified';
  /** The damage of the record, in words. */
  fault: string | null;
  /** Id of the member, in the metadata. */
  memberId: string | null;
  /** Id of the cluster, in the metadata. */
  clusterId: string | null;
  /** Term of an entry, a hard state or a snapshot. */
  term: number | null;
  /** Index of an entry or a snapshot. */
  index: number | null;
  /** Raft's type of an entry, such as `EntryNormal`. */
  entryType: string | null;
  /** Whether an entry overwrites an earlier one with the same index, and all after that. */
  replacement: boolean | null;
  /** Id of the member that a hard state has voted for. */
  vote: string | null;
  /** Commit index of a hard state. */
  commitIndex: number | null;
  /** The members at a snapshot. */
  confState: ConfStateJson | null;
  /** The request of an entry, without passwords, in the JSON form of etcd's gateway. */
  request: { [field: string]: unknown } | null;
  /** The v2 request of an entry, in the same form. */
  v2Request: { [field: string]: unknown } | null;
  /** The change of membership in an entry. */
  memberChange: MemberChange | null;
  /** The data of an entry that does not decode, in base64. */
  dataBase64: string | null;
}

interface MemberChange {
  /** Raft's type, such as `ConfChangeAddNode`. */
  type: string;
  /** Id of the member that changes. */
  memberId: string;
  /** The stored description of the member. It is JSON with a 64-bit number, and therefore kept as text. */
  context: string | null;
}

/** Returns the item that {@link writeJsonRecord} writes. */
export function toRecordItem(dumped: DumpedRecord): WalDumpItem {
  let json = '';
  writeJsonRecord(dumped, (piece) => (json += piece));
  return JSON.parse(json) as WalDumpItem;
}

/** Writes a record as a {@link WalDumpItem}. The JSON is built by hand, because a WAL can hold a million records. */
export function writeJsonRecord(dumped: DumpedRecord, write: TextSink): void {
  const { record, content, at, number, lastIndex } = dumped;
  const { fault, isVerified } = record;
  const crc = fault?.code === 'wal.record.crc' ? 'mismatch' : isVerified && !fault ? 'good' : 'unverified';
  if (at.file !== namedFile) [namedFile, namedFileJson] = [at.file, encodeJson(at.file)];
  write(
    `{"file":${namedFileJson},"offset":${at.offset},"recordNumber":${number},"type":"${content.kind}","crcState":"${crc}","fault":${encodeJson(fault?.message ?? null)}`,
  );
  const {
    memberId = null,
    clusterId = null,
    term = null,
    index = null,
    entryType = null,
    replacement = null,
    vote = null,
    commitIndex = null,
    confState = null,
  } = encodeFields(content, lastIndex);
  write(
    `,"memberId":${memberId},"clusterId":${clusterId},"term":${term},"index":${index},"entryType":${entryType},"replacement":${replacement},"vote":${vote},"commitIndex":${commitIndex},"confState":${confState}`,
  );
  writeRequest(dumped, write);
  write('}');
}

/** Cache of the last segment name and its JSON encoding. */
let namedFile = '';
let namedFileJson = '""';

const RAFT_TYPES = entry.fields['type']!.names!;
const encodeId = (id: bigint): string => `"${formatId(id)}"`;

/** Returns the JSON of each field that the record has. */
function encodeFields(
  content: RecordContent,
  lastIndex = 0,
): Partial<Record<keyof WalDumpItem, string | number | boolean>> {
  switch (content.kind) {
    case 'metadata':
      return { memberId: encodeId(content.metadata.nodeId), clusterId: encodeId(content.metadata.clusterId) };
    case 'entry': {
      const { term, index, type } = content.entry;
      return { term, index, entryType: `"${RAFT_TYPES[type] ?? type}"`, replacement: index <= lastIndex };
    }
    case 'state': {
      const { term, vote, commit } = content.state;
      return { term, vote: encodeId(vote), commitIndex: commit };
    }
    case 'snapshot': {
      const { term, index, confState } = content.snapshot;
      return { term, index, confState: encodeJson(confState ? confStateJson(confState) : null) };
    }
    default:
      return {};
  }
}

function writeRequest({ content, request }: DumpedRecord, write: TextSink): void {
  const decoded = request();
  write(',"request":');
  if (decoded?.kind === 'InternalRaftRequest') writeJson(internalRaftRequest, decoded.request, write);
  else write('null');
  write(',"v2Request":');
  if (decoded?.kind === 'Request') writeJson(v2Request, decoded.request, write);
  else write('null');
  write(
    `,"memberChange":${decoded?.kind === 'ConfigChange' && decoded.change ? encodeChange(decoded.change) : null},"dataBase64":`,
  );
  if (decoded?.kind === 'Unknown' && content.kind === 'entry') writeBytes(content.entry.data!, write);
  else write('null');
}

function encodeChange({ type, nodeId, context }: ConfChange): string {
  return encodeJson({
    type: confChange.fields['type']!.names?.[type] ?? String(type),
    memberId: formatId(nodeId),
    context: context?.length ? Buffer.from(context).toString() : null,
  } satisfies MemberChange);
}
