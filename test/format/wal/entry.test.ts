import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CorruptError } from '../../../src/errors.ts';
import { entry } from '../../../src/format/proto/raftpb.ts';
import { quickEntry } from '../../../src/format/wal/entry.ts';
import * as fc from '../../support/fast-check.ts';

const known = ({ type, term, index, data }: ReturnType<typeof entry.decode>): object => ({
  type,
  term,
  index,
  data: data && Buffer.from(data).toString('hex'),
});

test('decodes entries in the form of every etcd version', async () => {
  const numbers = fc.oneof(fc.nat(300), fc.nat({ max: 2 ** 32 - 1 }));
  const data = fc.option(fc.uint8Array({ maxLength: 300 }), { nil: undefined });
  await fc.assert(
    fc.property(fc.nat(2), numbers, numbers, data, fc.boolean(), (type, term, index, content, isOld) => {
      const bytes = entry.encode({ type, term, index, data: content }, { zeros: isOld ? 'write' : 'omit' });
      assert.deepEqual(known(quickEntry(bytes)!), known(entry.decode(bytes)));
    }),
  );
});

test('agrees with the general decoder on any bytes, or returns undefined', async () => {
  const bytes = fc.array(fc.constantFrom(0x08, 0x10, 0x18, 0x22, 0, 1, 2, 0x80, 0xff), { maxLength: 14 });
  let count = 0;
  await fc.assert(
    fc.property(bytes, (values) => {
      const quick = quickEntry(Uint8Array.from(values));
      if (!quick) return;
      count++;
      assert.deepEqual(known(quick), known(entry.decode(Uint8Array.from(values))));
    }),
    { numRuns: 20_000 },
  );
  assert.ok(count > 10, `${count}`);
});

test('leaves large indexes and malformed entries to the general decoder', () => {
  assert.equal(quickEntry(entry.encode({ term: 1, index: 2 ** 33 })), undefined);
  assert.equal(quickEntry(new Uint8Array()), undefined);
  assert.throws(() => entry.decode(Uint8Array.of(0x10)), CorruptError);
});
