import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  isBackupEntry,
  isBackupOfZip,
  isBesideLayout,
  layoutOfFolder,
  parseGardenerName,
  timeInName,
  zoneUncertaintyMs,
} from '../../src/backups/layouts.ts';

const HOUR_MS = 3_600_000;

test('reads the time in a name or its folder, and knows whether it has a zone', () => {
  for (const [path, time, hasZone] of [
    ['a-2026-03-02T09:10:11Z.db', '09:10:11', true],
    ['a-2026-03-02T09:10:11+05:30.db', '03:40:11', true],
    ['a-2026-03-02T09:10:11-0200.db', '11:10:11', true],
    ['a_20260302_091011.db', '09:10:11', false],
    ['a-20260302-0910.db', '09:10:00', false],
    ['a-1772442000.db', '09:00:00', true],
    ['a-1772442000123', '09:00:00', true],
    ['of-20260302-0910-for-20270101.db', '09:10:00', false],
    ['since_20250101_at_20260302.db', '00:00:00', false],
    ['etcd-2026-03-02_09:10:11/snapshot.db', '09:10:11', false],
    ['2025-01-01T01:01:01Z/a-20260302-0910.db', '09:10:00', false],
  ] as const)
    assert.deepEqual(
      [timeInName(path), zoneUncertaintyMs(path)],
      [Date.parse(`2026-03-02T${time}Z`), hasZone ? 0 : 14 * HOUR_MS],
      path,
    );
  for (const path of ['2026-03-02/a.db', 'a-1000000019.db']) assert.equal(timeInName(path), NaN, path);
});

test('the time of the file selects the time only within the day of a name without one', () => {
  const dayMs = Date.UTC(2026, 2, 2);
  const offsetOf = (path: string, hours: number): number => timeInName(path, dayMs + hours * HOUR_MS) - dayMs;
  assert.deepEqual(
    [-1, 5, 25].map((hours) => offsetOf('a-2026-03-02.db', hours)),
    [0, 5 * HOUR_MS, 24 * HOUR_MS - 1],
  );
  assert.equal(offsetOf('a-2026-03-02T01:00.db', 5), HOUR_MS);
});

test('knows the subfolder of a writer by its name, or by its entries', () => {
  for (const [name, entries, writer] of [
    ['etcd-2026-03-02_09:00:00', [], 'Kubespray'],
    ['etcd-1', ['snapshot.db'], 'Kubespray'],
    ['copy', ['member', 'snapshot.db'], 'Kubespray'],
    ['copy', ['snapshot.db'], undefined],
    ['etcd-1', ['member'], undefined],
    ['2026-03-02T09:00:00Z-000001', [], 'kOps'],
    ['copy', ['etcd.backup.gz'], 'kOps'],
    ['copy', ['_etcd_backup.meta'], 'kOps'],
    ['v1', [], 'gardener'],
    ['v2', ['notes', 'Full-00000000-00000009-1772442000'], 'gardener'],
    ['v2', ['notes'], undefined],
  ] as const)
    assert.equal(layoutOfFolder(name, entries)?.writer, writer, `${name} ${entries.join()}`);
  const entries = [{ name: 'control' }, { name: '2026-03-02T09:00:00Z-000001' }];
  assert.equal(isBesideLayout('control', entries), true);
  assert.equal(isBesideLayout('control', entries.slice(0, 1)), false);
  assert.equal(isBesideLayout('prod', entries), false);
});

test('knows the backup in the archive of a writer', () => {
  const entries = ['etcd-snapshot.db', 'backup/daily', 'backup/daily.rkestate', 'pki/ca.crt'];
  assert.deepEqual(entries.filter(isBackupEntry), entries.slice(0, 2));
  assert.deepEqual(
    ['x/backup/a', 'x/backup/b'].map((path) => isBackupOfZip('folder/a.zip', path)),
    [true, false],
  );
});

test('reads the last revision in a name of gardener, and takes no checksum for a backup', () => {
  const delta = 'Incr-00000022-00000029-1772442000';
  const parsed = { isFull: false, isTemporary: false, revision: 29, timeMs: 1_772_442_000_000 };
  for (const name of [`${delta}.gz`, `${delta}.json`]) assert.deepEqual(parseGardenerName(name), parsed);
  for (const name of [`${delta}.tmp`, `.${delta}.a1B2c3`])
    assert.deepEqual(parseGardenerName(name), { ...parsed, isTemporary: true });
  for (const name of [`${delta}.sha256`, `${delta}.log`]) assert.equal(parseGardenerName(name), undefined);
  assert.equal(parseGardenerName(delta.replace('Incr', 'Full'))?.isFull, true);
});
