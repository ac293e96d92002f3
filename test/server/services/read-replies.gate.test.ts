/** Tests that a read in steps returns the same bytes as a read at once, whatever happens between the steps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Meter, Steps, Work } from '../../../src/base/work/steps.ts';
import type { MessageInit } from '../../../src/format/proto/field.ts';
import { rangeResponse, txnResponse } from '../../../src/format/proto/kvpb.ts';
import {
  COMPARE_RESULT,
  COMPARE_TARGET,
  type RangeRequest,
  rangeRequest,
  SORT_ORDER,
  SORT_TARGET,
  type TxnRequest,
  txnRequest,
} from '../../../src/format/proto/rpcpb.ts';
import { jsonInSteps, jsonOf } from '../../../src/format/proto/to-json.ts';
import { Compactions } from '../../../src/server/compactions.ts';
import { Stats } from '../../../src/server/monitor/stats.ts';
import { encodeRange, encodeRanges } from '../../../src/server/services/read-replies.ts';
import { answerRange, readRange } from '../../../src/store/apply/range.ts';
import { applyTxn, readTxn } from '../../../src/store/apply/txn.ts';
import { put } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { MemoryCore } from '../memory-core.ts';

const ALL = { key: text('k'), rangeEnd: text('l') };
const COUNT = 12;

/** Ends a slice after any cost, so that the work pauses wherever it can. */
class ShortSlices implements Meter {
  isSpent = false;

  spend(): void {
    this.isSpent = true;
  }

  async run<T>(steps: Steps<T>, between: () => Promise<void>): Promise<T> {
    for (;;) {
      this.isSpent = false;
      const step = steps.next();
      if (step.done) return step.value;
      await between();
    }
  }
}

async function filledCore(): Promise<MemoryCore> {
  const core = new MemoryCore();
  for (let i = 0; i < 2 * COUNT; i++)
    await core.propose(put(`k${(i * 7) % COUNT}`, `${i % 5}`.repeat(9000 + i)));
  return core;
}

/** Runs a read. During each pause, all keys are deleted, one is written, and the history is compacted. */
async function disturbed(core: MemoryCore, read: Work<Uint8Array>): Promise<Uint8Array> {
  const compactions = new Compactions({
    backend: core.backend,
    log: core.log,
    stats: new Stats().compaction,
  });
  let compacted: Promise<void> | undefined;
  const meter = new ShortSlices();
  const reply = await meter.run(read(meter), async () => {
    await core.propose({ deleteRange: ALL });
    const { revision } = await core.propose(put('k55', 'new'));
    compacted = compactions.run(core.keys.compact(revision));
    await nextTurn();
  });
  assert.ok(compacted, 'the read has paused');
  await compacted;
  assert.equal([...core.backend.scan('key')].filter(({ value }) => value.length > 9000).length, 0);
  return reply;
}

const RANGES: Array<MessageInit<RangeRequest>> = [
  {},
  { limit: 7n },
  { revision: 10n },
  { revision: 10n, limit: 5n },
  { revision: 10n, countOnly: true },
  { keysOnly: true },
  { minModRevision: 17n, limit: 6n },
  { sortOrder: SORT_ORDER.descend, limit: 8n },
  { sortOrder: SORT_ORDER.ascend, sortTarget: SORT_TARGET.value, keysOnly: true },
  { sortTarget: SORT_TARGET.mod, limit: 6n },
];

test('a range ignores writes and compactions between its steps', async () => {
  for (const variant of RANGES) {
    const core = await filledCore();
    const request = rangeRequest.encode({ ...ALL, ...variant });
    const expected = { ...answerRange(core.keys, rangeRequest.decode(request)), header: core.header() };
    const reply = await disturbed(core, function* (meter) {
      const answer = yield* core.keys.pinned((held) =>
        readRange(core.keys, rangeRequest.decode(request), { meter, held }),
      );
      return yield* encodeRange({ ...answer, header: expected.header }, meter);
    });
    assert.deepEqual(reply, rangeResponse.encode(expected));
  }
});

test('a read-only transaction compares and reads at one revision', async () => {
  const { greater, notEqual } = COMPARE_RESULT;
  const compares: Array<MessageInit<TxnRequest>['compare']> = [
    [],
    [{ ...ALL, target: COMPARE_TARGET.version, result: greater, version: 1n }],
    [{ ...ALL, target: COMPARE_TARGET.mod, result: notEqual, modRevision: 20n }],
    [{ ...ALL, target: COMPARE_TARGET.value, result: notEqual, value: text('new') }],
    [{ key: text('absent'), target: COMPARE_TARGET.value, result: notEqual, value: text('x') }],
    [{ key: text('absent'), target: COMPARE_TARGET.version, version: 0n }],
  ];
  for (const compare of compares) {
    const core = await filledCore();
    const ranges = RANGES.map((variant) => ({ requestRange: { ...ALL, ...variant } }));
    const request = txnRequest.encode({ compare, success: ranges.slice(0, 5), failure: ranges.slice(5) });
    const expected = txnResponse.encode({
      ...applyTxn(core.applier, txnRequest.decode(request)),
      header: core.header(),
    });
    const header = core.header();
    const reply = await disturbed(core, function* (meter) {
      const answer = yield* core.keys.pinned((held) =>
        readTxn(core.keys, txnRequest.decode(request), { meter, held }),
      );
      return yield* encodeRanges({ ...answer, header }, meter);
    });
    assert.deepEqual(reply, expected);

    const meter = new ShortSlices();
    const pieces = await meter.run(jsonInSteps(txnResponse, expected, meter), async () => {});
    assert.ok(pieces.length > COUNT);
    assert.equal(Buffer.concat(pieces).toString(), jsonOf(txnResponse, expected));
  }
});
