/**
 * Runs jobs for years against a folder of names. The judge knows what has really happened, and what each job was
 * promised. It shares no rule with the catalog.
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { catalog } from '../../src/backups/catalog.ts';
import type { BackupMark } from '../../src/backups/name.ts';
import { formatRules, listExpired, planRetention, type RetentionRules } from '../../src/backups/retention.ts';
import { chooseBackup, judgeAge } from '../../src/commands/drill/choice.ts';
import { plainContext } from '../../src/context.ts';
import type { ToolError } from '../../src/errors.ts';
import { listLosses } from '../../src/host/doctor/local/backups.ts';
import { backupLs, restore, verify } from '../../src/index.ts';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { backupName, sealOf } from '../support/backup-names.ts';
import * as fc from '../support/fast-check.ts';
import { scratch } from '../support/scratch.ts';
import { isFull } from '../support/tier.ts';
import { DAY_MS } from './histories.ts';

const HOUR_MS = DAY_MS / 24;
const DAY_COUNT = isFull ? 3 * 365 : 420;
const CONTENT = gzipSync(sealed(buildDatabase({ records: [put(2, 'key')] })));
const SEAL = sealOf(CONTENT);
/** The id that a cluster gets from its flags, as after a wipe or a restore by etcdutl. */
const DEFAULT_ID = 1n;

const EVENTS = [
  ...['manual', 'new-rules', 'outage', 'ahead', 'behind', 'damaged', 'incomplete', 'cut'],
  ...['etcdkit', 'etcdutl', 'wipe', 'deletion'],
];
const count = (max: number) => fc.option(fc.integer({ min: 1, max }), { nil: undefined });
const RULES = fc.record({
  keep: fc.integer({ min: 1, max: 5 }),
  keepDaily: count(9),
  keepWeekly: count(5),
  keepMonthly: count(13),
});
const HISTORY = fc.record({
  rules: fc.array(RULES, { minLength: 4, maxLength: 4 }),
  // Each event has a week of its own, in which it lasts for some days.
  events: fc.uniqueArray(
    fc.record({
      week: fc.integer({ min: 1, max: Math.floor(DAY_COUNT / 7) - 1 }),
      dayCount: fc.integer({ min: 1, max: 4 }),
      kind: fc.constantFrom(...EVENTS),
    }),
    { selector: ({ week }) => week, minLength: 4, maxLength: 12 },
  ),
  /** The week in which a second cluster starts to use the source and the rules of the nightly job. */
  secondWeek: fc.option(fc.nat(Math.floor(DAY_COUNT / 7)), { freq: 2 }),
});
type History = typeof HISTORY extends fc.Arbitrary<infer Value> ? Value : never;

/** The periods as a calendar has them. */
const CALENDAR = {
  keepDaily: (date: Date) => date.toISOString().slice(0, 10),
  keepWeekly: (date: Date) =>
    CALENDAR.keepDaily(new Date(date.getTime() - ((date.getUTCDay() + 6) % 7) * DAY_MS)),
  keepMonthly: (date: Date) => date.toISOString().slice(0, 7),
};

interface Cluster {
  clusterId: bigint;
  revision: number;
  keyCount: number;
}

interface Job {
  cluster: Cluster;
  source: string;
  rules: RetentionRules;
}

interface File extends Cluster {
  path: string;
  sizeBytes: number;
  timeMs: number;
  job: Job;
  mark: BackupMark;
}

const isSameJob = (a: Job, b: Job): boolean =>
  a.cluster === b.cluster && a.source === b.source && formatRules(a.rules) === formatRules(b.rules);

/** Returns the files that a job was promised: those of its rules, and the last one before the latest loss of data. */
function listPromised(job: Job, files: readonly File[]): File[] {
  const good = files.filter((file) => isSameJob(file.job, job) && file.mark === 'good');
  const ofPeriods = Object.entries(CALENDAR).flatMap(([rule, periodOf]) => {
    const firsts = new Map(good.toReversed().map((file) => [periodOf(new Date(file.timeMs)), file]));
    return [...firsts.values()].slice(0, job.rules[rule as keyof RetentionRules] ?? 0);
  });
  const usable = files.filter(
    (file) => file.job.cluster === job.cluster && file.job.source === job.source && file.mark !== 'damaged',
  );
  const beforeLoss = usable.filter((file, at) => {
    const next = usable[at + 1];
    return next && (next.revision < file.revision || 2 * next.keyCount < file.keyCount);
  });
  return [...good.slice(-job.rules.keep!), ...ofPeriods, ...beforeLoss.slice(-1)];
}

class World {
  files: File[] = [];

