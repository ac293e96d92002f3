/**
 * Runs etcdkit and the Go tools alternately from the command line, and prints medians and ratios.
 *
 *   npm run bench -- [--table core|others|growth] [--only NAME] [--size MB]
 *                    [--shape compacted|live|many|many-compacted] [--file BACKUP] [--runs N] [--cold]
 *   npm run bench -- --table member [--only NAME] [--size MB [--encrypted] | --members FOLDER] [--baseline CHECKOUT]
 *                    [--runs N] [--cold]
 *   npm run bench -- --table routine [--only NAME] [--size MB | --file BACKUP] [--baseline CHECKOUT] [--runs N] [--cold]
 *   npm run bench -- --table kubectl [--size MB | --file BACKUP] [--runs N] [--cold]
 *   npm run bench -- --table follow [--runs N] [--cold]
 *   npm run bench -- --table scale [--only NAME] [--runs N]
 *   npm run bench -- --table disk [--runs N]
 *
 * `--members` takes a folder with `a.etcd`, `b.etcd`, `c.etcd`, two backups and two damaged copies; see `recovery-inputs.ts`.
 * `--baseline` takes another built checkout of etcdkit, which is measured beside this one.
 * `--only` takes a part of a job's name. Real etcd creates the databases, which are kept in the oracle's cache.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { BenchShape } from '../oracle/bench-database.ts';
import { startEtcd } from '../oracle/etcd.ts';
import { freeMemberPorts } from '../oracle/server.ts';
import { fixture, unpacked } from '../support/fixtures.ts';
import { projectRoot } from '../support/project.ts';
import { diskTable } from './disk-table.ts';
import { followTable } from './follow-table.ts';
import { type Job, jobs } from './jobs.ts';
import { kubectlTable, kubernetesBackup } from './kubectl-table.ts';
import { makeCold, makeWarm, measure, type Measurement, median } from './measure.ts';
import { memberTable } from './member-table.ts';
import { kubernetesMembers, unappliedDirectory } from './recovery-inputs.ts';
import { routineTable } from './routine-table.ts';
import { backupOf, restored } from './server-start.ts';
import { writeSmallEntries } from './small-entries.ts';
import { scaleTable } from './scale-table.ts';

const { values } = parseArgs({
  options: {
    table: { type: 'string', default: 'core' },
    only: { type: 'string', default: '' },
    shape: { type: 'string' },
    size: { type: 'string' },
    file: { type: 'string' },
    members: { type: 'string' },
    baseline: { type: 'string' },
    runs: { type: 'string' },
    encrypted: { type: 'boolean', default: false },
    cold: { type: 'boolean', default: false },
  },
});

const TABLE_HEAD = `
| job | ours, s | theirs, s | ratio | target | our CPU, s | their CPU, s | our peak, MB | target | their peak, MB |
|---|---|---|---|---|---|---|---|---|---|`;

const say = (text: string): boolean => process.stdout.write(`${text}\n`);

/** The databases of each table, with their sizes in MB, and the number of runs. */
const TABLES = {
  core: { sizes: { compacted: 900, live: 900, many: 1070, 'many-compacted': 1070 }, runs: 5 },
  others: { sizes: { compacted: 900 }, runs: 5 },
  growth: { sizes: { many: 8000 }, runs: 1 },
};

interface Result {
  ours: Measurement;
  theirs: Measurement | undefined;
}

const setCache = values.cold ? makeCold : makeWarm;

function titleOf(input: string, runs: number): string {
  const machine = `${cpus().length} × ${cpus()[0]?.model}, Node ${process.version}`;
  return `\n${input}, ${values.cold ? 'cold' : 'warm'} page cache, ${runs} runs each, ${machine}`;
}

function runJob(job: Job, runs: number): Result[] {
  const results: Result[] = [];
  for (let run = 0; run < runs; run++) {
    const once = (command: Job['ours']): Measurement =>
      measure({
        ...command,
        prepare() {
          command.prepare?.();
          if (command.reads !== undefined) setCache(command.reads);
        },
      });
    const first = job.theirs && run % 2 === 1 ? once(job.theirs) : undefined;
    results.push({ ours: once(job.ours), theirs: first ?? (job.theirs && once(job.theirs)) });
  }
  return results;
}

function rowOf(job: Job, results: readonly Result[]): string {
  const of = (pick: (result: Result) => number): number => median(results.map(pick));
  const ratio = of(({ ours, theirs }) => ours.wallSeconds / (theirs?.wallSeconds ?? Number.NaN));
  const peaks = (side: 'ours' | 'theirs'): number =>
    Math.max(...results.map((result) => result[side]?.peakBytes ?? Number.NaN));
  const cells = [
    job.name,
    of(({ ours }) => ours.wallSeconds).toFixed(2),
    of(({ theirs }) => theirs?.wallSeconds ?? Number.NaN).toFixed(2),
    ratio.toFixed(2),
    job.target === undefined ? '' : `≤ ${job.target}`,
    of(({ ours }) => ours.cpuSeconds).toFixed(2),
    of(({ theirs }) => theirs?.cpuSeconds ?? Number.NaN).toFixed(2),
    (peaks('ours') / 1e6).toFixed(0),
    job.targetBytes === undefined ? '' : `≤ ${job.targetBytes / 1e6}`,
    (peaks('theirs') / 1e6).toFixed(0),
  ];
  return `| ${cells.map((cell) => (cell === 'NaN' ? '' : cell)).join(' | ')} |`;
}

