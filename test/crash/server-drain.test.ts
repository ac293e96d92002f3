/** SIGTERM under load: accepted calls complete, blocked calls are cancelled, and the process promptly exits with 0. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Channel } from '../../src/client/channel.ts';
import type { ClientStream } from '../../src/client/client-stream.ts';
import {
  campaignRequest,
  lockRequest,
  lockResponse,
  leaderRequest,
} from '../../src/format/proto/concurrency-services.ts';
import {
  leaseGrantResponse,
  leaseKeepAliveRequest,
  leaseKeepAliveResponse,
} from '../../src/format/proto/lease-service.ts';
import { snapshotRequest } from '../../src/format/proto/maintenance-service.ts';
import { leaseGrantRequest } from '../../src/format/proto/rpcpb.ts';
import { watchRequest } from '../../src/format/proto/watchpb.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import { scratch } from '../support/scratch.ts';
import { assertHolds, flagsAt, readAll, serveInChild, type ServedChild, Writer } from '../support/served.ts';

const WATCH = '/etcdserverpb.Watch/Watch';
const watchAll = watchRequest.encode({
  createRequest: { key: Buffer.from('\0'), rangeEnd: Buffer.from('\0') },
});

async function start(t: TestContext, ...flags: string[]): Promise<{ dataDir: string; served: ServedChild }> {
  const dataDir = join(scratch(t), 'data');
  const served = await serveInChild(t, flagsAt(dataDir, ...flags));
  return { dataDir, served };
}

/** Reads until the call ends, and returns its error. */
async function endOf(stream: ClientStream): Promise<unknown> {
  try {
    while (await stream.receive());
    return undefined;
  } catch (error) {
    return error;
  }
}

async function endOfUnary(call: Promise<Uint8Array>): Promise<unknown> {
  return await call.then(
    () => undefined,
    (error: unknown) => error,
  );
}

const assertUnavailable = (error: unknown): void =>
  assert.ok(error instanceof RpcError && error.status === STATUS.unavailable, String(error));

/** Starts one blocking call of each kind. */
async function waitForEverything(channel: Channel): Promise<Promise<unknown>[]> {
  const watch = channel.stream(WATCH);
  // Watches a key that is never written, because a stream with events in flight may be reset instead.
  watch.send(watchRequest.encode({ createRequest: { key: Buffer.from('quiet') } }));
  await watch.receive();
  const granted = await channel.unary(
    '/etcdserverpb.Lease/LeaseGrant',
    leaseGrantRequest.encode({ ttl: 60n }),
  );
  const { id } = leaseGrantResponse.decode(granted);
  const keepAlive = channel.stream('/etcdserverpb.Lease/LeaseKeepAlive');
  keepAlive.send(leaseKeepAliveRequest.encode({ id }));
  assert.equal(leaseKeepAliveResponse.decode((await keepAlive.receive())!).ttl, 60n);
  const lock = lockRequest.encode({ name: Buffer.from('lock') });
  assert.ok(lockResponse.decode(await channel.unary('/v3lockpb.Lock/Lock', lock)).key.length > 0);
  const campaign = campaignRequest.encode({ name: Buffer.from('election'), lease: id });
  await channel.unary('/v3electionpb.Election/Campaign', campaign);
  const other = leaseGrantResponse.decode(
    await channel.unary('/etcdserverpb.Lease/LeaseGrant', leaseGrantRequest.encode({ ttl: 60n })),
  );
  const rival = campaignRequest.encode({ name: Buffer.from('election'), lease: other.id });
  const observe = channel.stream('/v3electionpb.Election/Observe');
  observe.send(leaderRequest.encode({ name: Buffer.from('election') }));
  observe.end();
  await observe.receive();
  return [
    endOf(watch),
    endOf(keepAlive),
    endOf(observe),
    endOfUnary(channel.unary('/v3lockpb.Lock/Lock', lock)),
    endOfUnary(channel.unary('/v3electionpb.Election/Campaign', rival)),
  ];
}

