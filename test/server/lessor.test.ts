import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ToolError } from '../../src/errors.ts';
import type { MessageInit } from '../../src/format/proto/field.ts';
import type { InternalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { STATUS } from '../../src/rpc/status.ts';
import { type LeaseTable, Lessor, type LessorOptions, shortestTtl } from '../../src/server/lessor.ts';
import { FakeClock } from './fake-clock.ts';

type Request = MessageInit<InternalRaftRequest>;

/** A lessor with an in-memory lease table. Proposals apply immediately unless a test delays or rejects them. */
class Bench {
  readonly clock = new FakeClock();
  readonly table = new Map<bigint, { ttl: number; remainingTtl: number; keyCount: number }>();
  readonly leases: LeaseTable = {
    list: () => [...this.table.keys()],
    get: (id) => this.table.get(id),
    onGrant: undefined,
    onRevoke: undefined,
    onCheckpoint: undefined,
  };
  readonly proposals: Request[] = [];
  readonly warnings: string[] = [];
  readonly lessor: Lessor;
  /** Proposals wait for this promise. */
  gate: Promise<void> = Promise.resolve();
  refusal: ToolError | undefined;

  constructor(options: Partial<LessorOptions> = {}) {
    this.lessor = new Lessor({
      leases: this.leases,
      propose: async (request) => {
        this.proposals.push(request);
        await this.gate;
        if (this.refusal) throw this.refusal;
        this.#apply(request);
        return { what: 'leaseRevoke', index: 1, revision: 1 };
      },
      clock: this.clock,
      log: {
        debug() {},
        info() {},
        warn: (_fields, message) => void this.warnings.push(message),
        error() {},
      },
      extensionMs: 1000,
      ...options,
    });
  }

  /** Adds a lease that exists before the lessor starts. */
  hold(id: bigint, ttl: number, remainingTtl = 0): void {
    this.table.set(id, { ttl, remainingTtl, keyCount: 0 });
  }

  grant(id: bigint, ttl: number, remainingTtl = 0): void {
    this.hold(id, ttl, remainingTtl);
    this.leases.onGrant!(id, ttl);
  }

  #apply({ leaseRevoke, leaseCheckpoint }: Request): void {
    if (leaseRevoke) {
      this.table.delete(leaseRevoke.id!);
      this.leases.onRevoke!(leaseRevoke.id!);
    }
    for (const { id, remainingTtl } of leaseCheckpoint?.checkpoints ?? []) {
      this.table.get(id!)!.remainingTtl = Number(remainingTtl);
      this.leases.onCheckpoint!(id!, Number(remainingTtl));
    }
  }

  get revoked(): bigint[] {
    return this.proposals.flatMap(({ leaseRevoke }) => leaseRevoke?.id ?? []);
  }
}

test('revokes a lease when it expires and not before', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 5);
  bench.grant(2n, 60);
  await bench.clock.advance(4900);
  assert.deepEqual(bench.revoked, []);
  await bench.clock.advance(700);
  assert.deepEqual(bench.revoked, [1n]);
  assert.equal(bench.lessor.standing(1n), undefined);
});

test('signs revocations so that key permissions cannot block them', async () => {
  const signature = { username: 'root', authRevision: 7 };
  const bench = new Bench({ ownSignature: () => signature });
  bench.lessor.start();
  bench.grant(1n, 5);
  await bench.clock.advance(7000);
  assert.deepEqual(bench.revoked, [1n]);
  assert.deepEqual(bench.proposals[0]!.header, signature);
});

test('restarts each lease with its remaining TTL plus an election timeout', async () => {
  const bench = new Bench();
  bench.hold(1n, 100);
  bench.hold(2n, 100, 40);
  bench.lessor.start();
  assert.deepEqual(bench.lessor.standing(1n), { grantedTtl: 100, ttl: 101 });
  assert.deepEqual(bench.lessor.standing(2n), { grantedTtl: 100, ttl: 41 });
  assert.deepEqual(bench.lessor.inOrder(), [2n, 1n]);
  await bench.clock.advance(42_000);
  assert.deepEqual(bench.revoked, [2n]);
});

