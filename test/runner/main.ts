/** The command line of the test runner. Its last line of output is `N passed, N failed, N skipped`. */
import { randomInt } from 'node:crypto';
import { chmodSync, existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, statfsSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { HANG_MS, SEED } from '../support/tier.ts';
import type { Job } from './job.ts';
import { AREAS, jobsOfFiles, planJobs, type Shard } from './plan.ts';
import { parseCpuSeconds } from './process.ts';
import { type QueueResult, type QueueSettings, runQueue } from './queue.ts';
import { type Tier, TIERS } from './tiers.ts';

const MEMORY_DISK = '/dev/shm';
const MEMORY_DISK_BYTES_MIN = 8 * 2 ** 30;
/** Delay that lets a test report its own hang first, since it knows the step. */
const HANG_MARGIN_MS = 30_000;
/**
 * Variables of the caller that would change the output of the program. Extra certificates also double the startup time
 * of every Node process.
 */
const IGNORED_VARIABLE =
  /^(?:ETCD(?:CTL|UTL)?_|ETCDKIT_COMPAT$|(?:FORCE|NO)_COLOR$|COLUMNS$|BASH_ENV$|NODE_EXTRA_CA_CERTS$)/;

const COSTLY_FILE_COUNT = 10;

const TIME_IS_OVER = Symbol('the search has reached its minutes');
const SEARCH = { command: 'npm run test:search', cpuSecondsMax: Infinity };

const USAGE = [
  'usage: npm test [-- AREA…]',
  '       .ci/run [AREA…]',
  '       npm run test:full [-- AREA… --shard K/N]',
  '       npm run test:search -- --minutes N [AREA…]',
  "AREA is a part of a test file's path, or one of these:",
  `  ${AREAS.join(' ')}\n`,
].join('\n');

interface Request {
  tier: Tier;
  jobs: Job[];
  /** Duration of a search with new seeds. Undefined for one pass with the fixed seed. */
  minutes: number | undefined;
  /** Whether each result is also printed for the runner that has started this one. */
  printsEvents: boolean;
}

/** One pass over the queue. */
interface Pass {
  seed: number;
  results: QueueResult[];
}

const print = (text: string): void => void process.stdout.write(`${text}\n`);

/** Runs a tier and returns the exit code. `buildTimes` is the output of the shell's `times` after the build. */
export async function main(argv: string[], buildTimes: string): Promise<number> {
  let request: Request;
  try {
    request = parseRequest(argv);
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n${USAGE}`);
    return 2;
  }
  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(name, () => interruption.abort());
  process.stdout.on('error', () => interruption.abort());
  const temporary = makeTemporary();
  try {
    const passes = await runPasses(request, temporary, interruption);
    const isInterrupted = interruption.signal.aborted && interruption.signal.reason !== TIME_IS_OVER;
    const isPassed = summarize(request, passes, parseCpuSeconds(buildTimes), isInterrupted);
    return isPassed ? 0 : 1;
  } finally {
    interruption.abort();
    rmSync(temporary, { recursive: true, force: true, maxRetries: 3 });
  }
}

function parseRequest(args: string[]): Request {
  const options = {
    minutes: { type: 'string' },
    shard: { type: 'string' },
    events: { type: 'boolean' },
  } as const;
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  const [name = '', ...words] = positionals;
  const isSearch = name === 'search';
  if (!isSearch && !Object.hasOwn(TIERS, name)) throw new Error(`"${name}" is not a tier`);
  const tier = isSearch ? 'full' : (name as Tier);
  // Without `--`, npm takes a flag for itself.
  const taken = Object.keys(options).find((flag) => `npm_config_${flag}` in process.env);
  if (taken) throw new Error(`npm needs -- before --${taken}`);
  const minutes = isSearch ? Number(values.minutes) : undefined;
  if (!isSearch && values.minutes) throw new Error('--minutes is a flag of test:search');
  if (minutes !== undefined && !(minutes > 0)) throw new Error('--minutes needs a number above 0');
  if (isSearch && words.length === 0) words.push('fuzz');
  const jobs = planJobs(tier, words, parseShard(values.shard));
  // Every word must contribute, or a run would pass without the tests that it names.
  const areas = words.filter((word) => AREAS.includes(word));
  const parts = words.filter((word) => !areas.includes(word));
  const selections = [...areas.map((area) => [area, ...parts]), ...parts.map((part) => [...areas, part])];
  const empty = selections.find((selection) => planJobs(tier, selection).length === 0);
  if (empty) throw new Error(`no test of "${TIERS[tier].command}" matches ${empty.join(' and ')}`);
  if (jobs.length === 0) throw new Error(`shard ${values.shard} has no test`);
  return { tier, jobs, minutes, printsEvents: values.events === true };
}

function parseShard(text = '1/1'): Shard {
  const [, number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (number < 1 || number > count) throw new Error('--shard needs K/N with K from 1 to N, such as 2/4');
  return { index: number - 1, count };
}

/** Tests create, sync and delete millions of files, so they use memory unless TMPDIR is set. */
function makeTemporary(): string {
  const isInMemory = process.env['TMPDIR'] === undefined && hasMemoryDisk();
  // The TMPDIR of macOS leaves no room for the name of a Unix socket.
  const onDisk = process.platform === 'darwin' ? '/tmp' : tmpdir();
  const path = mkdtempSync(join(isInMemory ? MEMORY_DISK : onDisk, 'etcdkit-'));
  chmodSync(path, 0o755);
  return realpathSync(path);
}

/** Returns whether a large memory file system is mounted and allows running the scripts that tests write. */
function hasMemoryDisk(): boolean {
  if (!existsSync(MEMORY_DISK)) return false;
  const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
  const mount = mounts.findLast((line) => line.includes(` ${MEMORY_DISK} `));
  const { bavail, bsize } = statfsSync(MEMORY_DISK);
  return mount?.includes('noexec') === false && bavail * bsize >= MEMORY_DISK_BYTES_MIN;
}

/** Runs the queue once. A search repeats it with new seeds, and ends its jobs when the minutes are over. */
async function runPasses(
  { tier, jobs, minutes, printsEvents }: Request,
  temporary: string,
  interruption: AbortController,
): Promise<Pass[]> {
  const { signal } = interruption;
  const inherited = Object.entries(process.env).filter(([name]) => !IGNORED_VARIABLE.test(name));
  const env: NodeJS.ProcessEnv = {
    ...Object.fromEntries(inherited),
    ETCDKIT_FULL: tier === 'full' ? '1' : '',
    // No command may find the etcd of this machine, or that of another test.
    ETCDKIT_ROOT: mkdtempSync(join(temporary, 'root-')),
  };
  // Many tests wait for a timer or a server, so it takes one more process to keep the cores busy.
  const concurrency = Math.min(availableParallelism() + 1, 8);
  const silenceMsMax = HANG_MS + HANG_MARGIN_MS;
  const onEvent = printsEvents ? print : undefined;
  const settings: QueueSettings = { temporary, env, concurrency, silenceMsMax, signal, print, onEvent };
  const runPass = async (seed: number, queue: readonly Job[]): Promise<Pass> => {
    env['ETCDKIT_SEED'] = String(seed);
    print(`ETCDKIT_SEED=${seed}`);
    const results = await runQueue(queue, settings);
    const deferred = jobsOfFiles(results.flatMap(({ deferredFiles }) => deferredFiles));
    if (deferred.length > 0) print('the files with tests that the plain host has skipped:');
    return { seed, results: [...results, ...(await runQueue(deferred, settings))] };
  };
  if (minutes === undefined) return [await runPass(SEED, jobs)];

  setTimeout(() => interruption.abort(TIME_IS_OVER), minutes * 60_000).unref();
  const passes: Pass[] = [];
  while (!signal.aborted) {
    // A short search reaches only some jobs, so each pass starts with another one.
    const first = randomInt(jobs.length);
    passes.push(await runPass(randomInt(2 ** 32), [...jobs.slice(first), ...jobs.slice(0, first)]));
  }
  return passes;
}

function printCosts(results: readonly QueueResult[]): void {
  const costs = [...new Map(results.flatMap(({ fileCosts }) => [...fileCosts]))];
  if (costs.length < 2) return;
  print('\nthe most expensive files, in CPU seconds:');
  for (const [file, seconds] of costs.toSorted(([, a], [, b]) => b - a).slice(0, COSTLY_FILE_COUNT))
    print(`${seconds.toFixed(1).padStart(7)}  ${file}`);
}

/** Prints the skips, failures and costs, and returns whether the run passed. */
function summarize(
  { tier, jobs, minutes }: Request,
  passes: readonly Pass[],
  buildCpuSeconds: number,
  isInterrupted: boolean,
): boolean {
  const results = passes.flatMap((pass) => pass.results);
  const sum = (of: (result: QueueResult) => number): number => results.reduce((n, each) => n + of(each), 0);
  const skips = results.flatMap((result) => result.skips);
  printCosts(results);
  print('');
  for (const reason of new Set(skips))
    print(`skipped ${skips.filter((each) => each === reason).length}: ${reason}`);
  for (const { seed, results } of passes) {
    const suffix = minutes === undefined ? '' : `, ETCDKIT_SEED=${seed}`;
    for (const line of results.flatMap(({ failures }) => failures)) print(`FAILED ${line}${suffix}`);
  }

  const { command, cpuSecondsMax } = minutes === undefined ? TIERS[tier] : SEARCH;
  const { user, system } = process.cpuUsage();
  const cpuSeconds = Math.round(sum((result) => result.cpuSeconds) + buildCpuSeconds + (user + system) / 1e6);
  if (cpuSeconds > cpuSecondsMax)
    print(`warning: the budget is ${cpuSecondsMax} CPU seconds; make the files above cheaper`);

  const passedCount = sum((result) => result.passedCount);
  const failedCount = sum((result) => result.failures.length);
  const hasEvidence = passedCount > 0 || jobs.every(({ files }) => !files);
  let verdict = hasEvidence ? 'passed' : 'ran no test';
  if (failedCount > 0) verdict = 'failed';
  if (isInterrupted) verdict = 'interrupted';
  const seconds = Math.round(performance.now() / 1000);
  const cost = `${cpuSeconds} CPU seconds (build: ${Math.round(buildCpuSeconds)})`;
  print(`${command}: ${verdict} after ${seconds} s, ${cost}`);
  print(`${passedCount} passed, ${failedCount} failed, ${skips.length} skipped`);
  return verdict === 'passed';
}
