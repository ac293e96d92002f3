/** The table `routine`: the jobs of a healthy cluster, beside their peer or another build, in wall seconds. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { program } from '../oracle/cache.ts';
import { type EtcdServer, startEtcd } from '../oracle/etcd.ts';
import { type BenchCommand, DAMAGED, measure, type Measurement, median } from './measure.ts';
import { copyWithZeroedLeaves } from './recovery-inputs.ts';
import { backupOf, restored } from './server-start.ts';

export interface RoutinePlaces {
  /** A backup with Kubernetes objects. It is only read. */
  backup: string;
  /** An empty directory. */
  scratch: string;
  /** Checkout of the build to measure. */
  root: string;
  /** Checkout of another build, which is measured beside it. */
  baseline: string | undefined;
}

interface TableOptions {
  /** A part of the names of the rows to measure. */
  only: string;
  runs: number;
  /** Loads a file or directory into the page cache, or evicts it. */
  setCache: (path: string) => void;
}

interface Row {
  name: string;
  /** The most wall time, as a multiple of the peer's, or else of the baseline's. */
  target: number;
  /** Creates the input, and returns the job on it. */
  prepare(): Promise<Job>;
}

interface Job {
  reads: string;
  args: string[];
  exitCode?: number;
  peer?: BenchCommand;
  server?: EtcdServer;
}

/** Size of the backup with two million records. */
const MANY_MEGABYTES = 1070;

const TABLE_HEAD = `| job | compared with | ours, s | theirs, s | ratio | target | our CPU, s | their CPU, s | our peak, MB | their peak, MB |
|---|---|--:|--:|--:|---|--:|--:|--:|--:|`;

function saveThenGzip(endpoint: string, output: string): BenchCommand {
  const { file, args } = program('3.6', 'etcdctl');
  const script = 'output=$1; shift; "$@" "$output" && gzip "$output"';
  const save = [file, ...args, `--endpoints=${endpoint}`, 'snapshot', 'save'];
  return { label: 'etcdctl, then gzip', file: 'sh', args: ['-c', script, 'sh', output, ...save] };
}

function rowsOf({ backup, scratch, root }: RoutinePlaces, output: string): Row[] {
  const onBackup = (name: string, args: string[]): Row => ({
    name,
    target: 0.5,
    prepare: async () => ({ reads: backup, args }),
  });
  const onMany = (command: string, flags: string[]): Row => ({
    name: `${command}, two million records`,
    target: 0.5,
    async prepare() {
      const many = await backupOf(MANY_MEGABYTES, 'many');
      return { reads: many, args: [command, many, ...flags] };
    },
  });
  const withHole = async (): Promise<Job> => {
    const reads = join(scratch, 'damaged.db');
    copyWithZeroedLeaves(await backupOf(MANY_MEGABYTES, 'many'), reads, 1);
    return { reads, args: ['recover', reads, '-o', output], exitCode: DAMAGED };
  };
  const fromServer = async (name = 'served'): Promise<Job> => {
    const reads = join(scratch, name);
    const server = await startEtcd('3.6', await restored(backup, reads));
    const args = ['backup', output, `--endpoints=${server.endpoint}`];
    return { reads, args, server, peer: saveThenGzip(server.endpoint, output) };
  };
  const withZstd = async (): Promise<Job> => {
    const job = await fromServer('served for zstd');
    return { ...job, args: [...job.args, '--compress=zstd'], peer: etcdkit('gzip', root, job.args) };
  };
  return [
    { name: 'backup', target: 0.6, prepare: fromServer },
    { name: 'zstd', target: 0.4, prepare: withZstd },
    onBackup('drill', ['drill', backup]),
    onBackup('k8s extract of all Pods', ['k8s', 'extract', backup, 'pods', '-o', output]),
    onBackup('k8s get of all Pods as YAML', ['k8s', 'get', backup, 'pods', '-o', 'yaml']),
    onMany('du', []),
    onMany('report', ['-o', `${output}.html`]),
    { name: 'recover with one zeroed leaf, two million records', target: 0.5, prepare: withHole },
  ];
}

function etcdkit(label: string, root: string, args: string[]): BenchCommand {
  return { label, file: process.execPath, args: [join(root, 'bin', 'etcdkit.js'), ...args] };
}

/** Returns the line for our runs, and for the runs that were made beside them. */
function lineOf(names: string[], target: string, ours: Measurement[], theirs: Measurement[] = []): string {
  const both = (describe: (runs: Measurement[]) => string): string[] =>
    [ours, theirs].map((runs) => (runs.length > 0 ? describe(runs) : ''));
  const ratios = theirs.map(({ wallSeconds }, run) => ours[run]!.wallSeconds / wallSeconds);
  const cells = [
    ...names,
    ...both((runs) => median(runs.map(({ wallSeconds }) => wallSeconds)).toFixed(1)),
    ratios.length > 0 ? median(ratios).toFixed(2) : '',
    target,
    ...both((runs) => median(runs.map(({ cpuSeconds }) => cpuSeconds)).toFixed(1)),
    ...both((runs) => (Math.max(...runs.map(({ peakBytes = 0 }) => peakBytes)) / 1e6).toFixed(0)),
  ];
  return `| ${cells.join(' | ')} |`;
}

/** Measures the rows in interleaved runs, and yields the lines of the table. */
export async function* routineTable(places: RoutinePlaces, options: TableOptions): AsyncGenerator<string> {
  const { scratch, root, baseline } = places;
  const out = join(scratch, 'out');
  yield TABLE_HEAD;
  for (const { name, target, ...row } of rowsOf(places, join(out, 'result'))) {
    if (!name.includes(options.only)) continue;
    const { reads, args, exitCode = 0, peer, server } = await row.prepare();
    const prepare = (): void => {
      rmSync(out, { recursive: true, force: true });
      mkdirSync(out);
      options.setCache(reads);
    };
    const others = [peer ?? [], baseline === undefined ? [] : etcdkit('the baseline', baseline, args)].flat();
    const commands = [etcdkit(name, root, args), ...others];
    const results = commands.map((): Measurement[] => []);
    try {
      for (let run = 0; run < options.runs; run++)
        for (const [index, command] of commands.entries())
          results[index]!.push(measure({ ...command, exitCode, prepare }));
    } finally {
      await server?.stop();
    }
    if (others.length === 0) yield lineOf([name, ''], '', results[0]!);
    for (const [index, { label }] of others.entries())
      yield lineOf([name, label], index === 0 ? `≤ ${target}` : '', results[0]!, results[index + 1]);
  }
}
