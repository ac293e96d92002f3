import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CallStats, MethodStats } from '../../../src/server/monitor/measure.ts';
import { createMetrics, type MetricsOptions } from '../../../src/server/monitor/metrics.ts';
import { Stats } from '../../../src/server/monitor/stats.ts';
import { KeyTally } from '../../../src/store/mvcc/key-change.ts';
import { healthyView } from './healthy-view.ts';

/** Metrics used by etcd-mixin (contrib/mixin in etcd 3.6), except peer metrics. */
const MIXIN = [
  'etcd_disk_backend_commit_duration_seconds_bucket',
  'etcd_disk_wal_fsync_duration_seconds_bucket',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_network_client_grpc_received_bytes_total',
  'etcd_network_client_grpc_sent_bytes_total',
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_proposals_pending',
  'etcd_server_quota_backend_bytes',
  'grpc_server_handled_total',
  'grpc_server_handling_seconds_bucket',
  'grpc_server_started_total',
  'process_resident_memory_bytes',
];

function options(change: Partial<MetricsOptions> = {}): MetricsOptions {
  const calls = new CallStats();
  calls.methods.push(new MethodStats('/etcdserverpb.KV/Put', 'unary'));
  calls.methods.push(new MethodStats('/etcdserverpb.Watch/Watch', 'bidi_stream'));
  return { stats: new Stats(), calls, view: healthyView(), isExtensive: true, ...change };
}

/** Returns the values by name and labels. */
async function samples(from: MetricsOptions): Promise<Map<string, number>> {
  const lines = (await createMetrics(from).text()).split('\n').filter((line) => /^[a-z]/.test(line));
  return new Map(
    lines.map((line) => {
      const space = line.lastIndexOf(' ');
      return [line.slice(0, space), Number(line.slice(space + 1))];
    }),
  );
}

