/** The commands `put`, `get`, `del` and `compaction`. */
import { setFlagsFromString } from 'node:v8';
import { rangePages, streamedPages } from '../../client/range-pages.ts';
import {
  deleteRangeResponse,
  putResponse,
  type RangeResponse,
  rangeResponse,
} from '../../format/proto/kvpb.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import { writeOut, writeBuffered } from '../../ui/output.ts';
import { ANSWER_PRINTERS } from '../../ui/print/key-answer.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlCall, CtlCommand } from './command.ts';
import { toShownKey, unsupportedFormat } from './display.ts';
import { CtlError } from './exit.ts';
import {
  DEL_SYNTAX,
  readDeleteRequest,
  GET_SYNTAX,
  PUT_SYNTAX,
  readPutRequest,
  readRangeRequest,
} from './kv-requests.ts';
import { operationViews } from './kv-views.ts';
import { parseGoInt } from './words.ts';

const GET_FLAGS = {
  ...GET_SYNTAX.flags,
  stream: { kind: 'boolean', text: 'Read with one RangeStream call; needs etcd 3.7' },
} as const;

export const KV_COMMANDS: readonly CtlCommand[] = [
  defineCommand({
    name: 'put',
    summary: 'Set the value of a key',
    detail:
      'Without a value, the command reads it from stdin. Put -- before a key or value that starts with a dash.',
    ...PUT_SYNTAX,
    examples: [
      ['put /app/colour blue', 'set a key'],
      ['put /app/config < config.json', 'store a file'],
    ],
    async run(call) {
      // A password precedes the value in stdin.
      await call.client();
      const responsePut = await call.request('Put', await readPutRequest(call, call.stdin));
      call.display.response(putResponse, responsePut, operationViews(call.display, { responsePut }));
    },
  }),
  defineCommand({
    name: 'get',
    summary: 'Print a key or a range of keys',
    detail:
      'A range in ascending key order is read page by page at one revision, so memory does not grow with the number of keys. --command-timeout applies to each page.',
    operands: GET_SYNTAX.operands,
    flags: GET_FLAGS,
    examples: [
      ['get /app/ --prefix', 'print all keys under /app/ with their values'],
      ["get '' --prefix --count-only -w fields", 'count all keys'],
    ],
    run: runGet,
  }),
  defineCommand({
    name: 'del',
    summary: 'Delete a key or a range of keys',
    ...DEL_SYNTAX,
    examples: [['del /app/ --prefix --prev-kv', 'delete all keys under /app/, and print them']],
    async run(call) {
      const responseDeleteRange = await call.request('DeleteRange', await readDeleteRequest(call));
      call.display.response(
        deleteRangeResponse,
        responseDeleteRange,
        operationViews(call.display, { responseDeleteRange }),
      );
    },
  }),
  defineCommand({
    name: 'compaction',
    summary: 'Discard the history before a revision',
    operands: { usage: '<revision>', min: 1, max: 1, problem: 'compaction command needs 1 argument' },
    flags: {
      physical: { kind: 'boolean', text: 'Wait until the old revisions are removed from the database' },
    },
    formats: ['simple'],
    examples: [['compaction 1234 --physical', 'discard the revisions before 1234, and wait for it']],
    async run(call) {
      const revision = parseGoInt(call.operands[0]!, 10);
      if (typeof revision === 'string') throw new CtlError('failed', revision);
      await call.request('Compact', { revision, physical: call.flags.physical });
      writeOut(`compacted revision ${revision}\n`);
    },
  }),
];

async function runGet(call: CtlCall<typeof GET_FLAGS>): Promise<void> {
  const { flags, display } = call;
  const request = readRangeRequest(call);
  const { format, isHex } = display;
  const isValueOnly = flags['print-value-only'];
  if (request.countOnly && format !== 'fields')
    throw new CtlError('badArguments', '--count-only is only for `--write-out=fields`');
  if (isValueOnly && format !== 'simple')
    throw new CtlError('badArguments', 'print-value-only is only for `--write-out=simple`');
  if (format === 'table') throw unsupportedFormat(format);

  const pages = withSmallHeap(
    flags.stream
      ? streamedPages(await call.client(), request, flags['command-timeout'])
      : rangePages((page) => call.request('Range', page), request),
  );
  if (format === 'protobuf') {
    // Concatenated messages are one message with the fields of all of them.
    for await (const page of pages) if (!writeBuffered(rangeResponse.encode(page))) return;
    return;
  }
  const sink = ANSWER_PRINTERS[format]({ isHex, isValueOnly, isCountOnly: false });
  let end: Pick<RangeResponse, 'more' | 'count'> = { more: false, count: 0 };
  for await (const { header, kvs, more, count } of pages) {
    if (header) sink.begin(header);
    for (const bytes of kvs) if (!sink.add(toShownKey(keyValue.decode(bytes)))) return;
    end = { more, count };
  }
  sink.end(end);
}

/** V8 settings that collect garbage early instead of growing the heap. They cost CPU time, and save 30 MB. */
const SMALL_HEAP = ['semi-space-growth-factor=1', 'optimize-for-size'];

/** Yields the pages. Applies {@link SMALL_HEAP} at the second one, so that short reads keep the defaults. */
async function* withSmallHeap(pages: AsyncIterable<RangeResponse>): AsyncGenerator<RangeResponse, void> {
  let count = 0;
  for await (const page of pages) {
    if (++count === 2) {
      for (const setting of SMALL_HEAP) setFlagsFromString(`--${setting}`);
    }
    yield page;
  }
}
