/** Adds the metrics of a slow member to a healthy cluster, so that no test depends on the disk of this machine. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { diagnose } from '../../../src/host/doctor/diagnosis.ts';
import { parseFacts } from '../../../src/host/doctor/saved-facts.ts';
import { parseTimings } from '../../../src/host/doctor/gather/timings.ts';
import { projectRoot } from '../../support/project.ts';

const HEALTHY = readFileSync(join(projectRoot(), 'test/host/doctor/states/kubeadm-healthy.json'), 'utf8');
const START_SECONDS = 1.7e9;
const HOUR = 3600;

/** Numbers of syncs by their milliseconds. */
type Syncs = Record<number, number>;

interface Run {
  wal?: Syncs;
  commits?: Syncs;
  leaderCount?: number;
  moveCount?: number;
  seconds?: number;
}

/** Returns a histogram with the buckets of etcd, in the number format of Go. */
function histogram(name: string, syncs: Syncs): string[] {
  const countUpTo = (boundMs: number): string =>
    Object.entries(syncs)
      .reduce((sum, [ms, count]) => sum + (Number(ms) <= boundMs ? count : 0), 0)
      .toExponential();
  const bounds = Array.from({ length: 14 }, (_, power) => 2 ** power);
  return [
    ...bounds.map((ms) => `${name}_bucket{le="${ms / 1000}"} ${countUpTo(ms)}`),
    `${name}_bucket{le="+Inf"} ${countUpTo(Infinity)}`,
    `${name}_count ${countUpTo(Infinity)}`,
  ];
}

/** Returns the proofs of all warnings, if the first peer has had this run. */
function warningsAfter({
  wal = {},
  commits = {},
  leaderCount = 1,
  moveCount = 0,
  seconds = 3 * HOUR,
}: Run): string[] {
  const metrics = [
    ...histogram('etcd_disk_backend_commit_duration_seconds', commits),
    ...histogram('etcd_disk_wal_fsync_duration_seconds', wal),
    `grpc_server_handled_total{grpc_code="OK",grpc_method="MoveLeader",grpc_type="unary"} ${moveCount}`,
    `etcd_server_leader_changes_seen_total ${leaderCount}`,
    `process_start_time_seconds ${START_SECONDS.toExponential()}`,
  ];
  const facts = parseFacts(HEALTHY, 'healthy');
  facts.peers[0]!.status!.timings = parseTimings(metrics.join('\n'), 1000 * (START_SECONDS + seconds));
  const { warnings } = diagnose(parseFacts(JSON.stringify({ facts }), 'slow'));
  return warnings.flatMap(({ id, proof }) => proof.map((line) => `${id}: ${line}`));
}

test('names the figure, the member and the period of slow syncs', () => {
  assert.deepEqual(warningsAfter({ wal: { 1: 9800, 50: 200 }, commits: { 100: 1000 } }), [
    'slow-disk: h2: the 99th percentile of 10,000 WAL syncs in the 3 hours since its start is about 48 ms, and the limit is 10 ms',
    'slow-disk: h2: the 99th percentile of 1,000 commits in the 3 hours since its start is about 127 ms, and the limit is 25 ms',
  ]);
});

test('reports syncs beyond the last bucket with its bound', () => {
  assert.match(warningsAfter({ wal: { 20_000: 10 } })[0]!, /about 8,192 ms/);
});

test('names frequent leader changes', () => {
  assert.deepEqual(warningsAfter({ leaderCount: 5, seconds: 600 }), [
    'leader-changes: h2 has seen 4 changes in the 10 minutes since its start',
  ]);
});

const HARMLESS: Record<string, Run> = {
  'a member without syncs': {},
  'a few slow syncs at a start': { wal: { 1: 20, 1500: 9 }, commits: { 200: 5 }, seconds: 20 },
  'fewer than 1 % of slow syncs': { wal: { 4: 2_000_000, 500: 15_000 } },
  'commits that would be too slow only for the WAL': { commits: { 15: 1000 } },
  'a rolling restart': { leaderCount: 3, seconds: 300 },
  'moves of the leadership on request': { leaderCount: 5, moveCount: 3, seconds: 600 },
  'one leader change a week': { leaderCount: 5, seconds: 30 * 24 * HOUR },
};
for (const [name, run] of Object.entries(HARMLESS))
  test(`does not warn about ${name}`, () => assert.deepEqual(warningsAfter(run), []));
