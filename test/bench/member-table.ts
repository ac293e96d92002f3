/** The table `member`: the commands of a disaster on a member that was written as Kubernetes writes, in wall seconds. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Build, program } from '../oracle/cache.ts';
import { startEtcd } from '../oracle/etcd.ts';
import { type BenchCommand, DAMAGED, measure, type Measurement, median } from './measure.ts';
import { compactedRevision, HOLES } from './recovery-inputs.ts';

export interface MemberPlaces {
  /** Folder with the directories that `kubernetesMembers` creates. They are only read. */
  members: string;
  /** An empty directory. */
  scratch: string;
  /** Checkout of the build to measure. */
  root: string;
  /** Checkout of another build, which is measured beside it. */
  baseline: string | undefined;
}

interface TableOptions {
  /** A part of the names of the rows to measure. The rows that they depend on are measured too. */
  only: string;
  runs: number;
  /** Loads a file or directory into the page cache, or evicts it. */
  setCache: (path: string) => void;
}

/** The time that a row may take, as a multiple of another row. */
interface Target {
  factor: number;
  of: string;
}

/** A command for the build in a checkout, or the names of the rows whose sum it is. */
type Row = { name: string; target?: Target; isOfEtcdutl?: boolean } & (
  | { command: (root: string) => BenchCommand }
  | { parts: string[] }
);

const [VERIFY, DEFRAG, FLOOR] = ['verify, healthy', 'defrag, healthy', 'verify plus defrag'];
const [THEIR_DEFRAG, THEIR_MIGRATE] = ['etcdutl 3.6 defrag', 'etcdutl 3.7 migrate'];
const RECOVER_PAST = 'recover -o to a compacted point';

const TABLE_HEAD = `| job | s | CPU, s | peak, MB | ratio | target | baseline, s | baseline peak, MB |
|---|--:|--:|--:|--:|---|--:|--:|`;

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

/** Returns the key of an object. One that was last written below the compaction costs more than a recent one. */
function findOldKey(root: string, backup: string): string {
  const { file, args } = etcdkit(root, [
    'kv',
    'get',
    backup,
    '/registry/pods/',
    '--prefix',
    '--keys-only',
    '--limit=1',
  ]);
  return execFileSync(file, args, { encoding: 'utf8' }).trim();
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
      { name: 'verify', command: reading([damaged], ['verify', damaged], DAMAGED) },
      { name: 'recover -o', command: reading([damaged], recover(output), exitCode) },
      { name: 'restore --all-members --old-data-dir', command: restore },
    ].map((row) => ({ ...row, name: `${row.name}, ${description}` }));
    return [
      ...steps,
      {
        name: `the three steps, ${description}`,
        parts: steps.map((step) => step.name),
        target: { factor: 3, of: THEIR_DEFRAG },
      },
      {
        name: `recover -o of three members, ${description}`,
        command: reading([damaged, ...peers], [...recover(output), ...peers]),
        target: floors(3),
      },
    ];
  };

  const migrate = ['migrate', `--data-dir=${copy}`, '--target-version=3.7'];
  const etcdutl = (name: string, version: Build, flags: string[], input: string): Row => {
    const { file, args } = program(version, 'etcdutl');
    const command = { label: name, file, args: [...args, ...flags] };
    return { name, isOfEtcdutl: true, command: () => prepared(command, [copy], input) };
  };
  const earlier = join(places.members, 'earlier.db');
  const point = `--until=${compactedRevision(healthy, earlier)}`;
  const latest = join(places.members, 'latest.db');
  const others: Array<[name: string, args: string[], exitCode?: number]> = [
    ['bundle create', ['bundle', 'create', healthy, '-o', `${output}.tar.gz`]],
    ['db iterate-bucket', ['db', 'iterate-bucket', latest, 'key']],
    ['drill', ['drill', latest]],
    ['k8s deleted', ['k8s', 'deleted', earlier, healthy]],
    ['convert --to level', ['convert', latest, '--to', 'level', '-o', output]],
    ['compare', ['compare', latest, healthy]],
    ['diff', ['diff', latest, healthy]],
    ['k8s get', ['k8s', 'get', latest]],
    ['edit --compact', ['edit', latest, '--compact', '-o', output]],
    ['lease ls', ['lease', 'ls', healthy]],
    ['hashkv', ['hashkv', healthy]],
    ['upgrade check', ['upgrade', 'check', healthy, '--to', '3.7']],
    ['report', ['report', latest, '-o', `${output}.html`]],
  ];
  const readerTarget = { factor: 0.5, of: VERIFY };
  return [
    { name: VERIFY, command: reading([healthy], ['verify', healthy]) },
    {
      name: DEFRAG,
      command: (root) => prepared(etcdkit(root, ['defrag', '--data-dir', copy]), [copy], healthy),
    },
    { name: FLOOR, parts: [VERIFY, DEFRAG] },
    etcdutl(THEIR_DEFRAG, '3.6', ['defrag', '--data-dir', copy], healthy),
    {
      name: 'kv get of one key',
      command: reading([healthy], ['kv', 'get', healthy, findOldKey(places.root, earlier)]),
      target: readerTarget,
    },
    { name: 'member ls', command: reading([healthy], ['member', 'ls', healthy]), target: readerTarget },
    {
      name: 'recover -o, healthy',
      command: reading([healthy], ['recover', healthy, '-o', output]),
      target: floors(2),
    },
    {
      name: 'save, healthy',
      command: reading([healthy], ['save', '--data-dir', healthy, '-o', output]),
      target: floors(1.25),
    },
    {
      name: 'edit --compact, healthy',
      command: reading([healthy], ['edit', healthy, '--compact', '-o', output]),
      target: floors(1.25),
    },
    {
      name: 'restore DIR, healthy',
      command: reading([healthy], ['restore', healthy, '--data-dir', output]),
      target: floors(2),
    },
    {
      name: RECOVER_PAST,
      command: reading([healthy, earlier], ['recover', healthy, earlier, point, '-o', output]),
    },
    {
      name: 'k8s get at a compacted point',
      command: reading(
        [healthy, earlier],
        ['k8s', 'get', healthy, 'deployments', '-n', 'namespace-1', point, '--backups', earlier],
      ),
      target: { factor: 1, of: RECOVER_PAST },
    },
    ...HOLES.flatMap(rowsOfHole),
    ...others.map(([name, args, exitCode]) => ({
      name: `other: ${name}`,
      command: reading(
        args.filter((word) => word.startsWith(places.members)),
        args,
        exitCode,
      ),
    })),
    etcdutl(THEIR_MIGRATE, '3.7', migrate, single),
    {
      name: 'migrate of a single member to 3.7',
      command: (root) => prepared(etcdkit(root, migrate), [copy], single),
      target: { factor: 1.2, of: THEIR_MIGRATE },
    },
  ];
}

