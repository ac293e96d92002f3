import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { keyValue, type KeyValue } from '../../../src/format/proto/mvccpb.ts';
import { COMPARE_TARGET } from '../../../src/format/proto/rpcpb.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { compact } from '../../support/workloads.ts';

/** Changes the last record of `k`, or undoes the first request as a stale page does. */
type Damage = Partial<KeyValue> | 'stale';

const opOf = ({ put: requestPut, deleteRange, txn }: Request) =>
  requestPut ? { requestPut } : deleteRange ? { requestDeleteRange: deleteRange } : { requestTxn: txn! };
const nested = (request: Request): Request => ({
  txn: { success: [opOf({ txn: { success: [opOf(request)] } })] },
});
const locked = (owner: string, request: Request): Request => ({
  txn: {
    compare: [{ key: text('lock'), target: COMPARE_TARGET.value, value: text(owner) }],
    success: [opOf(request)],
  },
});
const keepValue = (lease: bigint): Request => ({ put: { key: text('k'), ignoreValue: true, lease } });
const keepLease: Request = { put: { key: text('k'), value: text('new'), ignoreLease: true } };

/** Returns the verdict on a compacted member whose WAL begins after the first record of `k`. */
async function verdictOf(t: TestContext, requests: Request[], damage?: Damage): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(grant(4n), grant(5n), put('lock', 'me'), put('k', 'old'));
  const first = encodeRevision(member.revision, 0);
  const old = Buffer.from(member.backend.get('key', first)!);
  member.apply(put('before'));
  const firstIndex = member.lastIndex;
  member.apply(...requests);
  const last = encodeRevision(member.revision, 0);
  member.apply(put('after'));
  member.apply(compact(member.revision));
  if (damage === 'stale') {
    member.backend.delete('key', last);
    member.backend.put('key', first, old);
  } else if (damage) {
    const record = keyValue.decode(member.backend.get('key', last)!);
    member.backend.put('key', last, keyValue.encode({ ...record, ...damage }));
  }
  await member.commit();
  member.apply(put('last', 'commit'));
  return (await verify(await member.directory({ firstIndex }))).verdict;
}

const APPLIED: Record<string, [requests: Request[], damage: Damage]> = {
  'a nested deletion': [[nested(remove('k'))], 'stale'],
  'a deletion under a lock': [[locked('me', remove('k'))], 'stale'],
  'a range deletion under a lock': [[locked('me', remove('j', 'l'))], 'stale'],
  'a put under a lock': [[locked('me', put('k', 'new'))], 'stale'],
  'a creation under a lock': [[locked('me', put('other', 'new'))], 'stale'],
  'a put that keeps the value': [[keepValue(4n)], 'stale'],
  'the value of a put with a lease': [[put('k', 'new', 4n)], { value: text('now') }],
  'the lease of a put that keeps the value': [[put('k', 'new'), keepValue(4n)], { lease: 5n }],
  'the lease that a put keeps': [[put('k', 'first', 4n), keepLease], { lease: 5n }],
};

describe('below the compaction of a purged WAL', () => {
  for (const [name, [requests, damage]] of Object.entries(APPLIED))
    test(`checks ${name}`, async (t) => {
      assert.deepEqual(
        [await verdictOf(t, requests), await verdictOf(t, requests, damage)],
        ['GOOD', 'DAMAGED'],
      );
    });

  const FAILED: Record<string, Request[]> = {
    'a deletion by another owner': [locked('other', remove('k'))],
    'a deletion before the lock was taken': [locked('next', remove('k')), put('lock', 'next')],
    'a put before its lease was granted': [put('k', 'new', 6n), grant(6n)],
    'a deletion beside a put with a missing lease': [
      { txn: { success: [opOf(remove('k')), opOf(put('other', 'v', 9n))] } },
    ],
  };
  for (const [name, requests] of Object.entries(FAILED))
    test(`accepts that ${name} has failed`, async (t) => {
      assert.equal(await verdictOf(t, requests), 'GOOD');
    });
});
