/**
 * Plain counters that are passed to each component when it is created. `metrics.ts` reads them at scrape time.
 * Histogram buckets match etcd's.
 */
import type { RequestName } from '../../format/proto/request.ts';
import { AccessStats } from '../auth/access-stats.ts';
import { HandshakeStats } from '../transport/secure.ts';
import { doublingBounds, Durations, Histogram } from './histogram.ts';

/** Returns a histogram of seconds, from 1 ms to 8 s. */
const diskSeconds = (): Histogram => new Histogram(doublingBounds(0.001, 14));

/** Counters for proposing and applying requests. */
export class WriteStats {
  /** Number of unfinished proposals. */
  pending = 0;
  failed = 0;
  /** Changes that took longer to apply than `--warning-apply-duration`. */
  slowApplies = 0;
  /** Apply durations in seconds, by request name and success. */
  readonly applies = new Map<string, { op: string; isDone: boolean; seconds: Histogram }>();
  /** Number of times this member became leader: once per start. */
  leaderChanges = 0;

  /** Records an applied request. `op` is the name of one of etcd's request types. */
  applied(op: string, { isDone, tookMs }: { isDone: boolean; tookMs: number }): void {
    const key = isDone ? op : `-${op}`;
    let known = this.applies.get(key);
    if (!known) {
      known = { op, isDone, seconds: new Histogram(doublingBounds(0.0001, 20)) };
      this.applies.set(key, known);
    }
    known.seconds.observe(tookMs / 1000);
  }
}

/** Durations of requests, without decoding and encoding. */
export class RequestStats {
  /** Time to read a range from the store. */
  readonly ranges = new Durations(doublingBounds(0.0001, 20));
  /** Time to answer a request, by the name of its type. */
  readonly types = new Map<string, Durations>();

  of(type: RequestName | 'readonlyTxn' | undefined): Durations {
    const name = type ?? 'unknown';
    return this.types.getOrInsertComputed(name, () => new Durations(doublingBounds(0.001, 14)));
  }
}

export class CompactionStats {
  /** Duration of each compaction step. Requests are blocked while a step runs. */
  readonly pauseMs = new Histogram(doublingBounds(1, 13));
  /** Duration from the first step to the last. */
  readonly totalMs = new Histogram(doublingBounds(100, 14));
  /** Number of records removed. */
  records = 0;
  /** Unix time of the last compaction, or 0. */
  lastSeconds = 0;
}

export class WatchStats {
  streams = 0;
  /** Number of events sent. */
  events = 0;
}

/** Counters for the WAL, the database and snapshots. Durations are in seconds. */
export class DiskStats {
  readonly walFsync = diskSeconds();
  readonly walWrite = diskSeconds();
  walWriteBytes = 0;
  readonly backendCommit = diskSeconds();
  readonly backendDefrag = new Histogram(doublingBounds(0.1, 13));
  isDefragmenting = false;
  /** Number of open views of the database. Each backup and each hash holds one. */
  openViews = 0;
  /** Time to send a backup to a client. */
  readonly backendSnapshot = new Histogram(doublingBounds(0.01, 17));
  /** Time to sync a `.snap` file. */
  readonly snapFsync = diskSeconds();
  readonly hash = new Histogram(doublingBounds(0.01, 15));
  readonly hashRevision = new Histogram(doublingBounds(0.01, 15));
}

/** Results of `/health`, `/livez` and `/readyz`. */
export class HealthStats {
  successes = 0;
  failures = 0;
  /** Results by check name, such as `livez/serializable_read`. */
  readonly checks = new Map<string, { isGood: boolean; success: number; error: number }>();
}

/** All counters except those for calls (see `measure.ts`). */
export class Stats {
  readonly writes = new WriteStats();
  readonly requests = new RequestStats();
  readonly compaction = new CompactionStats();
  readonly watch = new WatchStats();
  /** Granted lease TTLs. */
  readonly leaseTtlSeconds = new Histogram(doublingBounds(1, 24));
  readonly disk = new DiskStats();
  readonly health = new HealthStats();
  readonly access = new AccessStats();
  readonly handshakes = new HandshakeStats();
}
