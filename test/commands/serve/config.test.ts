import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildConfig, logSettings } from '../../../src/commands/serve/config.ts';
import { collectSettings, type SettingNote } from '../../../src/commands/serve/settings.ts';
import { defaultConfig, type ServerConfig } from '../../../src/server/config.ts';

type Texts = Record<string, string>;

function configure(flags: Texts, defaultHost?: string): { config: ServerConfig; notes: SettingNote[] } {
  const { settings, notes } = collectSettings({ flags: new Map(Object.entries(flags)), environment: {} });
  return { config: buildConfig(settings, { defaultHost, lockTimeoutMs: 10_000 }, notes), notes };
}

const configured = (flags: Texts, defaultHost?: string): ServerConfig => configure(flags, defaultHost).config;

test('returns the default configuration without flags', () => {
  assert.deepEqual(configured({}), defaultConfig());
});

test('applies each flag to the configuration', () => {
  const cases: [Texts, Partial<ServerConfig>][] = [
    [{ 'quota-backend-bytes': '0' }, { quotaBytes: 2 ** 31 }],
    [{ 'quota-backend-bytes': '-1' }, { quotaBytes: -1 }],
    [{ 'snapshot-count': '0' }, { snapshotCount: 10_000 }],
    [
      { 'snapshot-count': '7', 'max-wals': '0' },
      { snapshotCount: 7, walsMax: 0 },
    ],
    [
      { 'backend-batch-interval': '5ms', 'backend-batch-limit': '9' },
      { backendBatchIntervalMs: 5, backendBatchLimit: 9 },
    ],
    [{ 'auto-compaction-retention': '1' }, { autoCompaction: { mode: 'periodic', retentionMs: 3_600_000 } }],
    [{ 'auto-compaction-retention': '5m' }, { autoCompaction: { mode: 'periodic', retentionMs: 300_000 } }],
    [{ 'auto-compaction-retention': '0' }, { autoCompaction: undefined }],
    [{ 'auto-compaction-mode': 'revision' }, { autoCompaction: undefined }],
    [
      { 'auto-compaction-mode': 'revision', 'auto-compaction-retention': '1000' },
      { autoCompaction: { mode: 'revision', retention: 1000 } },
    ],
    [{ emulate: '3.5' }, { emulate: '3.5' }],
    [{ 'max-pending-logins': '50' }, { pendingLoginsMax: 50 }],
    [{ 'no-lock': 'true' }, { noLock: true }],
    [{ metrics: 'extensive' }, { isMetricsExtensive: true }],
    [{ 'feature-gates': 'LeaseCheckpoint=true,LeaseCheckpointPersist=true' }, { isLeaseCheckpointed: true }],
    [{ 'host-whitelist': 'a,b' }, { hostWhitelist: ['a', 'b'] }],
    [{ 'log-level': 'panic' }, { log: { level: 'fatal', format: 'json', outputs: ['stderr'] } }],
    [
      { 'log-outputs': 'stdout,x.log', 'log-format': 'console' },
      { log: { level: 'info', format: 'console', outputs: ['stdout', 'x.log'] } },
    ],
    [{ 'log-outputs': '/dev/null' }, { log: { level: 'info', format: 'json', outputs: [] } }],
  ];
  for (const [flags, expected] of cases)
    assert.deepEqual(configured(flags), { ...defaultConfig(), ...expected }, JSON.stringify(flags));
});

test('derives the data directory and cluster from the member name', () => {
  const named = configured({ name: 'm1' });
  assert.deepEqual(named.target, {
    kind: 'member',
    dataDir: 'm1.etcd',
    walDir: undefined,
    isForcedNew: false,
  });
  assert.equal(named.firstStart.initialCluster, 'm1=http://localhost:2380');
  const placed = configured({ name: 'm1', 'initial-advertise-peer-urls': 'http://h:2,http://h:1' });
  assert.equal(placed.firstStart.initialCluster, 'm1=http://h:1,m1=http://h:2');
  const told = configured({ name: 'm1', 'initial-cluster': 'm1=http://x:1', 'data-dir': 'd' });
  assert.equal(told.firstStart.initialCluster, 'm1=http://x:1');
  assert.equal(told.target.kind === 'member' && told.target.dataDir, 'd');
});

test('configures a mount from the snapshot flags', () => {
  const { target, advertiseClientUrls } = configured({
    snapshot: 'b.db',
    rev: '7',
    'listen-client-urls': 'http://127.0.0.1:0',
  });
  assert.deepEqual(target, {
    kind: 'mount',
    path: 'b.db',
    walDir: undefined,
    revision: 7,
    until: undefined,
    backups: undefined,
    isScratch: false,
    isAuthSkipped: false,
  });
  assert.deepEqual(advertiseClientUrls, ['http://127.0.0.1:0']);
});

