import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../support/fast-check.ts';
import { parseListing, planRetention, type RetentionRules } from '../../../src/commands/backup/retention.ts';
import type { BackupMark, BackupName } from '../../../src/input/backup-name.ts';
import { groupBySeries } from '../../../src/input/backup-series.ts';
import { backupName } from '../../support/backup-names.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const listingOf = (names: readonly string[]) =>
  parseListing(names.map((name) => ({ name, isDirectory: false })));

/** Returns the reasons of each backup, in order of time. */
function reasonsOf(backups: Array<Partial<BackupName>>, rules: RetentionRules, nowMs = Infinity): string[] {
  const { reasons } = planRetention(listingOf(backups.map(backupName)), rules, nowMs);
  return [...reasons.values()].map((own) => own.join(' '));
}

/** Returns a backup for each `REVISION/KEYS`. A `!` marks a damaged one, and a `?` an incomplete one. */
function parseSeries(series: string): Array<Partial<BackupName>> {
  return series.split(' ').map((word, timeMs) => {
    const [revision = 0, keyCount = 0] = word.match(/\d+/g)!.map(Number);
    const mark = word.endsWith('!') ? 'damaged' : word.endsWith('?') ? 'incomplete' : 'good';
    return { timeMs, revision, keyCount, mark };
  });
}

const CASES: Array<[title: string, series: string, expired: number[]]> = [
  ['keeps the newest two', '1/8 2/8 2/8 3/8', [0, 1]],
  ['keeps both sides of each fall of the revision', '5/8 6/8 1/8 2/8 7/8 3/8 4/8 8/8 9/8', [0, 3, 6]],
  ['keeps both sides of a loss of most keys', '1/9 2/9 3/4 4/9 5/9 6/9', [0, 3]],
  ['ignores a loss of exactly half of the keys', '1/8 2/4 3/4 4/4', [0, 1]],
  ['keeps the first and the newest failed backups', '1/8 2/0! 3/0! 4/0! 5/0! 6/8', [2]],
  ['removes no good backup after a failed one', '1/8 2/8 3/8 4/8!', []],
  ['removes only marked backups after an incomplete one', '1/8 2/8 3/8 4/8? 5/8? 6/8? 7/8?', [4]],
  ['lets no damaged backup displace an incomplete one', '1/8? 2/8? 3/8? 4/8? 5/8! 6/8!', []],
  ['finds a fall across a failed backup', '5/8 1/8! 2/8 6/8 7/8', []],
  ['finds a fall between incomplete backups', '4/8? 5/8? 6/8? 1/8? 2/8? 3/8?', [1]],
];
for (const [title, series, expired] of CASES)
  test(title, () => {
    const reasons = reasonsOf(parseSeries(series), { keep: 2 });
    assert.deepEqual(
      reasons.flatMap((own, index) => (own ? [] : index)),
      expired,
    );
    assert.ok(reasonsOf(parseSeries(series), {}).every(Boolean));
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
  assert.deepEqual(reasonsOf(parseSeries('5/8 6/8 7/8 1/8 2/8'), { keep: 2 }, 2), [
    '',
    'last',
    'newest last',
    'future',
    'future',
  ]);
});

test('keeps the newest complete bundle', () => {
  const backups = parseSeries('1/8 2/8 3/8? 4/8 5/8');
  for (const backup of backups.slice(0, 3)) backup.extension = '.tar.gz.age';
  assert.deepEqual(reasonsOf(backups, { keep: 1 }), [
    '',
    'included-files',
    'last first-marked',
    '',
    'newest last',
  ]);
});

test('keeps all backups with the names of earlier releases', () => {
  const series = listingOf([0, 1].map((timeMs) => backupName({ timeMs }).replace('-job', '')));
  assert.deepEqual(
    [...planRetention(series, { keep: 1 }, 1).reasons.values()],
    [['no-source'], ['no-source']],
  );
});

test('lets neither a stub nor a directory displace a backup', () => {
  const entries = [{}, { sizeBytes: 20 }, { isDirectory: true }, {}].map((over, timeMs) => ({
    name: backupName({ timeMs }),
    isDirectory: false,
    ...over,
  }));
  const { reasons } = planRetention(parseListing(entries), { keep: 2 }, 3);
  assert.deepEqual([...reasons.values()], [['last'], ['last', 'first-marked'], ['newest', 'last']]);
});

