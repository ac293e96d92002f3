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
