/** Leases of a real process that is killed, restarted, or suspended for longer than their TTL. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Channel } from '../../src/client/channel.ts';
import {
  leaseGrantResponse,
  leaseKeepAliveRequest,
  leaseTimeToLiveRequest,
  leaseTimeToLiveResponse,
} from '../../src/format/proto/lease-service.ts';
import { leaseGrantRequest, putRequest } from '../../src/format/proto/rpcpb.ts';
import { scratch } from '../support/scratch.ts';
import { assertSound, flagsAt, readAll, serveInChild } from '../support/served.ts';

/** Allows for a two-second delay between a grant and the next step on a busy machine. */
const TTL = 6;
const AGE_MS = 2000;
const KEEP_ALIVE_MS = 500;

async function grant(channel: Channel, ttl: number, key: string): Promise<bigint> {
  const request = leaseGrantRequest.encode({ ttl: BigInt(ttl) });
  const { id } = leaseGrantResponse.decode(await channel.unary('/etcdserverpb.Lease/LeaseGrant', request));
  const put = putRequest.encode({ key: Buffer.from(key), value: Buffer.from('v'), lease: id });
  await channel.unary('/etcdserverpb.KV/Put', put);
  return id;
}

/** Returns the remaining TTL in seconds, or −1 if the lease is gone. */
async function ttlOf(channel: Channel, id: bigint): Promise<number> {
  const answer = await channel.unary(
    '/etcdserverpb.Lease/LeaseTimeToLive',
    leaseTimeToLiveRequest.encode({ id }),
  );
  return Number(leaseTimeToLiveResponse.decode(answer).ttl);
}

/** Renews a lease periodically, as clients do. */
function keepAlive(channel: Channel, id: bigint): () => void {
  const stream = channel.stream('/etcdserverpb.Lease/LeaseKeepAlive');
  const request = leaseKeepAliveRequest.encode({ id });
  const timer = setInterval(() => stream.send(request), KEEP_ALIVE_MS);
  stream.send(request);
  void (async () => {
    for await (const _ of stream);
  })().catch(() => {});
  return () => {
    clearInterval(timer);
    stream.cancel();
  };
}

async function untilGone(channel: Channel, key: string): Promise<void> {
  const began = performance.now();
  while ((await readAll(channel)).has(key)) {
    assert.ok(performance.now() - began < 30_000, `${key} is still there`);
    await delay(50);
  }
}

describe('a lease', { concurrency: 2 }, () => {
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    test(`gets its full TTL back after ${signal} and a restart, and deletes its keys on expiry`, async (t) => {
      const dataDir = join(scratch(t), 'data');
      const first = await serveInChild(t, flagsAt(dataDir));
      const before = await Channel.connect(first.endpoint);
      const long = await grant(before, 100, 'long');
      await grant(before, TTL, 'short');
      const kept = await grant(before, TTL, 'kept');
      await delay(AGE_MS);
      first.child.kill(signal);
      await first.ended;
      before.close();
      await assertSound(dataDir);

      const started = performance.now();
      const second = await serveInChild(t, flagsAt(dataDir));
      const channel = await Channel.connect(second.endpoint);
      const stop = keepAlive(channel, kept);
      const left = await ttlOf(channel, long);
      // The server reports whole seconds.
      const leftMin = 99 - (performance.now() - started) / 1000;
      assert.ok(left >= leftMin && left <= 101, `${left} s, not ${leftMin}`);
      assert.ok((await readAll(channel)).has('short'));
      await untilGone(channel, 'short');
      const tookMs = performance.now() - started;
      assert.ok(tookMs >= TTL * 1000, `after ${tookMs} ms`);
      assert.deepEqual([...(await readAll(channel)).keys()].sort(), ['kept', 'long']);
      stop();
      await untilGone(channel, 'kept');
      channel.close();
      second.child.kill('SIGTERM');
      assert.equal((await second.ended).code, 0);
      await assertSound(dataDir);
      const third = await serveInChild(t, flagsAt(dataDir));
      const again = await Channel.connect(third.endpoint);
      assert.deepEqual([...(await readAll(again)).keys()], ['long']);
      again.close();
    });
  }

  test('that is kept alive survives a process suspension longer than its TTL', async (t) => {
    const served = await serveInChild(t, flagsAt(join(scratch(t), 'data')));
    const channel = await Channel.connect(served.endpoint);
    const kept = await grant(channel, TTL, 'kept');
    await grant(channel, TTL, 'left');
    const stop = keepAlive(channel, kept);
    for (let i = 0; i < 2; i++) {
      served.child.kill('SIGSTOP');
      await delay((TTL + 2) * 1000);
      served.child.kill('SIGCONT');
      await delay(700);
      assert.ok((await readAll(channel)).has('kept'));
    }
    await untilGone(channel, 'left');
    assert.ok((await ttlOf(channel, kept)) > 0);
    assert.ok((await readAll(channel)).has('kept'));
    stop();
    channel.close();
  });
});
