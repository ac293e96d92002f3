/**
 * Tracks lease expiry and proposes revocations. The state machine owns the leases and reports each grant, revocation
 * and checkpoint. etcd v3.6 server/lease/lessor.go.
 * A lease must never expire early, so lease time advances only while this process runs. A gap between two clock
 * readings (the process was suspended or busy) counts as at most one second. The first tick after a gap expires no
 * leases, so that pending keepalives are read first.
 */
import type { LeaseCheckpointRequest } from '../format/proto/rpcpb.ts';
import type { Leases } from '../store/apply/leases.ts';
import type { Signature } from '../store/apply/permissions.ts';
import type { Clock } from './clock.ts';
import type { Core, Log } from './core.ts';
import { Deadlines } from './deadlines.ts';
import { etcdError } from './rpc-errors.ts';

/** The state machine's leases and their change callbacks. */
export type LeaseTable = Pick<Leases, 'list' | 'get' | 'onGrant' | 'onRevoke' | 'onCheckpoint'>;

export interface LessorOptions {
  leases: LeaseTable;
  propose: Core['propose'];
  /**
   * Returns the signature for requests that revoke expired leases. The server signs these requests itself, so that user
   * permissions cannot block them.
   */
  ownSignature?: () => Signature | undefined;
  clock: Clock;
  log: Log;
  /** Extra time that every lease gets at startup: one election timeout. */
  extensionMs: number;
  /** Whether to checkpoint the remaining TTL of long leases every five minutes. Off by default in etcd 3.6. */
  isCheckpointing?: boolean;
}

/** Lease counters since startup, for metrics. */
export interface LeaseCounts {
  granted: number;
  renewed: number;
  revoked: number;
  /** Revocations caused by expiry. */
  expired: number;
}

/** Granted and remaining TTL of a lease, in seconds. */
export interface LeaseStanding {
  grantedTtl: number;
  ttl: number;
}

const SECOND_MS = 1000;
const TICK_MS = 500;
const GAP_MAX_MS = 1000;
const REVOKES_A_SECOND = 1000;
const REVOKES_PENDING_MAX = (REVOKES_A_SECOND * TICK_MS) / SECOND_MS;
/**
 * Maximum number of leases scheduled to expire per second after startup. It is lower than the revocation rate, so that
 * a mass expiry leaves capacity for other revocations.
 */
const EXPIRIES_A_SECOND = (REVOKES_A_SECOND * 3) / 4;
/** Delay before a revocation is retried. It equals etcd's request timeout: 5 s plus two election timeouts. */
const REVOKE_RETRY_MS = 7000;
const CHECKPOINT_SECONDS = 5 * 60;
const CHECKPOINTS_A_PROPOSAL = 1000;

/** Returns the minimum TTL in seconds: 1.5 election timeouts, rounded down to whole heartbeats. */
export function shortestTtl({
  electionMs,
  heartbeatMs,
}: {
  electionMs: number;
  heartbeatMs: number;
}): number {
  const ticks = Math.floor(electionMs / heartbeatMs);
  return Math.ceil((Math.floor((3 * ticks) / 2) * heartbeatMs) / SECOND_MS);
}

export class Lessor {
  readonly counts: LeaseCounts = { granted: 0, renewed: 0, revoked: 0, expired: 0 };
  readonly #options: LessorOptions;
  readonly #expiries = new Deadlines();
  readonly #checkpoints = new Deadlines();
  /** Revocations in progress. The promises never reject. */
  readonly #revoking = new Map<bigint, Promise<void>>();
  /** Leases that never expire. */
  #frozen = new Set<bigint>();
  #state: 'still' | 'running' | 'stopped' = 'still';
  /** Elapsed lease time in milliseconds. */
  #time = 0;
  #seenAt: number;
  #armedAt = 0;
  #isLateTickSkipped = false;
  #cancelTick: (() => void) | undefined;

