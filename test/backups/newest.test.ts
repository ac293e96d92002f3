import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BackupName } from '../../src/backups/name.ts';
import { chooseNewest, listOlder } from '../../src/backups/newest.ts';
import { backupName } from '../support/backup-names.ts';
import { DAY_MS } from './histories.ts';

const NOW_MS = Date.UTC(2026, 0);

const file = (path: string, ageMs: number, sizeBytes = 600) => ({
  path,
  modifiedMs: NOW_MS - ageMs,
  sizeBytes,
});
const ofDay = (day: number, over: Partial<BackupName> = {}) =>
  file(backupName({ timeMs: day * DAY_MS, ...over }), 0);

test('doubts a newest file that is marked, is named unlike the others, or was copied with another', () => {
  const rows: Array<[string, Array<ReturnType<typeof file>>, string]> = [
    ['files a second apart', [file('a.db', 1000), file('b.db', 0)], ''],
    ['files of one copy', [file('a.db', 999), file('b.db', 0)], 'suspect'],
    ['a link and its target', [file('a.db', 0), file('latest', 0)], ''],
    ['files of one time and two sizes', [file('a.db', 0, 700), file('b.db', 0)], 'suspect'],
    ['dated files of one copy', [file('a-20250101.db', 1), file('a-20250102.db', 0)], ''],
    ['a late copy of an earlier day', [file('a-20250102.db', DAY_MS), file('a-20250101.db', 0)], 'suspect'],
    ['a marked file', [file('a.db', DAY_MS), file('b.db.unchecked', 0)], 'suspect'],
    ['a copy beside a layout', [file('a.db', DAY_MS), ofDay(1), file('copy.db', 0)], 'suspect'],
    [
      'a new id across a failed run',
      [ofDay(1), ofDay(2, { clusterId: 8n, mark: 'damaged' }), ofDay(3, { clusterId: 8n })],
      'new-id',
    ],
    [
      'a fall in the second series',
      [ofDay(1, { source: 'a' }), ofDay(2, { revision: 9 }), ofDay(3)],
      'several,fall',
    ],
  ];
  for (const [what, files, expected] of rows) {
    const { newest, doubts } = chooseNewest(files, NOW_MS)!;
    assert.deepEqual([newest, doubts.map(({ kind }) => kind).join()], [files.at(-1), expected], what);
  }
});

test('the newest backups of each series are not among the older ones', () => {
  const files = ['a', 'a', 'a', 'b', 'b', 'b'].map((source, day) => ofDay(day, { source }));
  assert.deepEqual(listOlder(files, 2, NOW_MS), [files[0], files[3]]);
});

test('a backup from the future is neither the newest, nor a series, nor an older one', () => {
  const files = [ofDay(1), ofDay(2), ofDay(NOW_MS / DAY_MS + 1, { source: 'ahead' })];
  const { newest, doubts } = chooseNewest(files, NOW_MS)!;
  assert.deepEqual([newest, doubts.map(({ kind }) => kind)], [files[1], ['future']]);
  assert.deepEqual(listOlder(files, 1, NOW_MS), [files[0]]);
});
