import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findBackupTimeMs, findDataTimeMs, isTooOld, judgeAges } from '../../src/backups/age.ts';
import { catalog, CLOCK_SKEW_MS } from '../../src/backups/catalog.ts';
import type { BackupName } from '../../src/backups/name.ts';
import { backupName } from '../support/backup-names.ts';
import { DAY_MS } from './histories.ts';

const nowMs = Date.UTC(2026, 0);
const LIMIT = { nowMs, maxAgeMs: DAY_MS };
const OLD_MS = nowMs - 9 * DAY_MS;

test('a time is too old beyond the limit, in the future, and if it is unknown', () => {
  for (const timeMs of [nowMs - DAY_MS, nowMs + CLOCK_SKEW_MS]) assert.equal(isTooOld(timeMs, LIMIT), false);
  for (const timeMs of [nowMs - DAY_MS - 1, nowMs + CLOCK_SKEW_MS + 1, undefined])
    assert.equal(isTooOld(timeMs, LIMIT), true);
});

test('a backup is as old as the oldest of its file, its name and its data', () => {
  for (const [path, modifiedMs, expected] of [
    [backupName({ timeMs: OLD_MS }), nowMs, OLD_MS],
    [backupName({ timeMs: nowMs }), OLD_MS, OLD_MS],
    [backupName({ timeMs: nowMs + DAY_MS }), nowMs, nowMs + DAY_MS],
    [`etcd-snapshot-node-${OLD_MS / 1000}`, nowMs, OLD_MS],
    [`Incr-00000001-00000002-${OLD_MS / 1000}`, nowMs, OLD_MS],
    ['plain.db', OLD_MS, OLD_MS],
  ] as const)
    assert.equal(findBackupTimeMs({ path, modifiedMs }, nowMs), expected, path);
  const writtenAt = (timeMs: number) => ({ lastWriteAt: new Date(timeMs).toISOString() });
  assert.equal(findDataTimeMs(nowMs, writtenAt(OLD_MS)), OLD_MS);
  assert.equal(findDataTimeMs(OLD_MS, writtenAt(nowMs)), OLD_MS);
});

test('a folder is too old while any cluster lacks a recent usable backup', () => {
  const recent = { source: 'recent', timeMs: nowMs };
  const stopped = { source: 'stopped', timeMs: OLD_MS };
  const rows: Array<[string, Array<Partial<BackupName>>, boolean]> = [
    ['a second job of the cluster', [stopped, recent], false],
    ['a second job among others', [stopped, recent, { ...recent, source: 'b', clusterId: 8n }], false],
    [
      'a job that went on after a restore',
      [stopped, { ...recent, timeMs: OLD_MS }, { ...recent, clusterId: 8n }],
      false,
    ],
    ['a job of another cluster', [stopped, { ...recent, clusterId: 8n }], true],
    ['one of two stopped jobs', [stopped, { ...stopped, source: 'b', clusterId: 8n }, recent], true],
    ['a damaged backup', [stopped, { ...recent, mark: 'damaged' }], true],
    ['an unchecked backup', [stopped, { ...recent, mark: 'unchecked' }], true],
  ];
  for (const [what, names, expected] of rows) {
    const all = catalog(
      names.map((name) => ({ path: backupName(name) })),
      nowMs,
    );
    assert.equal(judgeAges(all, LIMIT).isTooOld, expected, what);
  }
});