test('resets the TTL on renewal', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 5);
  for (let i = 0; i < 4; i++) {
    await bench.clock.advance(4000);
    assert.equal(await bench.lessor.renew(1n), 5);
  }
  assert.deepEqual(bench.lessor.standing(1n), { grantedTtl: 5, ttl: 5 });
  assert.deepEqual(bench.revoked, []);
});

test('returns 0 when renewing an unknown lease', async () => {
  const bench = new Bench();
  bench.lessor.start();
  assert.equal(await bench.lessor.renew(9n), 0);
});

test('waits for a revocation in progress and then reports the lease as gone', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 5);
  let open!: () => void;
  bench.gate = new Promise((resolve) => {
    open = resolve;
  });
  await bench.clock.advance(5600);
  assert.deepEqual(bench.revoked, [1n]);
  assert.deepEqual(bench.lessor.standing(1n), { grantedTtl: 5, ttl: 0 });
  assert.deepEqual(bench.lessor.inOrder(), [1n]);
  const answer = bench.lessor.renew(1n);
  open();
  assert.equal(await answer, 0);
});

test('retries a failed revocation', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 5);
  bench.refusal = new ToolError('apply.rejected', 'etcdserver: corrupt cluster');
  await bench.clock.advance(5600);
  assert.deepEqual(bench.warnings, ['failed to revoke lease']);
  bench.refusal = undefined;
  await bench.clock.advance(7600);
  assert.deepEqual(bench.revoked, [1n, 1n]);
  assert.equal(bench.table.size, 0);
});

test('does not expire leases because the process was suspended', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 5);
  await bench.clock.advance(4800);
  await bench.clock.jump(3_600_000);
  assert.deepEqual(bench.revoked, []);
  assert.deepEqual(bench.warnings, ['lease expiry check was delayed']);
  assert.equal(await bench.lessor.renew(1n), 5);
  await bench.clock.advance(4500);
  assert.deepEqual(bench.revoked, []);
});

test('counts a suspension as one second', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 5);
  await bench.clock.jump(60_000);
  assert.deepEqual(bench.lessor.standing(1n), { grantedTtl: 5, ttl: 4 });
  await bench.clock.advance(4600);
  assert.deepEqual(bench.revoked, [1n]);
});

test('expires leases even if every tick is late', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 3);
  for (let i = 0; i < 6; i++) await bench.clock.jump(5000);
  assert.deepEqual(bench.revoked, [1n]);
});

test('ignores a clock that goes backwards', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 5);
  await bench.clock.jump(-3_600_000);
  assert.deepEqual(bench.lessor.standing(1n), { grantedTtl: 5, ttl: 5 });
});

test('revokes at most 1000 leases per second', async () => {
  const bench = new Bench();
  bench.lessor.start();
  for (let id = 1n; id <= 1500n; id++) bench.grant(id, 5);
  await bench.clock.advance(5500);
  assert.ok(bench.revoked.length <= 1000, `${bench.revoked.length} in the first half second`);
  await bench.clock.advance(1500);
  assert.equal(bench.revoked.length, 1500);
});

test('limits pending revocations to 500 while the WAL stalls', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.gate = new Promise(() => {});
  for (let id = 1n; id <= 1500n; id++) bench.grant(id, 5);
  await bench.clock.advance(60_000);
  assert.equal(bench.revoked.length, 500);
});

test('spreads simultaneous expiries after a start without expiring early', async () => {
  const bench = new Bench();
  for (let id = 1n; id <= 2000n; id++) bench.hold(id, 10);
  bench.lessor.start();
  await bench.clock.advance(10_900);
  assert.equal(bench.revoked.length, 0);
  await bench.clock.advance(600);
  assert.equal(bench.revoked.length, 750);
  await bench.clock.advance(1000);
  assert.equal(bench.revoked.length, 1500);
});

