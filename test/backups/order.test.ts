import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inOrderOfTime, isPostdated } from '../../src/backups/order.ts';
import { backupName } from '../support/backup-names.ts';

const NOW_MS = Date.UTC(2026, 2, 2, 12);
const LATEST_MS = NOW_MS + 5 * 60_000;
const OLD_MS = Date.UTC(2020, 0);

test('a time is in the future after five minutes, unless it is in the name from another writer', () => {
  for (const [path, modifiedMs, expected] of [
    [backupName({ timeMs: LATEST_MS }), OLD_MS, false],
    [backupName({ timeMs: LATEST_MS + 1 }), OLD_MS, true],
    [backupName({ timeMs: LATEST_MS + 1 }), LATEST_MS + 1, true],
    [backupName({ timeMs: OLD_MS }), LATEST_MS + 1, false],
    ['plain.db', LATEST_MS, false],
    ['plain.db', LATEST_MS + 1, true],
    ['plain.db', undefined, false],
    ['snapshot_2026-03-02_200000.db', NOW_MS, false],
  ] as const)
    assert.equal(isPostdated({ path, modifiedMs }, NOW_MS), expected, `${path} ${modifiedMs}`);
});

test('the name of a layout gives the order, unless no clock on earth shows its time yet', () => {
  const other = { path: 'other.db', modifiedMs: Date.UTC(2025, 0) };
  for (const [path, modifiedMs, isLast] of [
    ['snapshot_2026-03-03_020500.db', OLD_MS, true],
    ['snapshot_2026-03-03_020501.db', OLD_MS, false],
    [`etcd-snapshot-a-${LATEST_MS / 1000}`, OLD_MS, true],
    [`etcd-snapshot-a-${LATEST_MS / 1000 + 1}`, OLD_MS, false],
    ['snapshot_2024-03-01_090000.db', NOW_MS, false],
    ['snapshot_2024-03-01_090000.db.damaged', NOW_MS, false],
    [backupName({ timeMs: OLD_MS }), NOW_MS, false],
    ['copy-2024-03-01.db', NOW_MS, true],
    ['unknown.db', undefined, true],
  ] as const) {
    const file = { path, modifiedMs };
    assert.deepEqual(inOrderOfTime([file, other], NOW_MS), isLast ? [other, file] : [file, other], path);
  }
});
