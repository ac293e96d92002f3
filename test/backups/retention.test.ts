import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalog } from '../../src/backups/catalog.ts';
import type { BackupName } from '../../src/backups/name.ts';
import {
  formatRules,
  planRetention,
  type RetentionRules,
  type RetentionScope,
} from '../../src/backups/retention.ts';
import { backupName } from '../support/backup-names.ts';
import { parseHistory } from './histories.ts';

/** Returns the reasons of each backup, in order of time. By default, all were stored under these rules. */
function reasonsOf(
  backups: Array<Partial<BackupName>>,
  rules: RetentionRules,
  { latestMs = Infinity, scope = 'own' as RetentionScope } = {},
): string[] {
  const files = backups.map((backup) => ({ path: backupName({ rules: formatRules(rules), ...backup }) }));
  return catalog(files, latestMs)
    .flatMap((series) => [...planRetention(series, rules, scope)])
    .sort(([a], [b]) => a.timeMs - b.timeMs)
    .map(([, reasons]) => reasons.join(' '));
}

const listExpired = (reasons: string[]): number[] => reasons.flatMap((own, index) => (own ? [] : index));

const CASES: Array<[title: string, history: string, expired: number[]]> = [
  ['keeps the newest two', '1/8 2/8 2/8 3/8', [0, 1]],
  [
    'keeps both sides of the latest fall, and no earlier one like it',
    '5/8 6/8 1/8 2/8 7/8 3/8 4/8 8/8 9/8',
    [0, 1, 2, 3, 6],
  ],
  [
    'keeps the backup before the fall that lost the most keys',
    '1/90 2/9 3/90 4/90 5/44 6/90 7/90 8/90',
    [2, 5],
  ],
  [
    'keeps the open fall beside a deeper and a later one',
    `1/120${' 2/20'.repeat(9)} 6/22 2/0 1/0 1/0`,
    [2, 3, 4, 5, 6, 7, 8, 9],
  ],
  ['keeps both sides of a loss of most keys', '1/9 2/9 3/4 4/9 5/9 6/9', [0, 3]],
  ['ignores a loss of exactly half of the keys', '1/8 2/4 3/4 4/4', [0, 1]],
  ['keeps the first and the newest failed backups', '1/8 2/0! 3/0! 4/0! 5/0!', [2]],
  ['lets failed backups age once a good one is newer', '1/8 2/0! 3/8? 4/0! 5/0! 6/8', [1, 3]],
  ['removes no good backup after a failed one', '1/8 2/8 3/8 4/8!', []],
  ['removes only marked backups after an incomplete one', '1/8 2/8 3/8 4/8? 5/8? 6/8? 7/8?', [4]],
  ['lets no damaged backup displace an incomplete one', '1/8? 2/8? 3/8? 4/8? 5/8! 6/8!', [1]],
  ['finds a fall across a failed backup', '5/8 1/8! 2/8 6/8 7/8', [1]],
  ['finds a fall between incomplete backups', '4/8? 5/8? 6/8? 1/8? 2/8? 3/8?', [1]],
  ['removes nothing of another cluster id at the first run after it', 'A1/8 A2/8 A3/8 B4/8', []],
  [
    'goes on across a restore, and keeps the last backup before it',
    'A1/8 A2/8 A3/8 B4/8 B5/8 B6/8',
    [0, 1, 3],
  ],
  [
    'keeps the backup of a restored cluster before a wipe',
    'A5/8 B6/8 B7/8 B8/8 A1/0 A1/0 A1/0 A1/0',
    [0, 1, 2, 5],
  ],
  ['judges alternating clusters apart', 'A5/8 B1/1 A6/8 B2/1 A7/8 B3/1', [0, 1]],
];
for (const [title, history, expired] of CASES)
  test(title, () => {
    assert.deepEqual(listExpired(reasonsOf(parseHistory(history), { keep: 2 })), expired);
    assert.ok(reasonsOf(parseHistory(history), {}).every(Boolean));
  });

test('makes room on request although the last run has failed', () => {
  assert.deepEqual(
    listExpired(reasonsOf(parseHistory('1/8 2/8 3/8 4/8 5/8?'), { keep: 2 }, { scope: 'all' })),
    [0, 1],
  );
});

test('removes nothing of another cluster id whose job is not overdue', () => {
  const hours = [0, 24, 48, 49, 50, 51, 85];
  const backups = hours.map((hour) => ({ timeMs: hour * 3_600_000, clusterId: hour > 48 ? 2n : 1n }));
  assert.deepEqual(listExpired(reasonsOf(backups.slice(0, -1), { keep: 2 })), [3]);
  assert.deepEqual(listExpired(reasonsOf(backups, { keep: 2 })), [0, 1, 3, 4]);
});

test('keeps the backup that shows that two clusters alternate', () => {
  assert.deepEqual(listExpired(reasonsOf(parseHistory('A5/8 B1/1 A6/8 B2/1 A7/8'), { keep: 1 })), [0, 1]);
});

