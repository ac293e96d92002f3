import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';
import { findRecreatedKeys } from '../../../src/store/mvcc/compaction.ts';
import { put as putRequest, StateMachine } from '../apply/state-machine.ts';
import { buildDatabase, deletion, put } from '../database-builder.ts';

test('finds the keys that one revision deletes and then puts', () => {
  const third = [deletion(3, 'a'), put(3, 'a', { sub: 1 }), put(3, 'b', { sub: 2 }), deletion(3, 'c', 3)];
  const records = [deletion(2, 'b'), ...third, put(4, 'c')];
  const rows = new BoltView(new MemorySource(buildDatabase({ records })));
  assert.deepEqual(
    [2, 3, 4].map((revision) => findRecreatedKeys(rows, revision)),
    [[], ['a'], []],
  );
});

test('marks a compaction as finished only after it and the one before it have deleted their last record', () => {
  const machine = new StateMachine();
  for (let i = 0; i < 2500; i++) machine.accept(putRequest(`k${i % 2}`));
  const { keys } = machine.applier;
  const first = keys.compact(1500);
  const second = keys.compact(2500);
  const finished = (): number | undefined => {
    const mark = machine.backend.get('meta', Buffer.from('finishedCompactRev'));
    return mark && Number(Buffer.from(mark).readBigUInt64BE());
  };
  while (second.step()) assert.equal(finished(), first.isFinished ? 1500 : undefined);
  assert.deepEqual([first.isFinished, finished()], [true, 2500]);
  assert.deepEqual(machine.records(), ['2499.0 k1=v', '2500.0 k0=v', '2501.0 k1=v']);
});
