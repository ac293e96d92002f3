/** The table `member`: the commands of a disaster on a member that was written as Kubernetes writes, in CPU seconds. */
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { program } from '../oracle/cache.ts';
import { startEtcd } from '../oracle/etcd.ts';
import { type BenchCommand, DAMAGED, measure, type Measurement, median } from './measure.ts';
import { HOLES } from './recovery-inputs.ts';

export interface MemberPlaces {
  /** Folder with the directories that `kubernetesMembers` creates. They are only read. */
  members: string;
  /** An empty directory. */
  scratch: string;
  /** Checkout of the build to measure. */
  root: string;
  /** Checkout of another build, which is measured beside it and gives the floor. */
  baseline: string | undefined;
}

interface TableOptions {
  /** A part of the names of the rows to measure. The rows that they depend on are measured too. */
  only: string;
  runs: number;
  /** Loads a file or directory into the page cache, or evicts it. */
  setCache: (path: string) => void;
}

/** The CPU time that a row may take: a multiple of the floor, of itself in the other build, or of another row. */
interface Target {
  factor: number;
  of: string;
  /** Compares the wall time instead. */
  isWall?: boolean;
}

/** A command for the build in a checkout, or the names of the rows whose sum it is. */
type Row = { name: string; target?: Target } & (
  | { command: (root: string) => BenchCommand }
  | { parts: string[] }
);

const [FLOOR, BASELINE] = ['the floor', 'the baseline'];
const [VERIFY, DEFRAG, ETCDUTL] = ['verify, healthy', 'defrag, healthy', 'etcdutl 3.7 migrate'];
const MIGRATE = 'migrate of a single member to 3.7';

const TABLE_HEAD = `| job | CPU, s | wall, s | peak, MB | × floor | baseline CPU, s | baseline peak, MB | ratio | target |
|---|--:|--:|--:|--:|--:|--:|--:|---|`;

/** Returns the builder of commands that read `reads`. Each run begins with an empty directory `out`. */
function commandsOf({ scratch }: MemberPlaces, { setCache }: TableOptions) {
  const out = join(scratch, 'out');
  const copy = join(out, 'copy');
  const prepared = (command: BenchCommand, reads: string[], copied?: string): BenchCommand => ({
    ...command,
    prepare() {
      rmSync(out, { recursive: true, force: true });
      mkdirSync(out);
      if (copied !== undefined) cpSync(copied, copy, { recursive: true });
      for (const path of reads) setCache(path);
    },
  });
  return { out, copy, prepared };
}

function etcdkit(root: string, args: string[], exitCode = 0): BenchCommand {
  const label = `etcdkit ${args.join(' ')}`;
  return { label, file: process.execPath, args: [join(root, 'bin', 'etcdkit.js'), ...args], exitCode };
}

/** Returns the rows. `single` is the directory of a cluster of one member. */
function rowsOf(places: MemberPlaces, options: TableOptions, single: string): Row[] {
  const { out, copy, prepared } = commandsOf(places, options);
  const [healthy, ...peers] = ['a', 'b', 'c'].map((name) => join(places.members, `${name}.etcd`)) as [
    string,
    ...string[],
  ];
  const output = join(out, 'result');
  const reading =
    (reads: string[], args: string[], exitCode = 0) =>
    (root: string): BenchCommand =>
      prepared(etcdkit(root, args, exitCode), reads);
  const floors = (factor: number): Target => ({ factor, of: FLOOR });

  const rowsOfHole = ({ name, description, isLossy }: (typeof HOLES)[number]): Row[] => {
    const damaged = join(places.members, name);
    const recover = (path: string): string[] => ['recover', damaged, '-o', path];
    const exitCode = isLossy ? DAMAGED : 0;
    const restore = (root: string): BenchCommand => {
      const rescued = join(places.scratch, `${name}.db`);
      if (!existsSync(rescued)) measure(etcdkit(places.root, recover(rescued), exitCode));
      const args = ['restore', rescued, '--all-members', output, '--old-data-dir', damaged];
      return prepared(etcdkit(root, args), [rescued, damaged]);
    };
    const steps: Row[] = [
      {
        name: 'verify',
        command: reading([damaged], ['verify', damaged], DAMAGED),
        target: { factor: 1, of: VERIFY },
      },
      { name: 'recover -o', command: reading([damaged], recover(output), exitCode), target: floors(2) },
      { name: 'restore --all-members --old-data-dir', command: restore },
    ].map((row) => ({ ...row, name: `${row.name}, ${description}` }));
    return [
      ...steps,
      {
        name: `the three steps, ${description}`,
        parts: steps.map((step) => step.name),
        target: { factor: 0.25, of: BASELINE },
      },
      {
        name: `recover -o of three members, ${description}`,
        command: reading([damaged, ...peers], [...recover(output), ...peers]),
        target: floors(3),
      },
    ];
  };

  const migrate = ['migrate', `--data-dir=${copy}`, '--target-version=3.7'];
  const { file, args } = program('3.7', 'etcdutl');
  return [
    { name: VERIFY, command: reading([healthy], ['verify', healthy]) },
    {
      name: DEFRAG,
      command: (root) => prepared(etcdkit(root, ['defrag', '--data-dir', copy]), [copy], healthy),
    },
    { name: FLOOR, parts: [VERIFY, DEFRAG] },
    {
      name: 'recover -o, healthy',
      command: reading([healthy], ['recover', healthy, '-o', output]),
      target: floors(2),
    },
    {
      name: 'save, healthy',
      command: reading([healthy], ['save', '--data-dir', healthy, '-o', output]),
      target: floors(2),
    },
    {
      name: 'restore DIR, healthy',
      command: reading([healthy], ['restore', healthy, '--data-dir', output]),
      target: floors(2),
    },
    ...HOLES.flatMap(rowsOfHole),
    {
      name: ETCDUTL,
      command: () => prepared({ label: ETCDUTL, file, args: [...args, ...migrate] }, [copy], single),
    },
    {
      name: MIGRATE,
      command: (root) => prepared(etcdkit(root, migrate), [copy], single),
      target: { factor: 1.2, of: ETCDUTL, isWall: true },
    },
  ];
}

