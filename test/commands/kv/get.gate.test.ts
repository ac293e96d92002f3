import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import type { MessageInit } from '../../../src/format/proto/field.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { type RangeRequest, rangeRequest, SORT_ORDER, SORT_TARGET } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { kvGet } from '../../../src/commands/kv/get.ts';
import { answerRange } from '../../../src/store/apply/range.ts';
import { text } from '../../store/database-builder.ts';
import { TwinStore } from '../../store/twin-store.ts';
import * as fc from '../../support/fast-check.ts';
import { scratch } from '../../support/scratch.ts';
import { writeStore, formatKey } from './histories.ts';

const folder = scratch({ after });
const ALL = { key: text('\0'), rangeEnd: text('\0') };
const buildRequest = (input: MessageInit<RangeRequest>): RangeRequest =>
  rangeRequest.decode(rangeRequest.encode(input));

/** Returns the response from a file, one line per key. Stops after `wanted` keys. */
async function asked(path: string, input: MessageInit<RangeRequest>, wanted = Infinity): Promise<string[]> {
  const lines: string[] = [];
  const request = buildRequest(input);
  const options: Parameters<typeof kvGet>[2] = {
    rangeEnd: Buffer.from(request.rangeEnd).toString(),
    limit: Number(request.limit),
    rev: Number(request.revision),
    order: ['', 'ASCEND', 'DESCEND'][request.sortOrder],
    sortBy: ['KEY', 'VERSION', 'CREATE', 'MODIFY', 'VALUE'][request.sortTarget],
    keysOnly: request.keysOnly,
    minModRev: Number(request.minModRevision),
    maxModRev: Number(request.maxModRevision),
    minCreateRev: Number(request.minCreateRevision),
    maxCreateRev: Number(request.maxCreateRevision),
    onFinding: ({ message }: Finding) => assert.fail(message),
    onItem: (found) => lines.push(formatKey(found)) <= wanted,
    printer: { countOnly: request.countOnly, begin: ({ revision }) => void lines.push(`at ${revision}`) },
  };
  const { more, count } = await kvGet(path, Buffer.from(request.key).toString(), options, plainContext());
  return [...lines, `${count}${more ? '+' : ''}`];
}

/** Returns the response from the server's store. */
function askStore(twins: TwinStore, input: MessageInit<RangeRequest>): string[] {
  const { kvs, more, count } = answerRange(twins.keys, buildRequest(input));
  const lines = kvs.map((bytes) => {
    const kv = keyValue.decode(bytes);
    return formatKey({
      ...kv,
      key: Buffer.from(kv.key).toString('latin1'),
      valueSize: kv.value.length,
      value: [kv.value],
    });
  });
  return [`at ${twins.keys.revision}`, ...lines, `${count}${more ? '+' : ''}`];
}

test('returns the same responses as the store that wrote the file', async () => {
  const key = fc.constantFrom('a', 'ab', 'b', 'c\0', 'd', '\xff');
  const value = fc.constantFrom('', '1', '2', '12', 'long value', 'long valued');
  const change = fc.record({ key, isDelete: fc.boolean(), value, lease: fc.constantFrom(0n, 7n) });
  const changes = fc.uniqueArray(change, { minLength: 1, maxLength: 3, selector: (item) => item.key });
  const bound = fc.oneof({ weight: 4, arbitrary: fc.constant(0n) }, fc.bigInt(1n, 12n));
  const requests = fc.record({
    key: fc.constantFrom('\0', 'a', 'b'),
    rangeEnd: fc.constantFrom('', '\0', '\0', 'b', 'c', 'a'),
    limit: fc.constantFrom(0n, 0n, 1n, 2n, 5n),
    revision: fc.bigInt(0n, 12n),
    sortOrder: fc.constantFrom(0, 1, 2),
    sortTarget: fc.constantFrom(0, 1, 2, 3, 4),
    keysOnly: fc.boolean(),
    countOnly: fc.constantFrom(false, false, false, true),
    ...{ minModRevision: bound, maxModRevision: bound, minCreateRevision: bound, maxCreateRevision: bound },
  });
  await fc.assert(
    fc.property(
      fc.array(changes, { maxLength: 12 }),
      fc.nat(6),
      fc.array(requests, { minLength: 10, maxLength: 20 }),
      async (history, compacted, all) => {
        const twins = new TwinStore();
        for (const step of history) twins.change(step);
        if (compacted > 0 && compacted <= twins.keys.revision) twins.compact(compacted).finish();
        const path = writeStore(twins, folder);
        for (const drawn of all) {
          const keysOnly = drawn.keysOnly && !drawn.countOnly;
          const request = { ...drawn, keysOnly, key: text(drawn.key), rangeEnd: text(drawn.rangeEnd) };
          const at = Number(drawn.revision);
          if (at > twins.keys.revision) await assert.rejects(asked(path, request), { code: 'mvcc.future' });
          else if (at > 0 && at < twins.keys.compactRevision)
            await assert.rejects(asked(path, request), { code: 'mvcc.compacted' });
          else assert.deepEqual(await asked(path, request), askStore(twins, request));
        }
      },
    ),
    { numRuns: 25 },
  );
});

describe('values', () => {
  const twins = new TwinStore();
  // More adjacent values than one read covers, and large values that differ only at the end.
  for (let i = 0; i < 3_000; i++) twins.change([{ key: `n${i + 1_000}`, value: `${i} `.repeat(i % 50) }]);
  const long = 'x'.repeat(100_000);
  for (const end of ['c', 'a', '', 'b', 'a']) twins.change([{ key: `long ${end}`, value: long + end }]);
  twins.change([{ key: 'n1000', value: 'again' }]);
  const path = writeStore(twins, folder);

  test('reads adjacent values', async () => assert.deepEqual(await asked(path, ALL), askStore(twins, ALL)));

  test('sorts large values', async () => {
    const range = { key: text('l'), rangeEnd: text('m'), sortTarget: SORT_TARGET.value };
    for (const sortOrder of [SORT_ORDER.ascend, SORT_ORDER.descend])
      assert.deepEqual(await asked(path, { ...range, sortOrder }), askStore(twins, { ...range, sortOrder }));
  });

  test('stops reading when the sink returns false', async () => {
    assert.equal((await asked(path, ALL, 3)).length, 5);
    assert.equal((await asked(path, { ...ALL, sortOrder: SORT_ORDER.descend }, 3)).length, 5);
  });
});