  /** Stores a backup, prunes as `backup` does, and judges the removals. */
  run(job: Job, timeMs: number, kind?: string): void {
    const { cluster, source, rules } = job;
    cluster.revision += 10;
    const mark = kind === 'damaged' || kind === 'incomplete' ? kind : 'good';
    const path = backupName({ ...cluster, source, timeMs, mark, rules: formatRules(rules), seal: SEAL });
    const added: File = { ...cluster, path, sizeBytes: CONTENT.length, timeMs, job, mark };
    const before = [...this.files, added].sort((a, b) => a.timeMs - b.timeMs);
    const series = catalog(before, timeMs).find(({ backups }) =>
      backups.some((backup) => backup.path === path),
    )!;
    const expired = new Set(listExpired(planRetention(series, rules, 'own')).map((backup) => backup.path));
    this.files = before.filter((file) => !expired.has(file.path));
    const past = before.filter((file) => file.timeMs <= timeMs);
    for (const file of before.filter((candidate) => expired.has(candidate.path))) {
      const isOwn = file.job.source === source && formatRules(file.job.rules) === formatRules(rules);
      assert.ok(isOwn && file.timeMs < timeMs, `${path} has removed ${file.path}`);
      assert.ok(
        !listPromised(file.job, past).includes(file),
        `${path} has removed the promised ${file.path} from\n${past.map((other) => other.path).join('\n')}`,
      );
    }
    if (kind === 'cut') Object.assign(added, { sizeBytes: CONTENT.length >> 1, mark: 'damaged' });
  }
}

function change(cluster: Cluster, kind: string | undefined, day: number): void {
  if (kind === 'etcdkit')
    Object.assign(cluster, { clusterId: BigInt(100 + day), revision: day * 1e6, keyCount: 100 });
  if (kind === 'etcdutl')
    Object.assign(cluster, { clusterId: DEFAULT_ID, revision: cluster.revision - 25, keyCount: 100 });
  if (kind === 'wipe') Object.assign(cluster, { clusterId: DEFAULT_ID, revision: 1, keyCount: 0 });
  if (kind === 'deletion') cluster.keyCount = 3;
  if (kind === undefined) cluster.keyCount = Math.min(100, cluster.keyCount + 5);
}

/** Runs a history, and yields the folder on the last day of each event. Returns with the check of its bounds. */
function* simulate(
  { rules, events, secondWeek }: History,
  hasOtherSource: boolean,
): Generator<[File[], nowMs: number]> {
  const world = new World();
  const main = { clusterId: DEFAULT_ID, revision: 1000, keyCount: 100 };
  const second = { clusterId: 2n, revision: 1, keyCount: 10 };
  const third = { clusterId: DEFAULT_ID, revision: 1, keyCount: 10 };
  let nightly: Job = { cluster: main, source: 'job', rules: rules[0]! };
  for (let day = 0; day < DAY_COUNT; day++) {
    const nightMs = Date.UTC(2020, 0, 1 + day, 3);
    const event = events.find(({ week, dayCount }) => day >= 7 * week && day < 7 * week + dayCount);
    const kind = event?.kind;
    if (!event || day % 7 === 0) change(main, kind, day);
    if (kind === 'new-rules') nightly = { ...nightly, rules: rules[3]! };
    const shiftMs = kind === 'ahead' ? 4000 * DAY_MS : kind === 'behind' ? -4000 * DAY_MS : 0;
    if (kind !== 'outage') world.run(nightly, nightMs + shiftMs, kind);
    // The second cluster starts on a quiet day, because the end of one job and the start of another look like a restore.
    if (secondWeek !== null && day >= 7 * secondWeek + 5)
      world.run({ ...nightly, cluster: second }, nightMs + 60_000);
    if (day % 3 === 0 && kind !== 'outage')
      world.run({ ...nightly, rules: rules[1]! }, nightMs + 9 * HOUR_MS);
    if (day % 7 === 0 && hasOtherSource)
      world.run({ ...nightly, cluster: third, source: 'other' }, nightMs + HOUR_MS);
    for (let hour = 10; kind === 'manual' && hour < 15; hour++)
      world.run({ ...nightly, rules: rules[2]! }, nightMs + hour * HOUR_MS);
    if (event && day === 7 * event.week + event.dayCount - 1) yield [world.files, nightMs + 20 * HOUR_MS];
  }
  const idCount = new Set(world.files.map(({ clusterId }) => clusterId)).size;
  const wrongClockCount = events.filter(({ kind }) => kind === 'ahead').length * 4;
  const promisedMax = Object.values(nightly.rules).reduce((sum: number, periods) => sum + (periods ?? 0), 0);
  const own = world.files.filter((file) => isSameJob(file.job, nightly));
  // A period with a restore has a first backup of each id, and seven backups are pinned for falls and for alternation.
  assert.ok(own.length <= promisedMax + 4 * idCount + 7 + wrongClockCount, `${own.length} files`);
}

