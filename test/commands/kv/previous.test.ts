import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { plainContext } from '../../../src/context.ts';
import { PreviousRecords } from '../../../src/commands/kv/previous.ts';
import { readState } from '../../../src/state/state.ts';
import { KeyTable } from '../../../src/store/mvcc/key-table.ts';
import { eachRecord } from '../../../src/store/mvcc/records.ts';
import { TwinStore } from '../../store/twin-store.ts';
import { scratch } from '../../support/scratch.ts';
import { writeStore, formatKey } from './histories.ts';

/** A key table in which all keys collide. */
class Colliding extends KeyTable {
  override find(bytes: Uint8Array, start: number): boolean {
    return super.find(bytes, start, start);
  }
}

test('distinguishes keys whose hashes collide', async () => {
  const twins = new TwinStore();
  for (const names of [['a'], ['b'], ['a'], ['c'], ['b'], ['a']]) twins.put(...names);
  twins.delete('b');
  const path = writeStore(twins, scratch({ after }));
  const report = ({ message }: { message: string }): never => assert.fail(message);
  for (const keys of [undefined, new Colliding(10)]) {
    const seen: string[] = [];
    await readState(path, { report }, plainContext(), async (state) => {
      const previous = new PreviousRecords(state, keys);
      await eachRecord(state.rows, { pacer: new Pacer() }, (record, row) => {
        const before = previous.before(record, row);
        seen.push(before ? formatKey(before) : '');
        previous.note(record, row);
      });
    });
    assert.deepEqual(seen, ['', '', 'a=v 2/2/1', '', 'b=v 3/3/1', 'a=v 2/4/2', 'b=v 3/6/2']);
  }
});