/** Returns the rows that match, with those that they need. */
function select(rows: readonly Row[], only: string): Row[] {
  const names = new Set([FLOOR]);
  for (const row of rows.toReversed()) {
    if (!row.name.includes(only) && !names.has(row.name)) continue;
    for (const name of [row.name, row.target?.of ?? FLOOR, ...('parts' in row ? row.parts : [])])
      names.add(name);
  }
  return rows.filter(({ name }) => names.has(name));
}

/** Combines the times of some measurements, and takes their highest peak. */
function combine(measurements: readonly Measurement[], ofTimes: (times: number[]) => number): Measurement {
  return {
    wallSeconds: ofTimes(measurements.map(({ wallSeconds }) => wallSeconds)),
    cpuSeconds: ofTimes(measurements.map(({ cpuSeconds }) => cpuSeconds)),
    peakBytes: Math.max(...measurements.map(({ peakBytes = Number.NaN }) => peakBytes)),
  };
}

const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0);

/** The measurements of each row: that of our build, and then that of the baseline, if there is one. */
type Results = Map<string, Measurement[]>;

function measureRow(row: Row, roots: readonly string[], runs: number, results: Results): Measurement[] {
  if ('parts' in row)
    return roots.map((_, i) =>
      combine(
        row.parts.map((name) => results.get(name)![i]!),
        sum,
      ),
    );
  const rounds = Array.from({ length: runs }, () => roots.map((root) => measure(row.command(root))));
  return roots.map((_, i) =>
    combine(
      rounds.map((round) => round[i]!),
      median,
    ),
  );
}

function lineOf({ name, target }: Row, results: Results): string {
  const [ours, baseline] = results.get(name) as [Measurement, Measurement?];
  const floor = results.get(FLOOR)!.at(-1);
  const reference =
    target && ({ [FLOOR]: floor, [BASELINE]: baseline }[target.of] ?? results.get(target.of)?.[0]);
  const ratioTo = (other?: Measurement, time: 'cpuSeconds' | 'wallSeconds' = 'cpuSeconds'): string =>
    other ? (ours[time] / other[time]).toFixed(2) : '';
  const peakOf = (one?: Measurement): string => (one?.peakBytes ? (one.peakBytes / 1e6).toFixed(0) : '');
  const cells = [
    name,
    ours.cpuSeconds.toFixed(1),
    ours.wallSeconds.toFixed(1),
    peakOf(ours),
    ratioTo(floor),
    baseline?.cpuSeconds.toFixed(1) ?? '',
    peakOf(baseline),
    ratioTo(reference, target?.isWall ? 'wallSeconds' : 'cpuSeconds'),
    target ? `≤ ${target.factor} × ${target.of}${target.isWall ? ', in wall time' : ''}` : '',
  ];
  return `| ${cells.join(' | ')} |`;
}

/** Measures the rows, and yields the lines of the table. The floor is `verify` plus `defrag` of the healthy member. */
export async function* memberTable(places: MemberPlaces, options: TableOptions): AsyncGenerator<string> {
  const { members, scratch, root, baseline } = places;
  const single = join(scratch, 'single.etcd');
  const rows = select(rowsOf(places, options, single), options.only);
  const results: Results = new Map();
  yield TABLE_HEAD;
  for (const [i, row] of rows.entries()) {
    if (row.name === ETCDUTL) {
      cpSync(join(members, 'a.etcd'), single, { recursive: true });
      await (await startEtcd('3.6', { name: 'a', dataDir: single, forceNewCluster: true })).stop();
    }
    const roots = baseline === undefined || row.name === ETCDUTL ? [root] : [root, baseline];
    results.set(row.name, measureRow(row, roots, options.runs, results));
    // The parts of the floor wait for it.
    if (!results.has(FLOOR)) continue;
    for (const one of rows.slice(row.name === FLOOR ? 0 : i, i + 1)) yield lineOf(one, results);
  }
}
