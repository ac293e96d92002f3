/**
 * For any request, a service must respond or fail with a gRPC status, and the store must remain hashable.
 * `ETCDKIT_SEED` repeats a run.
 */
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { RpcError } from '../../src/rpc/status.ts';
import { FakeCall } from '../server/fake-call.ts';
import { KINDS, MemoryServices } from '../server/memory-services.ts';
import { arbitraryMessage } from '../support/arbitrary-message.ts';
import * as fc from '../support/fast-check.ts';
import { type Random, randomFor } from '../support/mutate.ts';
import { SEED } from '../support/tier.ts';

const REQUESTS = 150;
/** Bounds calls that would block forever. */
const TURNS_MAX = 20;

const endings = new Map<string, number>();

/** Returns the outcome of a call: `ok` or the error message. */
async function endOf({ methods }: MemoryServices, path: string, bytes: Uint8Array): Promise<string> {
  const call = new FakeCall(path);
  const handler = methods.unary?.[path];
  call.push(bytes);
  call.push(undefined);
  // A handler may throw synchronously.
  const run = async (): Promise<unknown> => (handler ? handler(bytes, call) : methods.stream![path]!(call));
  const running = run();
  let isOver = false;
  const over = running.then(
    () => 'ok',
    (error: unknown) => {
      if (!(error instanceof RpcError)) throw error;
      return error.message;
    },
  );
  const watched = over.finally(() => {
    isOver = true;
  });
  watched.catch(() => {});
  for (let i = 0; i < TURNS_MAX && !isOver; i++) await nextTurn();
  call.cancel();
  return watched;
}

/** Returns either small numbers in the first fields, as in most requests, or random bytes. */
function bytesOf(random: Random): Uint8Array {
  const size = random.below(16);
  if (random.chance(0.5)) return random.bytes(size);
  return Uint8Array.from({ length: size }, (_, i) =>
    i % 2 === 0 ? random.pick([0x08, 0x10, 0x12, 0x18, 0x1a]) : random.below(20),
  );
}

describe(`services, seed ${SEED}`, () => {
  const paths = Object.keys(KINDS);
  for (const [index, path] of paths.entries()) {
    test(`${path} returns a response or a status`, async () => {
      const services = new MemoryServices();
      const random = randomFor(SEED, index);
      const messages = await fc.sample(arbitraryMessage(KINDS[path]!.request), {
        numRuns: REQUESTS,
        seed: SEED,
      });
      for (const message of messages) {
        const requests = [KINDS[path]!.request.encode(message as never), bytesOf(random)];
        for (const bytes of requests) {
          const end = await endOf(services, path, bytes);
          const told = end.startsWith('grpc: ') ? 'malformed' : end;
          endings.set(told, (endings.get(told) ?? 0) + 1);
        }
      }
      const hash = services.methods.unary!['/etcdserverpb.Maintenance/HashKV']!;
      await hash(new Uint8Array(), new FakeCall());
      assert.equal(services.core.backend.openViewCount, 0);
    });
  }

  after(() => {
    // The run is only meaningful if enough requests succeeded.
    assert.ok((endings.get('ok') ?? 0) > REQUESTS);
    assert.ok((endings.get('malformed') ?? 0) > REQUESTS);
    assert.ok(endings.size > 10, [...endings.keys()].join('\n'));
  });
});
