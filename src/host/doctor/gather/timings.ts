/** Reads the sync times and the leader changes from the text of etcd's `/metrics`. */
import { P99_MS_MAX } from '../../sync-limits.ts';
import type { MemberStatus } from '../facts.ts';

type Timings = NonNullable<MemberStatus['timings']>;
type Syncs = Timings['syncs'][number];

/** The number of observations up to a bound. */
interface Bucket {
  boundMs: number;
  count: number;
}

const HISTOGRAMS = {
  WAL: 'etcd_disk_wal_fsync_duration_seconds',
  database: 'etcd_disk_backend_commit_duration_seconds',
};
const LEADER_MOVES = String.raw`grpc_server_handled_total\{grpc_code="OK",grpc_method="MoveLeader"\S*`;
/** etcd logs a warning for a sync that takes a second. The next bucket of its histogram ends here. */
const STALL_MS = 1024;

/** Returns 0 for a metric that is missing or is not a count. */
function readValue(metrics: string, name: string): number {
  const value = Math.round(Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(metrics)?.[1]));
  return Number.isSafeInteger(value) ? Math.max(value, 0) : 0;
}

export function parseTimings(metrics: string, nowMs: number): Timings {
  const startSeconds = readValue(metrics, 'process_start_time_seconds');
  return {
    uptimeSeconds: startSeconds && Math.max(Math.round(nowMs / 1000) - startSeconds, 0),
    // The counter includes the first leader.
    leaderChangeCount: Math.max(readValue(metrics, 'etcd_server_leader_changes_seen_total') - 1, 0),
    leaderMoveCount: readValue(metrics, LEADER_MOVES),
    syncs: (['WAL', 'database'] as const).map((part) => parseSyncs(metrics, part)),
  };
}

function parseSyncs(metrics: string, part: Syncs['part']): Syncs {
  const rows = metrics.matchAll(new RegExp(`^${HISTOGRAMS[part]}_bucket\\{le="([\\d.]+)"\\} (\\S+)$`, 'gm'));
  const buckets = Array.from(rows, ([, le, count]) => ({ boundMs: 1000 * Number(le), count: Number(count) }));
  const valid = buckets.filter(({ boundMs, count }) => boundMs >= 0 && Number.isSafeInteger(count));
  const count = valid.length > 0 ? readValue(metrics, `${HISTOGRAMS[part]}_count`) : 0;
  const countAbove = (limitMs: number): number =>
    Math.max(count - (valid.findLast(({ boundMs }) => boundMs <= limitMs)?.count ?? 0), 0);
  return {
    part,
    count,
    p99Ms: count && Math.round(quantileOf(valid, 0.99 * count)),
    slowCount: countAbove(P99_MS_MAX[part]),
    stallCount: countAbove(STALL_MS),
  };
}

/** Interpolates within a bucket, as `histogram_quantile` of Prometheus does. Beyond the last one, returns its bound. */
function quantileOf(buckets: readonly Bucket[], rank: number): number {
  const at = buckets.findIndex(({ count }) => count >= rank);
  if (at < 0) return buckets.at(-1)!.boundMs;
  const [lower = { boundMs: 0, count: 0 }, upper] = [buckets[at - 1], buckets[at]!];
  const share = (rank - lower.count) / (upper.count - lower.count);
  return lower.boundMs + share * (upper.boundMs - lower.boundMs);
}
