/**
 * Runs etcdkit and the Go tools alternately from the command line, and prints medians and ratios.
 *
 *   npm run bench -- [--size MB] [--runs N] [--warm | --cold] [--file BACKUP] [--only NAME]
 *
 * `--only` takes a part of a job's name, or the name of a table: `core` or `others`.
 * Real etcd creates the database, which is kept in the oracle's cache for the next run.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { makeBenchDatabase } from '../oracle/bench-database.ts';
import { cacheFolder } from '../oracle/cache.ts';
import { startEtcd } from '../oracle/etcd.ts';
import { fixture, unpacked } from '../support/fixtures.ts';
import { projectRoot } from '../support/project.ts';
import { type Job, jobs } from './jobs.ts';
import { makeCold, makeWarm, measure, type Measurement, median } from './measure.ts';
import { unappliedDirectory } from './recovery-inputs.ts';
import { restored } from './server-start.ts';
import { writeSmallEntries } from './small-entries.ts';

const { values } = parseArgs({
  options: {
    size: { type: 'string', default: '900' },
    runs: { type: 'string', default: '5' },
    file: { type: 'string' },
    only: { type: 'string' },
    cold: { type: 'boolean', default: false },
    warm: { type: 'boolean', default: false },
  },
});

const TABLE_HEAD = `
| job | ours, s | theirs, s | ratio | target | our CPU, s | their CPU, s | our peak, MB | target | their peak, MB |
|---|---|---|---|---|---|---|---|---|---|`;

const say = (text: string): boolean => process.stdout.write(`${text}\n`);

async function databaseFile(): Promise<string> {
  if (values.file !== undefined) return resolve(values.file);
  const path = join(cacheFolder(), `bench-${values.size}.db`);
  if (!existsSync(path)) {
    say(`making a database of about ${values.size} MB with etcd 3.6`);
    await makeBenchDatabase(path, { sizeBytes: Number(values.size) * 1_000_000 });
  }
  return path;
}

interface Result {
  ours: Measurement;
  theirs: Measurement;
}

type Cache = 'warm' | 'cold';

function runJob(job: Job, cache: Cache, runs: number): Result[] {
  const results: Result[] = [];
  for (let run = 0; run < runs; run++) {
    const once = (command: Job['ours']): Measurement =>
      measure({
        ...command,
        prepare() {
          command.prepare?.();
          if (command.reads !== undefined) (cache === 'cold' ? makeCold : makeWarm)(command.reads);
        },
      });
    const [ours, theirs] =
      run % 2 === 0 ? [once(job.ours), once(job.theirs)] : [once(job.theirs), once(job.ours)].reverse();
    results.push({ ours: ours!, theirs: theirs! });
  }
  return results;
}

function rowOf(job: Job, results: readonly Result[]): string {
  const of = (pick: (result: Result) => number): number => median(results.map(pick));
  const ratio = of(({ ours, theirs }) => ours.wallSeconds / theirs.wallSeconds);
  const peaks = (side: 'ours' | 'theirs'): number =>
    Math.max(...results.map((result) => result[side].peakBytes ?? 0));
  const cells = [
    job.name,
    of(({ ours }) => ours.wallSeconds).toFixed(2),
    of(({ theirs }) => theirs.wallSeconds).toFixed(2),
    ratio.toFixed(2),
    `≤ ${job.target}`,
    of(({ ours }) => ours.cpuSeconds).toFixed(2),
    of(({ theirs }) => theirs.cpuSeconds).toFixed(2),
    (peaks('ours') / 1e6).toFixed(0),
    job.targetBytes === undefined ? '' : `≤ ${job.targetBytes / 1e6}`,
    (peaks('theirs') / 1e6).toFixed(0),
  ];
  return `| ${cells.join(' | ')} |`;
}

const backup = await databaseFile();
const scratch = mkdtempSync(join(tmpdir(), 'etcdkit-bench-'));
const server = await startEtcd('3.6', await restored(backup, join(scratch, 'served')));
const smallEntries = writeSmallEntries(join(scratch, 'small-entries'));
const caches: Cache[] = values.cold ? ['cold'] : values.warm ? ['warm'] : ['warm', 'cold'];
const machine = `${cpus().length} × ${cpus()[0]?.model}, Node ${process.version}`;
try {
  for (const cache of caches) {
    say(`\n${backup}, ${cache} page cache, ${values.runs} runs each, ${machine}`);
    const places = {
      root: projectRoot(),
      backup,
      small: fixture('snap/snap-3.6.db'),
      scratch: join(scratch, 'run'),
      endpoint: server.endpoint,
      logged: unpacked('wal/multisegment-3.7.tar.gz', 'seg3.7'),
      smallEntries,
      unapplied: await unappliedDirectory(),
    };
    for (const [table, all] of Object.entries(jobs(places))) {
      const chosen = all.filter(({ name }) => table === values.only || name.includes(values.only ?? ''));
      if (chosen.length > 0) say(TABLE_HEAD);
      for (const job of chosen) say(rowOf(job, runJob(job, cache, Number(values.runs))));
    }
  }
} finally {
  await server.stop();
  rmSync(scratch, { recursive: true, force: true });
}
