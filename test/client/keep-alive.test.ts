import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { RequestOptions } from '../../src/client/attempts.ts';
import { keepAlive, type Renewal } from '../../src/client/keep-alive.ts';
import { leaseKeepAliveResponse } from '../../src/format/proto/lease-service.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import { clientOf, DOWN, fakeMember } from './fake-members.ts';

/**
 * Returns a `renew` that answers with these TTLs on a simulated clock. Each call takes all of its time, so there is no
 * pause after it. `late` is a call that exceeds its deadline.
 */
function renewing(t: TestContext, answers: Array<bigint | 'late'>) {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const timeouts: number[] = [];
  let finish!: () => void;
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const renew = async ({ timeoutMs }: RequestOptions): Promise<Renewal> => {
    timeouts.push(timeoutMs!);
    nowMs += timeoutMs!;
    const ttl = answers.shift() ?? 'late';
    if (answers.length === 0) finish();
    if (ttl === 'late') throw new RpcError(STATUS.deadlineExceeded, 'context deadline exceeded');
    return { id: 1n, ttl };
  };
  return { renew, timeouts, finished };
}

test('renews without a consumer, and ends when the lease is gone', async (t) => {
  const { renew, finished } = renewing(t, [3n, 3n, 3n, 3n, 0n]);
  const renewals = keepAlive(renew, []);
  assert.equal((await renewals.next()).value?.ttl, 3n);
  await finished;
  for await (const { ttl } of renewals) assert.equal(ttl, 3n);
});

test('gives each renewal a third of the TTL, and throws when the TTL has passed', async (t) => {
  const { renew, timeouts } = renewing(t, ['late', 6n, 'late', 3n]);
  await assert.rejects(
    async () => {
      for await (const _ of keepAlive(renew, []));
    },
    { status: STATUS.deadlineExceeded },
  );
  assert.deepEqual(timeouts, [2000, 2000, 2000, 2000, 1000]);
});

test('fails over, and stops at once when the client is closed', async (t) => {
  // The lease must not expire while the client connects.
  t.mock.method(performance, 'now', () => 0);
  const member = await fakeMember(t, { LeaseKeepAlive: () => leaseKeepAliveResponse.encode({ ttl: 9000n }) });
  const client = clientOf(t, [DOWN, member]);
  const renewals = client.keepAlive(1n);
  assert.equal((await renewals.next()).value?.ttl, 9000n);
  await client.close();
  await assert.rejects(renewals.next(), { status: STATUS.cancelled });
});