  /** Creates a lessor whose leases do not expire until `start` is called. */
  constructor(options: LessorOptions) {
    this.#options = options;
    this.#seenAt = options.clock.now();
    options.leases.onGrant = (id) => this.#granted(id);
    options.leases.onRevoke = (id) => this.#revoked(id);
    options.leases.onCheckpoint = (id) => this.#checkpointed(id);
  }

  /** Starts the lease countdowns. Each lease resumes from its last checkpoint, or from its full TTL if it has none. */
  start(): void {
    this.#state = 'running';
    const now = this.#now() + this.#options.extensionMs;
    const starts = this.#options.leases
      .list()
      .map((id) => ({ id, at: now + this.#left(id) * SECOND_MS }))
      .sort((a, b) => a.at - b.at);
    for (const [i, lease] of starts.entries()) {
      const earlier = starts[i - EXPIRIES_A_SECOND];
      if (earlier) lease.at = Math.max(lease.at, earlier.at + SECOND_MS);
      this.#expiries.set(lease.id, lease.at);
      this.#scheduleCheckpoint(lease.id);
    }
    this.#arm();
  }

  /** Like `start`, but only leases that are granted from now on expire. */
  startFrozen(): void {
    this.#state = 'running';
    this.#frozen = new Set(this.#options.leases.list());
  }

  stop(): void {
    this.#state = 'stopped';
    this.#cancelTick?.();
    this.#expiries.clear();
    this.#checkpoints.clear();
  }

  #granted(id: bigint): void {
    this.counts.granted++;
    if (this.#state !== 'running') return;
    this.#refresh(id);
    this.#scheduleCheckpoint(id);
  }

  #revoked(id: bigint): void {
    this.counts.revoked++;
    this.#frozen.delete(id);
    this.#expiries.delete(id);
    this.#checkpoints.delete(id);
  }

  #checkpointed(id: bigint): void {
    if (this.#state === 'running') this.#scheduleCheckpoint(id);
  }

  /** Returns a lease's TTLs, or undefined if the lease does not exist. */
  standing(id: bigint): LeaseStanding | undefined {
    const times = this.#options.leases.get(id);
    if (!times) return undefined;
    const at = this.#expiries.at(id);
    if (at !== undefined) return { grantedTtl: times.ttl, ttl: Math.trunc((at - this.#now()) / SECOND_MS) };
    return { grantedTtl: times.ttl, ttl: this.#revoking.has(id) ? 0 : this.#left(id) };
  }

  /** Returns all lease ids in order of expiry. */
  inOrder(): bigint[] {
    const timed = [...this.#revoking.keys(), ...this.#expiries.inOrder()];
    const isTimed = new Set(timed);
    return [...timed, ...this.#options.leases.list().filter((id) => !isTimed.has(id))].filter(
      (id) => this.#options.leases.get(id) !== undefined,
    );
  }

  /**
   * Resets a lease to its full TTL and returns that TTL in seconds, or 0 if the lease no longer exists. If the lease is
   * being revoked, waits for the revocation first. Unlike in etcd, an expired lease can be renewed until its revocation
   * starts, and a checkpoint never shortens a renewed lease.
   */
  async renew(id: bigint): Promise<number> {
    if (this.#state === 'still' || this.#frozen.has(id)) return this.#options.leases.get(id)?.ttl ?? 0;
    await this.#revoking.get(id);
    if ((this.#options.leases.get(id)?.remainingTtl ?? 0) > 0) {
      await this.#options.propose({ leaseCheckpoint: { checkpoints: [{ id, remainingTtl: 0n }] } });
      await this.#revoking.get(id);
    }
    // The lessor may have been stopped during the wait.
    if (this.#state === 'stopped') throw etcdError('etcdserver: server stopped');
    const times = this.#options.leases.get(id);
    if (!times) return 0;
    this.#refresh(id);
    this.counts.renewed++;
    return times.ttl;
  }

  #now(): number {
    const seenAt = this.#options.clock.now();
    this.#time += Math.min(Math.max(seenAt - this.#seenAt, 0), GAP_MAX_MS);
    this.#seenAt = seenAt;
    return this.#time;
  }

  /** Returns the checkpointed TTL in seconds, or the full TTL if there is no checkpoint. */
  #left(id: bigint): number {
    const times = this.#options.leases.get(id);
    return times ? times.remainingTtl || times.ttl : 0;
  }

  #refresh(id: bigint): void {
    this.#expiries.set(id, this.#now() + this.#left(id) * SECOND_MS);
    this.#arm();
  }

  #arm(): void {
    if (this.#cancelTick || this.#expiries.size === 0) return;
    this.#armedAt = this.#options.clock.now();
    this.#cancelTick = this.#options.clock.after(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    this.#cancelTick = undefined;
    if (this.#state !== 'running') return;
    const gapMs = this.#options.clock.now() - this.#armedAt;
    const now = this.#now();
    // Skip a tick that runs late, so that pending keepalives are read first. Never skip two ticks in a row, because an
    // overloaded server must still revoke leases.
    this.#isLateTickSkipped = gapMs > GAP_MAX_MS && !this.#isLateTickSkipped;
    if (this.#isLateTickSkipped) {
      this.#options.log.warn({ 'gap-ms': Math.round(gapMs) }, 'lease expiry check was delayed');
    } else {
      this.#revokeDue(now);
      this.#checkpointDue(now);
    }
    this.#arm();
  }

  #revokeDue(now: number): void {
    while (this.#revoking.size < REVOKES_PENDING_MAX) {
      const id = this.#expiries.takeDue(now);
      if (id === undefined) return;
      this.#revoking.set(
        id,
        Promise.resolve().then(() => this.#revoke(id)),
      );
    }
  }

  async #revoke(id: bigint): Promise<void> {
    try {
      await this.#options.propose({ leaseRevoke: { id }, header: this.#options.ownSignature?.() });
      this.counts.expired++;
    } catch (error) {
      if (this.#state !== 'running' || !this.#options.leases.get(id)) return;
      this.#options.log.warn({ 'lease-id': hex(id), error }, 'failed to revoke lease');
      this.#expiries.set(id, this.#now() + REVOKE_RETRY_MS);
    } finally {
      this.#revoking.delete(id);
      if (this.#state === 'running') this.#arm();
    }
  }

  #scheduleCheckpoint(id: bigint): void {
    if (this.#options.isCheckpointing && this.#left(id) > CHECKPOINT_SECONDS)
      this.#checkpoints.set(id, this.#now() + CHECKPOINT_SECONDS * SECOND_MS);
  }

  #checkpointDue(now: number): void {
    const due: LeaseCheckpointRequest['checkpoints'] = [];
    for (let id = this.#checkpoints.takeDue(now); id !== undefined; id = this.#checkpoints.takeDue(now)) {
      const left = Math.ceil(((this.#expiries.at(id) ?? now) - now) / SECOND_MS);
      if (left <= 0) continue;
      // The lease was just renewed, so there is nothing to checkpoint yet.
      if (left >= this.#options.leases.get(id)!.ttl) this.#scheduleCheckpoint(id);
      else due.push({ id, remainingTtl: BigInt(left) });
    }
    for (let start = 0; start < due.length; start += CHECKPOINTS_A_PROPOSAL)
      void this.#checkpoint(due.slice(start, start + CHECKPOINTS_A_PROPOSAL));
  }

  async #checkpoint(checkpoints: LeaseCheckpointRequest['checkpoints']): Promise<void> {
    try {
      await this.#options.propose({ leaseCheckpoint: { checkpoints } });
    } catch (error) {
      this.#options.log.debug({ error }, 'failed to checkpoint leases');
      for (const { id } of checkpoints) this.#checkpointed(id);
    }
  }
}

function hex(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0');
}
