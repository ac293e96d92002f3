/** The `txn` command, which reads a transaction from standard input. */
import { encodeString } from '../../base/text/go-text.ts';
import { UsageError } from '../../errors.ts';
import type { MessageInit } from '../../format/proto/field.ts';
import { txnResponse } from '../../format/proto/kvpb.ts';
import { type Compare, COMPARE_RESULT, COMPARE_TARGET, type RequestOp } from '../../format/proto/rpcpb.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeOut } from '../../ui/output.ts';
import { defineCommand, type Operands } from '../../ui/command.ts';
import type { CtlArguments, CtlCommand } from './command.ts';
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
import { checkCtlOperands, readCtlArguments } from './line.ts';
import type { CtlInput } from './stdin.ts';
import { parseGoInt, QUOTED, splitWords, unquoteGo } from './words.ts';

const STRING = `(${QUOTED}|\`[^\`]*\`)`;
const COMPARISON = new RegExp(String.raw`^(\w*)\(\s*${STRING}\)\s+(\S+)\s+${STRING}`);

const RESULTS = new Map<string, number>([
  ['=', COMPARE_RESULT.equal],
  ['!=', COMPARE_RESULT.notEqual],
  ['>', COMPARE_RESULT.greater],
  ['<', COMPARE_RESULT.less],
]);

/** Targets of a comparison: their names in the input, and the field of the request that holds the operand. */
const TARGETS = [
  { names: ['ver', 'version'], target: COMPARE_TARGET.version, field: 'version' },
  { names: ['c', 'create'], target: COMPARE_TARGET.create, field: 'createRevision' },
  { names: ['m', 'mod'], target: COMPARE_TARGET.mod, field: 'modRevision' },
  { names: ['val', 'value'], target: COMPARE_TARGET.value, field: 'value' },
  { names: ['lease'], target: COMPARE_TARGET.lease, field: 'lease' },
];

export const TXN_COMMAND: CtlCommand = defineCommand({
  name: 'txn',
  summary: 'Run requests from stdin as one transaction',
  detail: [
    'The input has three lists, and an empty line ends each: comparisons such as mod("key") > "0", the requests if all comparisons hold, and the requests otherwise.',
    'A comparison reads version, create, mod, value or lease. A request is a put, get or del command.',
  ],
  operands: { usage: '', min: 0, max: 0, problem: 'txn command does not accept argument' },
  flags: { interactive: { kind: 'boolean', short: 'i', text: 'Prompt for each list' } },
  examples: [['txn -i', 'type a transaction']],
  async run(call) {
    const { stdin, display } = call;
    await call.client();
    async function readList<T>(prompt: string, parse: (line: string) => T | Promise<T>): Promise<T[]> {
      if (call.flags.interactive) writeOut(`${prompt}:\n`);
      const items: T[] = [];
      for (;;) {
        const line = (await stdin.line())?.trim();
        if (line === undefined)
          throw new CtlError('invalidInput', 'EOF', {
            hint: 'end each of the three lists with an empty line',
          });
        if (line === '') return items;
        items.push(await parse(line));
      }
    }
    const responseTxn = await call.request('Txn', {
      compare: await readList('compares', parseComparison),
      success: await readList('success requests (get, put, del)', (line) => parseOperation(line, stdin)),
      failure: await readList('failure requests (get, put, del)', (line) => parseOperation(line, stdin)),
    });
    display.response(txnResponse, responseTxn, operationViews(display, { responseTxn }));
  },
});

function parseComparison(line: string): MessageInit<Compare> {
  const [, name = '', quotedKey, sign = '', quotedOperand] = COMPARISON.exec(line) ?? [];
  const [key, text] = [quotedKey, quotedOperand].map((quoted) => quoted && unquoteGo(quoted));
  const result = RESULTS.get(sign);
  if (key === undefined || text === undefined || result === undefined)
    throw new CtlError('invalidInput', `malformed comparison: ${line}`, {
      hint: 'write it like mod("key") > "0"',
    });
  const row = TARGETS.find(({ names }) => names.includes(name));
  if (!row) throw new CtlError('invalidInput', `malformed comparison: ${line} (unknown target ${name})`);
  const { target, field } = row;
  const operand = field === 'value' ? encodeString(text) : parseGoInt(text, field === 'lease' ? 16 : 10);
  if (typeof operand === 'string') throw new CtlError('invalidInput', `invalid txn compare request: ${line}`);
  return { result, target, key: encodeString(key), [field]: operand };
}

async function parseOperation(line: string, stdin: CtlInput): Promise<RequestOp> {
  const words = splitWords(line);
  if (words.length < 2) throw new CtlError('invalidInput', `invalid txn compare request: ${line}`);
  const read = <F extends Flags>(syntax: { operands: Operands; flags: F }): CtlArguments<F> => {
    const args = readCtlArguments(words, syntax.flags, 1);
    checkCtlOperands(syntax.operands, args.operands);
    return args;
  };
  const isVerb = (verb: string): boolean => words[0] !== '' && verb.startsWith(words[0]!);
  let hint = 'start the line with put, get or del';
  try {
    if (isVerb('put')) return { requestPut: await readPutRequest(read(PUT_SYNTAX), stdin) };
    if (isVerb('get')) return { requestRange: readRangeRequest(read(GET_SYNTAX)) };
    if (isVerb('del')) return { requestDeleteRange: await readDeleteRequest(read(DEL_SYNTAX)) };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    hint = error.message;
  }
  throw new CtlError('invalidInput', `invalid txn request: ${line}`, { hint });
}
