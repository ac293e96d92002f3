/**
 * Builds the requests of `put`, `get` and `del` from their arguments. `txn` reads its lines with the same functions.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { prefixEnd } from '../../base/bytes/order.ts';
import { encodeString, quote } from '../../base/text/go-text.ts';
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  SORT_ORDER,
  SORT_TARGET,
} from '../../format/proto/rpcpb.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeError } from '../../ui/output.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import type { Operands } from '../../ui/command.ts';
import type { CtlArguments } from './command.ts';
import { CtlError } from './exit.ts';
import type { CtlInput } from './stdin.ts';
import { parseGoInt } from './words.ts';

/** Time in which a deletion of a range can be interrupted. */
const DELETE_DELAY_MS = 2000;
/** As a key, the first key. As a range end, no upper bound. */
const ZERO = Uint8Array.of(0);

const ORDERS = new Map<string, number>([
  ['', SORT_ORDER.none],
  ['ASCEND', SORT_ORDER.ascend],
  ['DESCEND', SORT_ORDER.descend],
]);
const TARGETS = new Map<string, number>([
  ['', SORT_TARGET.key],
  ['CREATE', SORT_TARGET.create],
  ['KEY', SORT_TARGET.key],
  ['MODIFY', SORT_TARGET.mod],
  ['VALUE', SORT_TARGET.value],
  ['VERSION', SORT_TARGET.version],
]);

const RANGE_FLAGS = { prefix: SHARED_FLAGS.prefix, 'from-key': SHARED_FLAGS['from-key'] } as const;
const number = (text: string) => ({ kind: 'integer', default: '0', text }) as const;

export const PUT_SYNTAX = {
  operands: {
    usage: '<key> [value]',
    min: 1,
    max: Infinity,
    problem: 'put command needs 1 argument and input from stdin or 2 arguments',
  },
  flags: {
    lease: { kind: 'text', default: '0', text: 'Attach the key to the lease with this id, in hex' },
    'prev-kv': { kind: 'boolean', text: 'Print the previous key and value' },
    'ignore-value': { kind: 'boolean', text: 'Keep the current value' },
    'ignore-lease': { kind: 'boolean', text: 'Keep the current lease' },
  },
} as const satisfies Syntax;

export const GET_SYNTAX = {
  operands: {
    usage: '<key> [range-end]',
    min: 1,
    max: Infinity,
    problem: 'get command needs one argument as key and an optional argument as range_end',
  },
  flags: {
    ...RANGE_FLAGS,
    rev: number(SHARED_FLAGS.rev.text),
    limit: number(SHARED_FLAGS.limit.text),
    consistency: {
      kind: 'text',
      words: ['l', 's'],
      default: 'l',
      text: 'Read linearizably, or serializably without a quorum',
    },
    order: { kind: 'text', words: [...ORDERS.keys()].slice(1), text: 'Sort in this order' },
    'sort-by': { kind: 'text', words: [...TARGETS.keys()].slice(1), text: 'Sort by this field' },
    'keys-only': { kind: 'boolean', text: 'Read no values' },
    'count-only': { kind: 'boolean', text: 'Read only the number of keys; needs --write-out fields' },
    'print-value-only': { kind: 'boolean', text: 'Print no keys; needs --write-out simple' },
    'min-create-rev': number('Skip keys that were created before this revision'),
    'max-create-rev': number('Skip keys that were created after this revision'),
    'min-mod-rev': number('Skip keys that were last modified before this revision'),
    'max-mod-rev': number('Skip keys that were last modified after this revision'),
  },
} as const satisfies Syntax;

export const DEL_SYNTAX = {
  operands: {
    usage: '<key> [range-end]',
    min: 1,
    max: 2,
    problem: 'del command needs one argument as key and an optional argument as range_end',
  },
  flags: {
    ...RANGE_FLAGS,
    'prev-kv': { kind: 'boolean', text: 'Print the deleted keys and values' },
    range: { kind: 'boolean', text: 'Delete a range at once, without the warning and the delay of 2 s' },
  },
} as const satisfies Syntax;

interface Syntax {
  operands: Operands;
  flags: Flags;
}

