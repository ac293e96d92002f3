import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { type ConfigVerdict, judgeConfigFile } from '../../../src/host/settings/version-check.ts';
import type { Version } from '../../../src/store/versions.ts';
import { scratch } from '../../support/scratch.ts';

function judge(t: TestContext, to: Version, lines: readonly string[]): ConfigVerdict {
  const file = join(scratch(t), 'etcd.yml');
  writeFileSync(file, `${lines.join('\n')}\n`);
  return judgeConfigFile(file, to);
}

test('reports ignored, removable and fatal settings', (t) => {
  const lines = [
    'name: m1',
    'experimental-corrupt-check-time: 60000000000',
    'experimental-memory-mlock: false',
    'experimental-txn-mode-write-with-shared-buffer: true',
    "discovery: ''",
    'feature-gates: CompactHashCheck=true,Nope=true',
    'colour: red',
  ];
  const { findings } = judge(t, '3.7', lines);
  assert.deepEqual(
    findings.map(({ severity, where, hint }) => [severity, where.field, hint]),
    [
      ['lossy', 'experimental-corrupt-check-time', 'write corrupt-check-time instead'],
      ['note', 'experimental-memory-mlock', undefined],
      ['note', 'experimental-txn-mode-write-with-shared-buffer', undefined],
      ['note', 'discovery', undefined],
      ['note', 'colour', undefined],
      ['fatal', 'feature-gates', 'remove Nope from feature-gates'],
    ],
  );
});

const EFFECTS: ReadonlyArray<[to: Version, severities: string, ...lines: string[]]> = [
  ['3.6', 'note note note', "proxy: 'off'", 'proxy-failure-wait: 5000', 'proxy-read-timeout: 7'],
  ['3.6', 'note', 'proxy-dial-timeout: 1000'],
  ['3.6', 'lossy lossy', "proxy: 'on'", 'proxy-failure-wait: 5000'],
  ['3.6', 'lossy', 'enable-v2: true'],
  ['3.7', 'note', 'discovery-proxy: http://proxy'],
  ['3.7', 'lossy lossy', 'discovery: http://discovery', 'discovery-proxy: http://proxy'],
  ['3.7', 'note', 'experimental-distributed-tracing-address: collector:4317'],
  [
    '3.7',
    'lossy',
    'enable-distributed-tracing: true',
    'experimental-distributed-tracing-address: collector:4317',
  ],
  ['3.7', 'note', 'experimental-compact-hash-check-time: 5000000000'],
  [
    '3.7',
    'lossy',
    'feature-gates: CompactHashCheck=true',
    'experimental-compact-hash-check-time: 5000000000',
  ],
  [
    '3.7',
    'note note',
    'experimental-warning-apply-duration: 100000000',
    'experimental-corrupt-check-time: 0',
  ],
  ['3.7', 'lossy', 'experimental-warning-apply-duration: 200000000'],
  ['3.7', 'note', 'experimental-bootstrap-defrag-threshold-megabytes: 0'],
  ['3.7', 'lossy', 'experimental-txn-mode-write-with-shared-buffer: false'],
  ['3.5', 'note note', 'max-learners: 1', 'log-format: json'],
  ['3.5', 'lossy lossy', 'max-learners: 2', 'log-format: console'],
];

test('only notes an ignored setting that has its default value, or whose feature is off', (t) => {
  for (const [to, severities, ...lines] of EFFECTS) {
    const found = judge(t, to, lines).findings.map(({ severity }) => severity);
    assert.equal(found.join(' '), severities, lines.join(', '));
  }
});

test('rejects a Compose file, also one whose name is a valid setting', (t) => {
  const service = 'services: {etcd: {command: etcd --enable-v2}}';
  for (const lines of [[service], ['name: shop', service]])
    assert.throws(() => judge(t, '3.6', lines), { code: 'usage', message: /Compose/, hint: /^pass a file/ });
});

test('reads the quota and learner limit if the target version does', (t) => {
  const lines = ['quota-backend-bytes: 8589934592', 'max-learners: 3'];
  const newer = judge(t, '3.7', lines);
  assert.deepEqual([newer.quotaBytes, newer.learnersMax], [8589934592, 3]);
  const older = judge(t, '3.5', lines);
  assert.deepEqual([older.quotaBytes, older.learnersMax], [8589934592, undefined]);
  const silent = judge(t, '3.7', ['name: m1']);
  assert.deepEqual([silent.quotaBytes, silent.learnersMax], [undefined, undefined]);
});

test('rejects a file that no etcd version can read', (t) => {
  assert.throws(() => judge(t, '3.7', ['quota-backend-bytes: many']), { code: 'usage' });
  assert.throws(() => judgeConfigFile(join(scratch(t), 'none.yml'), '3.7'), { code: 'usage' });
});
