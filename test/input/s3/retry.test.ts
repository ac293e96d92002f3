import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Retries, type S3Failure } from '../../../src/input/s3/retry.ts';

const TIMEOUT_MS = 30_000;
const BUSY = { name: 'SlowDown', $metadata: { httpStatusCode: 503 } };
const REFUSED = { name: 'Error', code: 'ECONNREFUSED' };

interface Server {
  succeed(): Promise<void>;
  /** Fails one request until it is given up. */
  fail(failure: S3Failure, errorType?: 'CLIENT_ERROR'): Promise<{ attemptCount: number; waitedMs: number }>;
}

function createServer(): Server {
  let waitedMs = 0;
  const pause = async (ms = 0): Promise<never> => (waitedMs += ms) as never;
  const strategy = new Retries(TIMEOUT_MS, pause).strategy(undefined);
  return {
    succeed: async () => strategy.recordSuccess(await strategy.acquireInitialRetryToken('')),
    async fail(failure, errorType) {
      waitedMs = 0;
      const info = { error: failure as never, errorType: errorType ?? ('TRANSIENT' as const) };
      let token = await strategy.acquireInitialRetryToken('');
      for (let attemptCount = 1; ; attemptCount++) {
        const next = await strategy.refreshRetryTokenForRetry(token, info).catch(() => undefined);
        if (!next) return { attemptCount, waitedMs };
        token = next;
      }
    },
  };
}

test('outlasts a minute of 503, and gives up within two', async () => {
  const { waitedMs } = await createServer().fail(BUSY);
  assert.ok(waitedMs > 60_000 && waitedMs < 120_000, `${waitedMs}`);
});

test('does not wait again for a server that has not recovered', async () => {
  const server = createServer();
  await server.fail(BUSY);
  assert.equal((await server.fail(BUSY)).attemptCount, 3);
  await server.succeed();
  assert.ok((await server.fail(BUSY)).waitedMs > 60_000);
});

test('waits for an unreachable server only if it has answered before', async () => {
  const server = createServer();
  assert.equal((await server.fail(REFUSED)).attemptCount, 3);
  await server.succeed();
  assert.ok((await server.fail(REFUSED)).waitedMs > 60_000);
});

test('counts silence as a part of the outage', async () => {
  const server = createServer();
  await server.succeed();
  assert.equal((await server.fail({ name: 'TimeoutError' })).attemptCount, 3);
});

test('does not repeat a request that is wrong', async () => {
  assert.equal((await createServer().fail({ name: 'AccessDenied' }, 'CLIENT_ERROR')).attemptCount, 1);
});