test('years of jobs lose no promised backup, and a steady job stays bounded', async () => {
  const property = fc.property(HISTORY, (history) => void [...simulate(history, true)]);
  await fc.assert(property, { numRuns: isFull ? 200 : 12 });
});

/** The kind of event by week, and the first week of the second cluster. */
const REGRESSIONS: Record<string, [events: Record<number, string>, secondWeek: number]> = {
  'the earlier id of a restored cluster stays apart from a second cluster': [
    { 1: 'etcdutl', 3: 'etcdkit' },
    0,
  ],
  'the first backup of a second cluster displaces no fall': [{ 1: 'etcdkit', 2: 'wipe', 4: 'deletion' }, 5],
};

for (const [title, [kinds, secondWeek]] of Object.entries(REGRESSIONS))
  test(title, () => {
    const none = { keepDaily: undefined, keepWeekly: undefined, keepMonthly: undefined };
    const rules = Array.from({ length: 4 }, () => ({ keep: 1, ...none }));
    const events = Object.entries(kinds).map(([week, kind]) => ({ week: Number(week), dayCount: 1, kind }));
    assert.equal([...simulate({ rules, events, secondWeek }, false)].length, events.length);
  });

/** Returns the path that a command has chosen, or the message of its refusal. */
const choiceOf = (choosing: Promise<{ path: string }>): Promise<string> =>
  choosing.then(
    ({ path }) => path,
    (error: ToolError) => `${error.code}: ${error.message}`,
  );

async function assertAgreement(t: TestContext, files: readonly File[], nowMs: number): Promise<void> {
  t.mock.timers.setTime(nowMs);
  const folder = join(scratch(t), 'b');
  mkdirSync(folder);
  for (const { path, sizeBytes } of files) writeFileSync(join(folder, path), CONTENT.subarray(0, sizeBytes));
  const maxAge = 26 * HOUR_MS;
  const listed = await backupLs(folder, { maxAge });
  const verified = await verify(folder, { maxAge, newest: 1 });
  const drilled = await choiceOf(chooseBackup(folder, {}, plainContext()));
  const restored = await choiceOf(restore(folder, { dataDir: join(folder, '../out'), dryRun: true }));
  const newest = listed.newestBackup!;
  const [series, ...others] = listed.series;
  const open = listed.series.flatMap(({ falls }) => falls.filter((fall) => fall.open));

  assert.equal(verified.tooOld, listed.tooOld, files.map(({ path }) => path).join('\n'));
  const fallsOf = (warnings: string[]): string[] =>
    warnings.filter((warning) => /may have data that/.test(warning));
  assert.deepEqual(fallsOf(verified.warnings), fallsOf(listed.warnings));
  assert.equal(fallsOf(listed.warnings).length, open.length);
  const all = catalog(files.map((file) => ({ ...file, path: join(folder, file.path) })));
  for (const { newest: running, openFall } of all)
    assert.equal(
      listLosses(all, running!).some(
        ({ text, path }) => path === openFall?.before.path && text.includes(`after ${path}, so`),
      ),
      openFall !== undefined,
    );

  if (others.length > 0) {
    for (const choice of [drilled, restored])
      for (const { newestBackup } of listed.series)
        assert.ok(choice.includes(`${newestBackup!.path} of cluster`), choice);
  } else if (open.length > 0) {
    for (const choice of [drilled, restored])
      assert.ok(choice.includes(`after ${open[0]!.earlierPath}, so`) && choice.includes(newest.path), choice);
    assert.ok(verified.inputs.every(({ next }) => !next.join().includes(`restore ${newest.path}`)));
  } else if (series!.backups.at(-1) === newest) {
    assert.deepEqual([verified.newestGood, drilled], [newest.path, newest.path]);
    assert.equal(
      judgeAge({ path: drilled, modifiedMs: nowMs }, { maxAgeMs: maxAge, kubernetes: null }).isTooOld,
      listed.tooOld,
    );
    const previous = series!.backups.filter(({ state }) => state !== 'damaged').at(-2) ?? newest;
    if (previous.clusterId === newest.clusterId) assert.equal(restored, newest.path);
    else
      assert.match(
        restored,
        new RegExp(`^backup.choice.*${basename(previous.path)}.*${basename(newest.path)}`),
      );
  } else {
    assert.match(restored, /^backup\.choice/);
  }
}

test('all commands agree on the newest backup, the falls and the age', async (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const property = fc.asyncProperty(HISTORY, async (history) => {
    for (const [files, nowMs] of simulate(history, false)) await assertAgreement(t, files, nowMs);
  });
  await fc.assert(property, { numRuns: isFull ? 40 : 5 });
});