test('advertises this host when listening on all interfaces, as etcd does', () => {
  const flags = {
    'listen-client-urls': 'http://0.0.0.0:4001',
    'advertise-client-urls': 'http://localhost:2379',
    'listen-peer-urls': 'http://0.0.0.0:4002',
  };
  const { config, notes } = configure(flags, '10.0.0.9');
  assert.deepEqual(config.advertiseClientUrls, ['http://10.0.0.9:4001']);
  assert.deepEqual(config.peerUrls, ['http://10.0.0.9:4002']);
  assert.ok(notes.some((note) => note.message === 'detected default host for advertise'));
  assert.deepEqual(configured(flags).advertiseClientUrls, ['http://localhost:2379']);
  const own = { ...flags, 'advertise-client-urls': 'http://127.0.0.1:1' };
  assert.deepEqual(configured(own, '10.0.0.9').advertiseClientUrls, ['http://127.0.0.1:1']);
});

test('rejects conflicting and invalid settings with the messages of etcd', () => {
  const wrong: [Texts, string | RegExp][] = [
    [
      { 'listen-client-urls': 'http://127.0.0.1:1' },
      '--advertise-client-urls is required when --listen-client-urls is set explicitly',
    ],
    [{ 'advertise-client-urls': 'localhost' }, /^--advertise-client-urls: URL scheme must be http/],
    [{ 'auto-compaction-mode': 'hourly' }, 'unknown auto-compaction-mode "hourly"'],
    [{ 'auto-compaction-mode': '' }, 'undefined auto-compaction-mode'],
    [
      { 'auto-compaction-retention': '-5' },
      'error parsing CompactionRetention: time: missing unit in duration "-5"',
    ],
    [
      { 'auto-compaction-mode': 'revision', 'auto-compaction-retention': '5m' },
      '--auto-compaction-retention: "5m" is not a number of revisions',
    ],
    [{ emulate: '3.4' }, '--emulate takes 3.5, 3.6, 3.7, not "3.4"'],
    [{ metrics: 'all' }, '--metrics takes basic, extensive, not "all"'],
    [{ 'initial-cluster-state': 'old' }, '--initial-cluster-state takes new, existing, not "old"'],
    [{ 'max-concurrent-streams': '4294967296' }, '--max-concurrent-streams: does not fit into 32 bits'],
    [{ 'max-pending-logins': '0' }, /--max-pending-logins/],
    [{ rev: '5' }, '--rev: needs --snapshot'],
    [
      { snapshot: 'x', 'no-lock': 'true' },
      '--no-lock: cannot be combined with --snapshot, which selects the data to serve',
    ],
    [
      { snapshot: 'x', 'data-dir': 'y' },
      '--data-dir: cannot be combined with --snapshot, which selects the data to serve',
    ],
    [{ 'heartbeat-interval': '500' }, /^--election-timeout\[1000ms\] should be at least as 5 times/],
    [{ 'feature-gates': 'Nonsense=true' }, 'unrecognized feature gate: Nonsense'],
    [
      { 'feature-gates': 'StopGRPCServiceOnDefrag=true' },
      'feature gate StopGRPCServiceOnDefrag: this server keeps serving while it defragments',
    ],
    [
      { 'feature-gates': 'LeaseCheckpointPersist=true' },
      'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
    ],
    [{ logger: 'capnslog' }, '--logger=capnslog is removed in v3.5'],
    [{ logger: 'other' }, 'unknown logger option "other"'],
    [{ 'log-format': 'xml' }, 'unknown log format: xml, supported values json, console'],
    [{ 'log-level': 'loud' }, /^--log-level: takes debug, info, warn, error/],
    [{ 'log-outputs': 'default,x' }, 'multi logoutput for "default" is not supported yet'],
    [
      { 'log-outputs': 'systemd/journal' },
      '--log-outputs: this server cannot write to the socket of the journal',
    ],
  ];
  for (const [flags, message] of wrong)
    assert.throws(() => configure(flags), { message }, JSON.stringify(flags));
});

test('reads the log settings before validating the rest', () => {
  const flags = new Map([
    ['log-level', 'debug'],
    ['emulate', '9'],
  ]);
  assert.equal(logSettings(collectSettings({ flags, environment: {} }).settings).level, 'debug');
});