/** Returns the rows that match, with those that they need. */
function select(rows: readonly Row[], only: string): Row[] {
  const names = new Set<string>();
  for (const row of rows.toReversed()) {
    if (!row.name.includes(only) && !names.has(row.name)) continue;
    for (const name of [row.name, row.target?.of ?? row.name, ...('parts' in row ? row.parts : [])])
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

/** The measurement of each row in one round, for one build. */
type Round = Map<string, Measurement>;

/** Measures each row once for each build. */
function measureRound(rows: readonly Row[], roots: readonly string[]): Round[] {
  const rounds = roots.map((): Round => new Map());
  for (const row of rows)
    for (const [i, round] of rounds.slice(0, row.isOfEtcdutl ? 1 : undefined).entries()) {
      const parts =
        'parts' in row ? row.parts.map((name) => round.get(name)!) : [measure(row.command(roots[i]!))];
      round.set(row.name, combine(parts, sum));
    }
  return rounds;
}

function lineOf({ name, target }: Row, ours: readonly Round[], baseline: readonly Round[]): string {
  const cellsOf = (rounds: readonly Round[]): string[] => {
    const measurements = rounds.flatMap((round) => round.get(name) ?? []);
    if (measurements.length === 0) return ['', '', ''];
    const { wallSeconds, cpuSeconds, peakBytes = Number.NaN } = combine(measurements, median);
    return [wallSeconds.toFixed(2), cpuSeconds.toFixed(2), (peakBytes / 1e6).toFixed(0)];
  };
  const ratioIn = (round: Round, other: string): number =>
    round.get(name)!.wallSeconds / round.get(other)!.wallSeconds;
  const comparison = target
    ? [median(ours.map((round) => ratioIn(round, target.of))).toFixed(2), `≤ ${target.factor} × ${target.of}`]
    : ['', ''];
  const [baselineSeconds, , baselinePeak] = cellsOf(baseline);
  return `| ${[name, ...cellsOf(ours), ...comparison, baselineSeconds, baselinePeak].join(' | ')} |`;
}

/** Measures all rows in turn, several times, and returns the lines of the table. */
export async function memberTable(places: MemberPlaces, options: TableOptions): Promise<string[]> {
  const { members, scratch, root, baseline } = places;
  const single = join(scratch, 'single.etcd');
  const rows = select(rowsOf(places, options, single), options.only);
  if (rows.some(({ name }) => name === THEIR_MIGRATE)) {
    cpSync(join(members, 'a.etcd'), single, { recursive: true });
    await (await startEtcd('3.6', { name: 'a', dataDir: single, forceNewCluster: true })).stop();
  }
  const roots = baseline === undefined ? [root] : [root, baseline];
  const runs = Array.from({ length: options.runs }, () => measureRound(rows, roots));
  const roundsOf = (index: number): Round[] => runs.flatMap((rounds) => rounds[index] ?? []);
  return [TABLE_HEAD, ...rows.map((row) => lineOf(row, roundsOf(0), roundsOf(1)))];
}
