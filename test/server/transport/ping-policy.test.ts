import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PingPolicy } from '../../../src/server/transport/ping-policy.ts';

const LIMITS = { pingIntervalMinMs: 5000, canPingWithoutStream: false };

/** Returns the index of the first ping that exceeds the limit, or −1. */
function firstTooMany(policy: PingPolicy, times: readonly number[], openStreams: number): number {
  return times.findIndex((time) => policy.isTooMany(time, openStreams));
}

test('rejects the third early ping', () => {
  assert.equal(firstTooMany(new PingPolicy(LIMITS), [0, 1, 2, 3, 4], 1), 3);
  assert.equal(firstTooMany(new PingPolicy(LIMITS), [0, 5000, 10_000, 15_000, 20_000], 1), -1);
});

test('rejects even slow pings without an open call, unless they are permitted', () => {
  const times = [0, 60_000, 120_000, 180_000, 240_000];
  assert.equal(firstTooMany(new PingPolicy(LIMITS), times, 0), 3);
  assert.equal(firstTooMany(new PingPolicy({ ...LIMITS, canPingWithoutStream: true }), times, 0), -1);
});

test('resets the strike count when the server sends data', () => {
  const policy = new PingPolicy(LIMITS);
  for (let time = 0; time < 100; time++) {
    if (time % 3 === 0) policy.forgive();
    assert.equal(policy.isTooMany(time, 1), false);
  }
});