async function runTable(table: keyof typeof TABLES, shape: BenchShape, backup: string): Promise<void> {
  const scratch = mkdtempSync(join(tmpdir(), 'etcdkit-bench-'));
  const isOthers = table === 'others';
  const server = isOthers
    ? await startEtcd('3.6', await restored(backup, join(scratch, 'served')))
    : undefined;
  try {
    const places = {
      root: projectRoot(),
      backup,
      shape,
      ports: await freeMemberPorts(),
      small: fixture('snap/snap-3.6.db'),
      scratch: join(scratch, 'run'),
      endpoint: server?.endpoint ?? '',
      logged: isOthers ? unpacked('wal/multisegment-3.7.tar.gz', 'seg3.7') : '',
      smallEntries: isOthers ? writeSmallEntries(join(scratch, 'small-entries')) : '',
      unapplied: isOthers ? await unappliedDirectory() : '',
    };
    const runs = Number(values.runs ?? TABLES[table].runs);
    say(`${titleOf(backup, runs)}${TABLE_HEAD}`);
    for (const job of jobs(places)[table])
      if (job.name.includes(values.only)) say(rowOf(job, runJob(job, runs)));
  } finally {
    await server?.stop();
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function runOnBackups(table: keyof typeof TABLES): Promise<void> {
  const databases = Object.entries(TABLES[table].sizes) as Array<[BenchShape, number]>;
  const chosen = databases.filter(([shape]) => shape === (values.shape ?? shape));
  if (values.file !== undefined) return await runTable(table, chosen[0]![0], resolve(values.file));
  for (const [shape, megabytes] of chosen)
    await runTable(table, shape, await backupOf(Number(values.size ?? megabytes), shape));
}

async function runOnMembers(): Promise<void> {
  const members = resolve(
    values.members ?? (await kubernetesMembers(Number(values.size ?? 900), values.encrypted)),
  );
  const runs = Number(values.runs ?? 3);
  const scratch = mkdtempSync(join(tmpdir(), 'etcdkit-bench-'));
  const places = { members, scratch, root: projectRoot(), baseline: values.baseline };
  try {
    say(titleOf(members, runs));
    for (const line of await memberTable(places, { only: values.only, runs, setCache })) say(line);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function runKubectl(): Promise<void> {
  const backup = resolve(values.file ?? (await kubernetesBackup(Number(values.size ?? 900))));
  const runs = Number(values.runs ?? 3);
  say(titleOf(backup, runs));
  say(await kubectlTable(backup, { runs, setCache }));
}

async function runRoutine(): Promise<void> {
  const backup = resolve(values.file ?? (await kubernetesBackup(Number(values.size ?? 900))));
  const runs = Number(values.runs ?? 3);
  const scratch = mkdtempSync(join(tmpdir(), 'etcdkit-bench-'));
  const places = { backup, scratch, root: projectRoot(), baseline: values.baseline };
  try {
    say(titleOf(backup, runs));
    for await (const line of routineTable(places, { only: values.only, runs, setCache })) say(line);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function runFollow(): Promise<void> {
  const runs = Number(values.runs ?? 3);
  const scratch = mkdtempSync(join(tmpdir(), 'etcdkit-bench-'));
  try {
    const lines = await followTable({ root: projectRoot(), scratch, runs, setCache });
    say([titleOf('an hour of writes', runs), ...lines].join('\n'));
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function runScale(): void {
  const runs = Number(values.runs ?? 1);
  const scratch = mkdtempSync(join(tmpdir(), 'etcdkit-bench-'));
  try {
    say(titleOf('generated inputs', runs));
    for (const line of scaleTable({ root: projectRoot(), scratch, only: values.only, runs })) say(line);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function rejectOptions(...names: Array<keyof typeof values>): void {
  for (const name of names)
    if (values[name]) throw new TypeError(`the table ${values.table} does not take --${name}`);
}

if (values.table !== 'member' || values.members !== undefined) rejectOptions('encrypted');
if (values.table === 'member') {
  rejectOptions('shape', 'file');
  await runOnMembers();
} else if (values.table === 'routine') {
  rejectOptions('shape', 'members');
  await runRoutine();
} else if (values.table === 'kubectl') {
  rejectOptions('shape', 'only', 'members', 'baseline');
  await runKubectl();
} else if (values.table === 'follow') {
  rejectOptions('shape', 'only', 'size', 'file', 'members', 'baseline');
  await runFollow();
} else if (values.table === 'scale') {
  rejectOptions('shape', 'size', 'file', 'members', 'baseline', 'cold');
  runScale();
} else if (values.table === 'disk') {
  rejectOptions('shape', 'only', 'size', 'file', 'members', 'baseline', 'cold');
  say(diskTable(tmpdir(), Number(values.runs ?? 5)));
} else if (Object.hasOwn(TABLES, values.table)) {
  rejectOptions('members', 'baseline');
  await runOnBackups(values.table as keyof typeof TABLES);
} else throw new TypeError(`there is no table ${values.table}`);
