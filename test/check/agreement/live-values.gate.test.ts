import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { COMPARE_TARGET } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { put, remove } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { compact } from '../../support/workloads.ts';

const LONG = '{"holder":"node-';

const create = (value: string): Request => ({
  txn: {
    compare: [{ key: text('k'), target: COMPARE_TARGET.create }],
    success: [{ requestPut: put('k', value).put }],
  },
});
const locked = (owner: string, value: string): Request => ({
  txn: {
    compare: [{ key: text('lock'), target: COMPARE_TARGET.value, value: text(owner) }],
    success: [{ requestPut: put('k', value).put }],
  },
});

/** Requests that leave `k` with a value that ends in 3. Another one has the same value, ending in 2. */
const HISTORIES: Record<string, Request[]> = {
  'a later put that has failed': [create('node-3'), create('node-2')],
  'a later put that has failed, of a long value': [create(`${LONG}3`), create(`${LONG}2`)],
  'an earlier put that has failed': [locked('other', `${LONG}2`), locked('me', `${LONG}3`)],
  'a put that was overwritten': [put('k', `${LONG}2`), locked('me', `${LONG}3`)],
};

/** Returns a compacted member, and the index of the entry before the requests. Flips the last bit of `k` if asked to. */
async function memberAfter(
  t: TestContext,
  requests: Request[],
  { isFlipped = false, padding = [] as Request[] },
): Promise<[SimulatedMember, number]> {
  const member = await SimulatedMember.start(t);
  member.apply(put('lock', 'me'));
  const firstIndex = member.lastIndex;
  member.apply(...requests);
  const position = encodeRevision(member.revision, 0);
  member.apply(...padding, put('lock', 'free'), remove('large'));
  member.apply(compact(member.revision));
  const record = keyValue.decode(member.backend.get('key', position)!);
  const value = Uint8Array.from(record.value);
  if (isFlipped) value[value.length - 1]! ^= 1;
  member.backend.put('key', position, keyValue.encode({ ...record, value }));
  await member.commit();
  member.apply(put('last', 'commit'));
  return [member, firstIndex];
}

for (const [name, requests] of Object.entries(HISTORIES))
  describe(`a value that damage has turned into that of ${name}`, () => {
    test('is found beside a complete WAL above 8 MiB', async (t) => {
      const padding = Array.from({ length: 9 }, () => put('large', 'x'.repeat(2 ** 20)));
      const verdicts = [];
      for (const isFlipped of [false, true]) {
        const [member] = await memberAfter(t, requests, { isFlipped, padding });
        verdicts.push((await verify(await member.directory())).verdict);
      }
      assert.deepEqual(verdicts, ['GOOD', 'DAMAGED']);
    });

    test('is counted as not covered beside a purged WAL', async (t) => {
      const [member, firstIndex] = await memberAfter(t, requests, { isFlipped: true });
      const dataDir = await member.directory({ firstIndex });
      assert.equal((await verify(dataDir)).facts.valuesWithoutChecksum, 1);
      assert.equal((await recover([dataDir], {}, plainContext())).uncoveredCount, 1);
    });
  });

test('lets a conditional put cover a long value that resembles no other', async (t) => {
  const requests = [put('k', 'a value of another size'), locked('me', `${LONG}3`)];
  const [member, firstIndex] = await memberAfter(t, requests, {});
  assert.equal((await verify(await member.directory({ firstIndex }))).facts.valuesWithoutChecksum, 0);
});