export async function readPutRequest(
  { operands, flags }: CtlArguments<typeof PUT_SYNTAX.flags>,
  stdin: CtlInput,
): Promise<PutRequest> {
  const [key = '', word] = operands;
  const ignoreValue = flags['ignore-value'];
  if (ignoreValue && word !== undefined)
    throw new CtlError('badArguments', "put command needs only 1 argument when 'ignore-value' is set");
  const readsInput = word === undefined && !ignoreValue;
  const value = readsInput ? await stdin.rest() : encodeString(word ?? '');
  if (readsInput && value.length === 0) throw new CtlError('badArguments', PUT_SYNTAX.operands.problem);
  const lease = parseGoInt(flags.lease, 16);
  if (typeof lease === 'string')
    throw new CtlError('badArguments', `bad lease ID (${lease}), expecting ID in Hex`);
  return {
    key: encodeString(key),
    value,
    lease,
    prevKv: flags['prev-kv'],
    ignoreValue,
    ignoreLease: flags['ignore-lease'],
  };
}

export function readRangeRequest({ operands, flags }: CtlArguments<typeof GET_SYNTAX.flags>): RangeRequest {
  const range = selectedRange(operands, flags);
  if (flags['keys-only'] && flags['count-only']) throw exclusiveFlags('keys-only', 'count-only');
  const { consistency, order = '', 'sort-by': target = '' } = flags;
  if (consistency !== 'l' && consistency !== 's')
    throw new CtlError('badFeature', `unknown consistency flag ${JSON.stringify(consistency)}`);
  const [sortOrder, sortTarget] = [ORDERS.get(order.toUpperCase()), TARGETS.get(target.toUpperCase())];
  if (sortOrder === undefined) throw new CtlError('badFeature', `bad sort order ${order}`);
  if (sortTarget === undefined) throw new CtlError('badFeature', `bad sort target ${target}`);
  const [minCreateRevision, maxCreateRevision] = revisionBounds(
    'Create',
    flags['min-create-rev'],
    flags['max-create-rev'],
  );
  const [minModRevision, maxModRevision] = revisionBounds('Mod', flags['min-mod-rev'], flags['max-mod-rev']);
  return {
    ...range,
    limit: BigInt(flags.limit),
    revision: BigInt(Math.max(flags.rev, 0)),
    // Keys are stored in this order. An explicit order would make the server read the whole range.
    sortOrder:
      sortTarget === SORT_TARGET.key && sortOrder === SORT_ORDER.ascend ? SORT_ORDER.none : sortOrder,
    sortTarget,
    serializable: consistency === 's',
    keysOnly: flags['keys-only'],
    countOnly: flags['count-only'],
    minModRevision,
    maxModRevision,
    minCreateRevision,
    maxCreateRevision,
  };
}

function revisionBounds(field: string, min: number, max: number): [bigint, bigint] {
  if (max > 0 && min > max)
    throw new CtlError('badFeature', `getMin${field}Rev(=${min}) > getMax${field}Rev(=${max})`);
  return [BigInt(Math.max(min, 0)), BigInt(Math.max(max, 0))];
}

/** Returns the request. For a range end without `--range`, it first warns and waits, as etcdctl does. */
export async function readDeleteRequest({
  operands,
  flags,
}: CtlArguments<typeof DEL_SYNTAX.flags>): Promise<DeleteRangeRequest> {
  const range = selectedRange(operands, flags);
  if (operands.length > 1 && !flags.range) {
    const keys = `${quote(range.key)} to ${quote(range.rangeEnd)}`;
    writeError(
      `Warning: deleting the keys from ${keys} in 2 seconds. Press Ctrl-C to cancel; ${flagText('range')} skips the delay.\n`,
    );
    await sleep(DELETE_DELAY_MS);
  }
  return { ...range, prevKv: flags['prev-kv'] };
}

/** Returns the range of one key, two keys, a prefix, or all keys from a key on. The server rejects an empty key. */
export function selectedRange(
  [first = '', end]: readonly string[],
  { prefix, 'from-key': isFrom = false }: { prefix: boolean; 'from-key'?: boolean },
): Pick<RangeRequest, 'key' | 'rangeEnd'> {
  if (prefix && isFrom) throw exclusiveFlags('prefix', 'from-key');
  const key = encodeString(first);
  if (!prefix && !isFrom) return { key, rangeEnd: encodeString(end ?? '') };
  if (end !== undefined)
    throw new CtlError(
      'badArguments',
      'too many arguments, only accept one argument when `--prefix` or `--from-key` is set',
    );
  const rangeEnd = prefix ? prefixEnd(key) : ZERO;
  return { key: key.length > 0 ? key : ZERO, rangeEnd: rangeEnd.length > 0 ? rangeEnd : ZERO };
}

function exclusiveFlags(a: string, b: string): CtlError {
  return new CtlError(
    'badArguments',
    `\`${flagText(a)}\` and \`${flagText(b)}\` cannot be set at the same time, choose one`,
  );
}