const EVENTS = ['manual', 'ahead', 'behind', 'restore', 'damaged', 'incomplete', 'outage'] as const;
const DAY_COUNT = 3 * 365;
const count = (max: number) => fc.option(fc.integer({ min: 1, max }), { nil: undefined });
const RULES = fc.record({
  keep: fc.integer({ min: 1, max: 5 }),
  keepDaily: count(9),
  keepWeekly: count(5),
  keepMonthly: count(13),
});
const HISTORY = fc.array(
  fc.record({
    day: fc.nat(DAY_COUNT),
    length: fc.integer({ min: 1, max: 4 }),
    kind: fc.constantFrom(...EVENTS),
  }),
  { maxLength: 12 },
);

/** The periods as a calendar has them. */
const CALENDAR = {
  keepDaily: (date: Date) => date.toISOString().slice(0, 10),
  keepWeekly: (date: Date) =>
    CALENDAR.keepDaily(new Date(date.getTime() - ((date.getUTCDay() + 6) % 7) * DAY_MS)),
  keepMonthly: (date: Date) => date.toISOString().slice(0, 7),
};

type Stored = ReturnType<typeof listingOf>[number];

/** Returns the backups that the rules promise to keep. */
function listPromised(backups: readonly Stored[], rules: RetentionRules): Stored[] {
  const ofPeriods = Object.entries(CALENDAR).flatMap(([rule, periodOf]) => {
    const firsts = new Map(backups.toReversed().map((backup) => [periodOf(new Date(backup.timeMs)), backup]));
    return [...firsts.values()].slice(0, rules[rule as keyof RetentionRules] ?? 0);
  });
  return [...backups.slice(-rules.keep!), ...ofPeriods];
}

test('years of two jobs with one cluster id lose no promised backup, and stay bounded', async () => {
  const property = fc.property(RULES, HISTORY, (rules, history) => {
    let folder: Stored[] = [];
    const revisions = { busy: 1, quiet: 1 };
    function runJob(source: keyof typeof revisions, timeMs: number, mark: BackupMark = 'good'): void {
      revisions[source] += source === 'busy' ? 100 : 1;
      const [added] = listingOf([backupName({ source, timeMs, mark, revision: revisions[source] })]) as [
        Stored,
      ];
      const before = [...folder, added].sort((a, b) => a.timeMs - b.timeMs);
      const series = groupBySeries(before).find((one) => one.includes(added))!;
      const { reasons } = planRetention(series, rules, timeMs);
      folder = before.filter((backup) => reasons.get(backup)?.length !== 0);
      const own = before.filter((backup) => backup.source === source && backup.timeMs <= timeMs);
      const good = own.filter((backup) => backup.mark === 'good');
      const usable = own.filter((backup) => backup.mark !== 'damaged');
      const promised = [
        added,
        ...before.filter((backup) => !own.includes(backup)),
        ...(mark === 'good' ? listPromised(good, rules) : good),
        ...usable.filter((backup, at) => backup.revision > (usable[at + 1]?.revision ?? Infinity)),
      ];
      for (const backup of promised) assert.ok(folder.includes(backup), backup.name);
    }
    const keptMax = Object.values(rules).reduce((sum: number, one) => sum + (one ?? 0), 0);
    for (let day = 0; day < DAY_COUNT; day++) {
      const nightMs = Date.UTC(2026, 0, 1 + day, 3);
      const kind = history.find((event) => day >= event.day && day < event.day + event.length)?.kind;
      if (day % 7 === 0) runJob('quiet', nightMs);
      if (kind === 'restore') revisions.busy = Math.floor(revisions.busy / 3);
      const shiftMs = kind === 'ahead' ? 400 * DAY_MS + 1 : kind === 'behind' ? -400 * DAY_MS - 1 : 0;
      if (kind !== 'outage')
        runJob('busy', nightMs + shiftMs, kind === 'damaged' || kind === 'incomplete' ? kind : 'good');
      for (let hour = 1; kind === 'manual' && hour < 9; hour++) runJob('busy', nightMs + hour * HOUR_MS);
    }
    // Each night with a wrong clock or a restore can leave itself and one neighbour for good.
    const lasting = history.filter(({ kind }) => /ahead|behind|restore/.test(kind));
    const extraCount = lasting.reduce((sum, { length }) => sum + 2 * length, 0);
    for (const series of groupBySeries(folder))
      for (const mark of ['good', 'incomplete', 'damaged'])
        assert.ok(series.filter((backup) => backup.mark === mark).length <= keptMax + 1 + extraCount);
  });
  await fc.assert(property, { numRuns: 12 });
});