describe('SIGTERM', () => {
  test('cancels blocked calls immediately, completes accepted calls, and exits with 0', async (t) => {
    const { dataDir, served } = await start(t, '--shutdown-timeout=30s');
    const channels = await Promise.all(Array.from({ length: 5 }, () => Channel.connect(served.endpoint)));
    const ends = await waitForEverything(channels[0]!);
    const writers = channels.slice(1).map((channel, i) => new Writer(channel, `w${i}`));
    while (writers.some(({ acknowledged }) => acknowledged.size < 15)) await delay(10);
    const began = performance.now();
    served.child.kill('SIGTERM');
    assert.deepEqual(await served.ended, { code: 0, signal: null }, served.log().slice(-2000));
    const tookMs = performance.now() - began;
    assert.ok(tookMs < 15_000, `${tookMs} ms`);
    for (const error of await Promise.all(ends)) assertUnavailable(error);
    const acknowledged = new Map<string, string>();
    for (const writer of writers) {
      await writer.stop();
      for (const [key, value] of writer.acknowledged) acknowledged.set(key, value);
      for (const error of writer.errors) assertUnavailable(error);
    }
    await assertHolds(dataDir, acknowledged);
    t.diagnostic(`${acknowledged.size} acknowledged puts; ended after ${Math.round(tookMs)} ms`);
  });

  test('waits for a client that never reads only until the timeout', async (t) => {
    const { dataDir, served } = await start(t, '--shutdown-timeout=1s');
    const [deaf, mine] = [await Channel.connect(served.endpoint), await Channel.connect(served.endpoint)];
    const watch = deaf.stream(WATCH);
    watch.send(watchAll);
    await watch.receive();
    const writer = new Writer(mine, 'w', { valueBytes: 50_000 });
    while (writer.acknowledged.size < 200) await delay(10);
    const began = performance.now();
    served.child.kill('SIGTERM');
    assert.equal((await served.ended).code, 0);
    assert.ok(performance.now() - began < 15_000);
    await writer.stop();
    assertUnavailableOrCut(await endOf(watch));
    await assertHolds(dataDir, writer.acknowledged);
  });

  /** Starts a backup whose client stops reading, which blocks the drain. */
  async function startWithBackup(
    t: TestContext,
    timeout: string,
  ): Promise<{ dataDir: string; served: ServedChild; acknowledged: ReadonlyMap<string, string> }> {
    const { dataDir, served } = await start(t, `--shutdown-timeout=${timeout}`);
    const channel = await Channel.connect(served.endpoint);
    const writer = new Writer(channel, 'w', { valueBytes: 100_000 });
    while (writer.acknowledged.size < 60) await delay(10);
    await writer.stop();
    const backup = (await Channel.connect(served.endpoint)).stream('/etcdserverpb.Maintenance/Snapshot');
    backup.send(snapshotRequest.encode({}));
    backup.end();
    await backup.receive();
    return { dataDir, served, acknowledged: writer.acknowledged };
  }

  test('exits immediately on a second signal, without losing data', async (t) => {
    const { dataDir, served, acknowledged } = await startWithBackup(t, '60s');
    served.child.kill('SIGTERM');
    while (!served.log().includes('received signal')) await delay(10);
    await delay(500);
    assert.equal(served.child.exitCode, null, 'it waits for the backup');
    const began = performance.now();
    served.child.kill('SIGINT');
    assert.equal((await served.ended).code, 130);
    assert.ok(performance.now() - began < 10_000);
    await assertHolds(dataDir, acknowledged);
  });

  test('aborts calls that outlast --shutdown-timeout', async (t) => {
    const { dataDir, served, acknowledged } = await startWithBackup(t, '1s');
    const began = performance.now();
    served.child.kill('SIGTERM');
    assert.equal((await served.ended).code, 0);
    const tookMs = performance.now() - began;
    assert.ok(tookMs > 900 && tookMs < 20_000, `${tookMs} ms`);
    await assertHolds(dataDir, acknowledged);
  });

  test('removes the key of a client that was waiting for a lock', async (t) => {
    const { dataDir, served } = await start(t);
    const channel = await Channel.connect(served.endpoint);
    const lock = lockRequest.encode({ name: Buffer.from('lock') });
    await channel.unary('/v3lockpb.Lock/Lock', lock);
    const waiter = endOfUnary(channel.unary('/v3lockpb.Lock/Lock', lock));
    while ((await readAll(channel)).size < 2) await delay(5);
    served.child.kill('SIGTERM');
    assert.equal((await served.ended).code, 0);
    assertUnavailable(await waiter);
    const again = await serveInChild(t, flagsAt(dataDir));
    const other = await Channel.connect(again.endpoint);
    assert.equal((await readAll(other)).size, 1);
    other.close();
  });
});

/** Asserts that the call was reset or lost its connection. Clients retry in both cases. */
function assertUnavailableOrCut(error: unknown): void {
  const statuses: number[] = [STATUS.unavailable, STATUS.internal];
  assert.ok(error instanceof RpcError && statuses.includes(error.status), String(error));
}
