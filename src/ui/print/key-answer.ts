/** Streams the result of `kv get` in etcdctl's formats or as a table. */
import { escapeText } from '../../base/text/go-text.ts';
import type { ResponseHeader } from '../../format/proto/kvpb.ts';
import type { ShownKey } from '../../inspect/keys/shown-key.ts';
import type { CommandCall } from '../command.ts';
import { writeBuffered } from '../output.ts';
import { shownText } from '../../base/text/shown-text.ts';
import { encodeJson } from './json.ts';
import { type HexOption, writeJsonKey, writeKeyFields, writeSimpleKey } from './key-value.ts';
import { openList } from './list.ts';
import type { Format } from './printer.ts';
import type { ReportEntry } from '../report-entry.ts';

/** Receiver of a streamed range response. */
interface AnswerSink {
  begin(header: ResponseHeader): void;
  /** Receives a key. Returns false to stop. */
  add(found: ShownKey): boolean;
  end(summary: RangeSummary): void;
}

interface AnswerOptions extends HexOption {
  isValueOnly: boolean;
  isCountOnly: boolean;
}

type Opener = (
  options: AnswerOptions,
  call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
) => AnswerSink;

export const ANSWER_PRINTERS = {
  simple: ({ isCountOnly, ...options }): AnswerSink => ({
    begin: () => {},
    add: (found) => writeSimpleKey(found, options),
    // Differs from etcdctl, which accepts `--count-only` only with the `fields` format.
    end: ({ count }) => void (isCountOnly && writeBuffered(`${count}\n`)),
  }),

  json: (): AnswerSink => {
    let before = ',"kvs":[';
    return {
      begin: (header) => void writeBuffered(`{"header":${jsonHeader(header)}`),
      add(found) {
        writeBuffered(before);
        before = ',';
        return writeJsonKey(found);
      },
      end({ more, count }) {
        if (before === ',') writeBuffered(']');
        if (more) writeBuffered(',"more":true');
        writeBuffered(count > 0 ? `,"count":${count}}\n` : '}\n');
      },
    };
  },

  jsonl: ({ isCountOnly }) => ({
    begin: () => {},
    add(found) {
      writeJsonKey(found);
      return writeBuffered('\n');
    },
    end: ({ count }) => void (isCountOnly && writeBuffered(`{"count":${count}}\n`)),
  }),

  fields: ({ isHex }): AnswerSink => ({
    begin: (header) => void writeBuffered(headerFields(header, { isHex })),
    add: (found) => writeKeyFields(found, { isHex }),
    end: ({ more, count }) => void writeBuffered(`"More" : ${more}\n"Count" : ${count}\n`),
  }),

  table({ isCountOnly }, call) {
    const list = openList(call);
    return {
      begin: () => {},
      add: (found) => list.add(tableRow(found)),
      end({ count }) {
        if (isCountOnly) list.add([{ column: 'count', value: count }]);
        list.end();
      },
    };
  },
} satisfies Record<Format, Opener>;

function jsonHeader({ clusterId, memberId, revision, raftTerm }: ResponseHeader): string {
  return encodeJson({ cluster_id: clusterId, member_id: memberId, revision, raft_term: raftTerm });
}

/** Formats a response header in the `fields` format. */
export function headerFields(header: ResponseHeader, { isHex }: HexOption): string {
  const { clusterId, memberId, revision, raftTerm } = header;
  const shown = (id: bigint): string => id.toString(isHex ? 16 : 10);
  const revisionLine = revision > 0 ? `"Revision" : ${revision}\n` : '';
  return `"ClusterID" : ${shown(clusterId)}\n"MemberID" : ${shown(memberId)}\n${revisionLine}"RaftTerm" : ${raftTerm}\n`;
}

/** Length of the value preview in a table. */
const BEGINNING_SIZE = 48;

function tableRow({
  key,
  createRevision,
  modRevision,
  version,
  lease,
  valueSize,
  value,
}: ShownKey): ReportEntry {
  let beginning = '';
  for (const part of value) {
    beginning = escapeText(part.subarray(0, BEGINNING_SIZE));
    break;
  }
  return [
    { column: 'key', value: shownText(Buffer.from(key, 'latin1')) },
    { column: 'create revision', value: createRevision },
    { column: 'mod revision', value: modRevision },
    { column: 'version', value: version },
    { column: 'lease', value: lease === 0n ? '' : lease.toString(16) },
    { column: 'size', value: valueSize },
    { column: 'value', value: valueSize > BEGINNING_SIZE ? `${beginning}…` : beginning },
  ];
}

/** The end of a range response. */
export interface RangeSummary {
  /** Whether the limit has left keys out. */
  more: boolean;
  /** Number of keys in the range, ignoring limit and filters. */
  count: number;
}