test('keeps the first backup of each period that has one, in UTC and from Monday', () => {
  const times = [
    '01-31T23:59',
    '02-01T00:00',
    '02-01T03:00',
    '02-02T00:00',
    '02-20T03:00',
    '02-20T11:00',
    '02-20T11:05',
  ];
  const backups = times.map((time) => ({ timeMs: Date.parse(`2026-${time}Z`) }));
  assert.deepEqual(reasonsOf(backups, { keepDaily: 3, keepWeekly: 3, keepMonthly: 1 }), [
    'weekly',
    'daily monthly',
    '',
    'daily weekly',
    'daily weekly',
    '',
    'newest',
  ]);
});

test('counts a backup from the future in no rule and no fall', () => {
  const backups = parseHistory('5/8 6/8 7/8 1/8 2/8');
  const reasons = reasonsOf(backups, { keep: 2 }, { latestMs: backups[2]!.timeMs! });
  assert.deepEqual(reasons, ['', 'last', 'newest last', 'future', 'future']);
});

test('keeps the newest complete bundle', () => {
  const backups = parseHistory('1/8 2/8 3/8? 4/8 5/8');
  for (const backup of backups.slice(0, 3)) backup.extension = '.tar.gz.age';
  assert.deepEqual(reasonsOf(backups, { keep: 1 }), ['', 'included-files', '', '', 'newest last']);
});

test('applies the rules to backups with other rules only on request, and counts them only then', () => {
  const backups = ['n2', 'n2', 'n20', '', 'd2', 'n2'].map((rules, timeMs) => ({ rules, timeMs }));
  const others = ['other-rules', 'other-rules', 'other-rules'];
  assert.deepEqual(reasonsOf(backups, { keep: 2 }), ['', 'last', ...others, 'newest last']);
  assert.deepEqual(listExpired(reasonsOf(backups, { keep: 2 }, { scope: 'all' })), [0, 1, 2, 3]);
});

test('lets no run prune the names of earlier releases', () => {
  const names = [
    backupName().replace('-job', ''),
    backupName({ timeMs: 1 }),
    backupName({ timeMs: 2, rules: 'n1' }),
  ];
  const [series, ...others] = catalog(names.map((path) => ({ path })));
  assert.deepEqual(others, []);
  assert.deepEqual(
    [...planRetention(series!, { keep: 1 }, 'own').values()],
    [['no-source'], ['other-rules'], ['newest', 'last']],
  );
  assert.deepEqual([...planRetention(series!, { keep: 1 }, 'all').values()], [[], [], ['newest', 'last']]);
});

test('lets neither a cut file nor a stub displace a backup', () => {
  const files = [600, 300, 20, 600].map((sizeBytes, timeMs) => ({
    path: backupName({ timeMs, ...(sizeBytes !== 20 && { rules: 'n2' }) }),
    sizeBytes,
  }));
  const reasons = planRetention(catalog(files)[0]!, { keep: 2 }, 'all');
  assert.deepEqual([...reasons.values()], [['last'], [], ['last'], ['newest', 'last']]);
});

test('takes a job for overdue only after one and a half of its longer last period', () => {
  const countExpired = (...hours: number[]): number => {
    const backups = hours.map((hour) => ({ timeMs: hour * 3_600_000, clusterId: hour > 25 ? 2n : 1n }));
    return listExpired(reasonsOf(backups, { keep: 2 })).length;
  };
  assert.deepEqual([countExpired(0, 24, 25, 30, 61), countExpired(0, 24, 25, 30, 62)], [0, 2]);
});

test('lets no worse mark displace a better one', () => {
  for (const [better, worse] of [
    ['good', 'unencrypted'],
    ['unencrypted', 'incomplete'],
    ['incomplete', 'unchecked'],
  ] as const) {
    const backups = [better, better, worse, worse].map((mark, timeMs) => ({ mark, timeMs }));
    const reasons = reasonsOf(backups, { keep: 2 }, { scope: 'all' });
    assert.ok(
      reasons.every((own) => own.split(' ').includes('last')),
      `${worse}: ${reasons.join()}`,
    );
  }
});

test('keeps the last good backup of an earlier cluster id, or else its last usable one', () => {
  for (const [start, expected] of [
    ['A1/8 A2/8 A3/8?', 1],
    ['A1/8? A2/8? A3/8!', 1],
    ['A1/8! A2/8! A3/8?', 2],
  ] as const) {
    const reasons = reasonsOf(parseHistory(`${start} B4/8 B5/8 B6/8`), { keep: 2 });
    assert.equal(
      reasons.findIndex((own) => own.includes('last-of-cluster')),
      expected,
      start,
    );
  }
});

test('keeps the newest bundle of each set of rules, and the first backup of each id in a period', () => {
  const bundles = ['n1', 'n1', 'd7', 'd7'].map((rules, timeMs) => ({
    rules,
    timeMs,
    extension: '.tar.gz.age' as const,
  }));
  assert.deepEqual(listExpired(reasonsOf(bundles, { keep: 1 }, { scope: 'all' })), [0, 2]);
  const history = parseHistory('A1/8 A2/8 A3/8 B4/8 B5/8 B6/8');
  assert.deepEqual(listExpired(reasonsOf(history, { keepMonthly: 1 })), [1, 4]);
});
