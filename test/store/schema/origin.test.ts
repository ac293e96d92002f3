import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decodeOrigin,
  encodeOrigin,
  isRescued,
  type OriginFacts,
  originOf,
  startsHistory,
} from '../../../src/store/schema/origin.ts';

const STATE = { consistentIndex: 7, members: [{ id: 2n ** 63n }, { id: 1n }], revision: 5 };
const storedOrigin = decodeOrigin(encodeOrigin({ command: 'edit', changes: ['one'] }, STATE));

test('holds only in the state that it names', () => {
  const schema = { ...STATE, storedOrigin };
  assert.deepEqual(originOf(schema, 5)?.changes, ['one']);
  assert.equal(originOf({ ...schema, members: STATE.members.toReversed() }, undefined), storedOrigin);
  assert.equal(originOf(schema, 6), undefined);
  assert.equal(originOf({ ...schema, consistentIndex: 8 }, 5), undefined);
  assert.equal(originOf({ ...schema, members: [{ id: 1n }] }, 5), undefined);
});

test('lists at most 20 changes, and counts the others', () => {
  const changes = Array.from({ length: 25 }, (_, i) => `change ${i}`);
  const listed = decodeOrigin(encodeOrigin({ command: 'edit', changes }, STATE)).changes;
  assert.deepEqual(listed.slice(19), ['change 19', 'made 5 more changes']);
});

test('rejects a malformed record', () => {
  const changed = [{ changes: [1] }, { revision: '5' }, { members: undefined }, { command: null }];
  for (const text of ['', 'null', '[]', ...changed.map((one) => JSON.stringify({ ...storedOrigin, ...one }))])
    assert.throws(() => decodeOrigin(Buffer.from(text)), { code: 'schema.meta' });
});

test('tells from the record whether a WAL can continue a backup, and whether it is meant to keep every write', () => {
  const rows: Array<[OriginFacts, isDerived: boolean, starts: boolean, rescued: boolean]> = [
    [{ command: 'save', changes: [] }, false, false, true],
    [{ command: 'save', changes: [], doubt: 'a minority' }, true, false, true],
    [{ command: 'save', changes: ['one'] }, true, true, true],
    [{ command: 'recover', changes: [] }, true, false, true],
    [{ command: 'recover', changes: ['one'], isEarlier: true }, true, true, false],
    [{ command: 'edit', changes: [] }, true, true, false],
  ];
  for (const [facts, ...expected] of rows) {
    const schema = { ...STATE, storedOrigin: decodeOrigin(encodeOrigin(facts, STATE)) };
    const origin = originOf(schema, 5);
    assert.deepEqual(
      [origin !== undefined, startsHistory(origin), isRescued(schema, 5)],
      expected,
      JSON.stringify(facts),
    );
    assert.equal(isRescued(schema, 6), false);
  }
});