test('exports every metric that etcd-mixin uses', async () => {
  const names = new Set([...(await samples(options())).keys()].map((key) => key.replace(/\{.*/, '')));
  assert.deepEqual(
    MIXIN.filter((name) => !names.has(name)),
    [],
  );
});

test('reads values at scrape time', async () => {
  const tally = new KeyTally();
  const from = options({ view: healthyView({ tally }) });
  const metrics = createMetrics(from);
  assert.match(await metrics.text(), /^etcd_mvcc_put_total 0$/m);
  tally.puts += 3;
  from.stats.disk.walWriteBytes = 4096;
  from.stats.disk.openViews = 2;
  const text = await metrics.text();
  assert.match(text, /^etcd_mvcc_db_open_read_transactions 2$/m);
  assert.match(text, /^etcd_mvcc_put_total 3$/m);
  assert.match(text, /^etcd_disk_wal_write_bytes_total 4096$/m);
  assert.match(await metrics.text(), /^etcd_mvcc_put_total 3$/m);
});

test('exports the server state with labels', async () => {
  const view = healthyView({ alarms: [{ memberId: 10n, type: 'NOSPACE' }] });
  const found = await samples(options({ view }));
  const expected: Record<string, number> = {
    etcd_server_has_leader: 1,
    etcd_server_proposals_committed_total: 12,
    etcd_server_proposals_applied_total: 11,
    etcd_mvcc_db_total_size_in_use_in_bytes: 16_384,
    etcd_debugging_mvcc_current_revision: 7,
    etcd_debugging_mvcc_compact_revision: 3,
    'etcd_server_id{server_id="8e9e05c52164694d"}': 1,
    'etcd_server_version{server_version="3.6.18"}': 1,
    'etcd_cluster_version{cluster_version="3.6"}': 1,
    'etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="a"}': 1,
  };
  for (const [key, value] of Object.entries(expected)) assert.equal(found.get(key), value, key);
});

test('stops exporting a cleared alarm', async () => {
  const view = healthyView({ alarms: [{ memberId: 10n, type: 'NOSPACE' }] });
  const metrics = createMetrics(options({ view }));
  assert.match(await metrics.text(), /^etcd_debugging_server_alarms\{/m);
  view.alarms = [];
  assert.doesNotMatch(await metrics.text(), /^etcd_debugging_server_alarms\{/m);
});

test("exports cumulative histograms with etcd's bounds", async () => {
  const from = options();
  for (const seconds of [0.0005, 0.003, 20]) from.stats.disk.walFsync.observe(seconds);
  const found = await samples(from);
  const name = 'etcd_disk_wal_fsync_duration_seconds';
  const bounds = [...found.keys()].filter((key) => key.startsWith(`${name}_bucket`));
  assert.equal(bounds.length, 15);
  assert.equal(found.get(`${name}_bucket{le="0.001"}`), 1);
  assert.equal(found.get(`${name}_bucket{le="0.004"}`), 2);
  assert.equal(found.get(`${name}_bucket{le="8.192"}`), 2);
  assert.equal(found.get(`${name}_bucket{le="+Inf"}`), 3);
  assert.equal(found.get(`${name}_count`), 3);
  assert.equal(found.get(`${name}_sum`), 20.0035);
});

test('exports calls by method and code, and durations only in extensive mode', async () => {
  const from = options();
  const [put] = from.calls.methods;
  put!.started = 5;
  put!.handled[0] = 3;
  put!.handled[1] = 1;
  put!.handled[8] = 1;
  put!.seconds.observe(0.02);
  from.calls.clientVersions.set('3.6', { unary: 5, stream: 0 });
  const found = await samples(from);
  const labels = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  assert.equal(found.get(`grpc_server_started_total{${labels}}`), 5);
  assert.equal(found.get(`grpc_server_handled_total{grpc_code="OK",${labels}}`), 3);
  assert.equal(found.get(`grpc_server_handled_total{grpc_code="Canceled",${labels}}`), 1);
  assert.equal(found.get(`grpc_server_handled_total{grpc_code="ResourceExhausted",${labels}}`), 1);
  assert.equal(found.get(`grpc_server_handled_total{grpc_code="Unavailable",${labels}}`), 0);
  assert.equal(found.get(`grpc_server_handling_seconds_bucket{${labels},le="0.025"}`), 1);
  assert.equal(found.get('etcd_server_client_requests_total{client_api_version="3.6",type="unary"}'), 5);
  const basic = [...(await samples({ ...from, isExtensive: false })).keys()];
  assert.ok(!basic.some((key) => key.startsWith('grpc_server_handling_seconds')));
});

test('uses a separate registry for each server', async () => {
  const of = (ranges: number): MetricsOptions =>
    options({ view: healthyView({ tally: Object.assign(new KeyTally(), { ranges }) }) });
  const [a, b] = [of(1), of(2)];
  const [first, second] = [createMetrics(a), createMetrics(b)];
  assert.match(await first.text(), /^etcd_mvcc_range_total 1$/m);
  assert.match(await second.text(), /^etcd_mvcc_range_total 2$/m);
});

test('exports apply durations by operation and success', async () => {
  const from = options();
  from.stats.writes.applied('put', { isDone: true, tookMs: 0.15 });
  from.stats.writes.applied('put', { isDone: false, tookMs: 3 });
  const found = await samples(from);
  const name = 'etcd_server_apply_duration_seconds';
  const done = 'op="Put",success="true",version="v3"';
  assert.equal(found.get(`${name}_bucket{${done},le="0.0001"}`), 0);
  assert.equal(found.get(`${name}_bucket{${done},le="0.0002"}`), 1);
  assert.equal(found.get(`${name}_count{op="Put",success="false",version="v3"}`), 1);
});

test('shares one result between concurrent scrapes', async () => {
  let looks = 0;
  const view = healthyView();
  Object.defineProperty(view, 'keyCount', { get: () => ++looks });
  const metrics = createMetrics(options({ view }));
  const texts = await Promise.all(Array.from({ length: 100 }, () => metrics.text()));
  assert.equal(new Set(texts).size, 1);
  await metrics.text();
  assert.equal(looks, 2);
});

test('exports password, login and token counters', async () => {
  const from = options({ tokens: { count: 5 } });
  const { access } = from.stats;
  Object.assign(access.passwords, { pending: 1, refused: 2, failed: 3 });
  access.loginsFailed = 4;
  access.tokensRefused.signature = 6;
  const found = await samples(from);
  const expected: Record<string, number> = {
    etcdkit_password_jobs: 1,
    etcdkit_password_jobs_refused_total: 2,
    etcdkit_password_jobs_failed_total: 3,
    etcdkit_logins_failed_total: 4,
    etcdkit_tokens: 5,
    'etcdkit_tokens_refused_total{reason="signature"}': 6,
    'etcdkit_tokens_refused_total{reason="unknown"}': 0,
  };
  for (const [key, value] of Object.entries(expected)) assert.equal(found.get(key), value, key);
});