test('checkpoints a long lease every five minutes if enabled', async () => {
  const bench = new Bench({ isCheckpointing: true });
  bench.lessor.start();
  bench.grant(1n, 1000);
  bench.grant(2n, 300);
  await bench.clock.advance(301_000);
  const checkpoints = [{ id: 1n, remainingTtl: 700n }];
  assert.deepEqual(bench.proposals[0], { leaseCheckpoint: { checkpoints } });
  await bench.clock.advance(300_500);
  assert.equal(bench.table.get(1n)!.remainingTtl, 400);
});

test('does not checkpoint by default', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 1000);
  await bench.clock.advance(600_000);
  assert.deepEqual(bench.proposals, []);
});

test('clears the checkpoint and restores the full TTL on renewal', async () => {
  const bench = new Bench();
  bench.hold(1n, 1000, 40);
  bench.lessor.start();
  assert.equal(await bench.lessor.renew(1n), 1000);
  assert.deepEqual(bench.proposals, [{ leaseCheckpoint: { checkpoints: [{ id: 1n, remainingTtl: 0n }] } }]);
  assert.deepEqual(bench.lessor.standing(1n), { grantedTtl: 1000, ttl: 1000 });
});

test('expires only new leases after a frozen start', async () => {
  const bench = new Bench();
  bench.hold(1n, 5);
  bench.hold(2n, 5);
  bench.lessor.startFrozen();
  assert.equal(await bench.lessor.renew(1n), 5);
  // A new lease takes the id of a revoked one.
  bench.leases.onRevoke!(2n);
  bench.grant(2n, 5);
  await bench.clock.advance(4000);
  await bench.lessor.renew(2n);
  await bench.clock.advance(4000);
  assert.deepEqual([...bench.table.keys()], [1n, 2n]);
  await bench.clock.advance(60_000);
  assert.deepEqual([...bench.table.keys()], [1n]);
  assert.deepEqual(bench.lessor.standing(1n), { grantedTtl: 5, ttl: 5 });
});

test('expires no lease before start, and allows renewals', async () => {
  const bench = new Bench();
  bench.grant(1n, 5);
  await bench.clock.advance(60_000);
  assert.deepEqual(bench.revoked, []);
  assert.deepEqual(bench.lessor.standing(1n), { grantedTtl: 5, ttl: 5 });
  assert.deepEqual(bench.lessor.inOrder(), [1n]);
  assert.equal(await bench.lessor.renew(1n), 5);
});

test('stops revoking and rejects renewals after stop', async () => {
  const bench = new Bench();
  bench.lessor.start();
  bench.grant(1n, 5);
  bench.lessor.stop();
  await bench.clock.advance(60_000);
  assert.deepEqual(bench.revoked, []);
  assert.equal(bench.clock.timerCount, 0);
  await assert.rejects(bench.lessor.renew(1n), {
    status: STATUS.unavailable,
    message: 'etcdserver: server stopped',
  });
});

test('counts grants, renewals, revocations and expiries', async () => {
  const bench = new Bench();
  bench.lessor.start();
  for (const id of [1n, 2n, 3n]) bench.grant(id, 5);
  await bench.lessor.renew(1n);
  await bench.lessor.renew(9n);
  bench.table.delete(2n);
  bench.leases.onRevoke!(2n);
  await bench.clock.advance(6000);
  assert.deepEqual(bench.lessor.counts, { granted: 3, renewed: 1, revoked: 3, expired: 2 });
});

test('runs no timer without leases', async () => {
  const bench = new Bench();
  bench.lessor.start();
  assert.equal(bench.clock.timerCount, 0);
  bench.grant(1n, 2);
  assert.equal(bench.clock.timerCount, 1);
  await bench.clock.advance(3000);
  assert.equal(bench.clock.timerCount, 0);
});

for (const [electionMs, heartbeatMs, expected] of [
  [1000, 100, 2],
  [5000, 500, 8],
  [1000, 300, 2],
] as const) {
  test(`computes the minimum TTL for election timeout ${electionMs} ms, heartbeat ${heartbeatMs} ms`, () => {
    assert.equal(shortestTtl({ electionMs, heartbeatMs }), expected);
  });
}
