/** The table `disk`: the sync times of `check disk` beside those of fio, and on a disk that strace slows down. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import type { CheckDiskResult } from '../../src/index.ts';
import { projectRoot } from '../support/project.ts';
import { median } from './measure.ts';

type Percentiles = Pick<CheckDiskResult, 'p50Ms' | 'p90Ms' | 'p99Ms'>;

interface FioReport {
  jobs: [{ sync: { lat_ns: { percentile: Record<string, number> } } }];
}

const FIO =
  'fio --name=wal --rw=write --ioengine=sync --fdatasync=1 --bs=2300 --size=64000000 --runtime=10 --unlink=1 --output-format=json';
const SLOWED =
  'strace -f -o /dev/null --seccomp-bpf -e trace=fdatasync -e inject=fdatasync:delay_enter=20000';

function runOurs(folder: string, wrapper: string[] = []): CheckDiskResult {
  const ours = [
    process.execPath,
    join(projectRoot(), 'bin', 'etcdkit.js'),
    'check',
    'disk',
    folder,
    '--json',
  ];
  const [program, ...args] = [...wrapper, ...ours];
  const { stdout, stderr, error } = spawnSync(program!, args, { encoding: 'utf8' });
  if (!stdout) throw error ?? new TypeError(stderr);
  return JSON.parse(stdout) as CheckDiskResult;
}

function runFio(folder: string): Percentiles {
  const [program, ...args] = FIO.split(' ');
  const report = JSON.parse(execFileSync(program!, args, { cwd: folder, encoding: 'utf8' })) as FioReport;
  const msAt = (percent: number): number => report.jobs[0].sync.lat_ns.percentile[percent.toFixed(6)]! / 1e6;
  return { p50Ms: msAt(50), p90Ms: msAt(90), p99Ms: msAt(99) };
}

function rowOf(name: string, runs: readonly Percentiles[]): string {
  const cells = (['p50Ms', 'p90Ms', 'p99Ms'] as const).map((key) => {
    const values = runs.map((run) => run[key]);
    const [middle, lowest, highest] = [median(values), Math.min(...values), Math.max(...values)];
    return `${middle.toFixed(2)} (${lowest.toFixed(2)} to ${highest.toFixed(2)})`;
  });
  return `| ${name} | ${cells.join(' | ')} |`;
}

/** Runs both programs alternately in `folder`. Needs fio and strace. */
export function diskTable(folder: string, runs: number): string {
  const pairs = Array.from({ length: runs }, () => ({ ours: runOurs(folder), fio: runFio(folder) }));
  const slowed = runOurs(folder, SLOWED.split(' '));
  return [
    '| sync, ms | median | 90 % | 99 % |',
    '|---|--:|--:|--:|',
    rowOf(
      'check disk',
      pairs.map(({ ours }) => ours),
    ),
    rowOf(
      'fio',
      pairs.map(({ fio }) => fio),
    ),
    rowOf(`check disk, 20 ms added: ${slowed.verdict}`, [slowed]),
  ].join('\n');
}
