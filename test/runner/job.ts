/** Runs one job, which is a command or a set of test files, and decides whether it passed. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { FULL_ONLY_REASON } from '../support/tier.ts';
import { runProcess } from './process.ts';
import { EVENT_MARK, type RunnerEvent, type TestResult } from './reporter.ts';
import { isSkipAllowed } from './skips.ts';

const REPORTER = new URL('reporter.js', import.meta.url).href;
const PREPARE = new URL('prepare.js', import.meta.url).href;
const OUTPUT_LINES_MAX = 60;
/** The first line of a fatal message of V8 or Node. The stack trace after it can be longer than the output that is kept. */
const FATAL_START = /^(?:# +Fatal |FATAL ERROR: |\s*# .*Assertion failed)/;
const FATAL_LINES_MAX = 8;

export interface Job {
  name: string;
  /** The program and its arguments. For test files, the program is Node and the arguments are added. */
  command: readonly string[];
  /** Absolute paths of the compiled test files that share the process. */
  files?: readonly string[];
  env?: Readonly<Record<string, string>>;
  /** Names of the jobs that must pass first. */
  needs?: readonly string[];
  /** True if the files with a skipped test run again after the queue, as the user and with the programs of this run. */
  defersSkips?: boolean;
}

export interface JobSettings {
  /** Directory in which each job gets its own TMPDIR. */
  temporary: string;
  env: NodeJS.ProcessEnv;
  silenceMsMax: number;
  signal: AbortSignal;
  print: (text: string) => void;
  /** Receives the line with the result of each test. */
  onEvent?: ((line: string) => void) | undefined;
}

export interface JobResult {
  passedCount: number;
  /** The reason of each allowed skip. */
  skips: string[];
  /** The compiled file of each skip, if the job defers them. */
  deferredFiles: string[];
  /** One line for each failure. The job passed if there is none. */
  failures: string[];
  cpuSeconds: number;
  /** The CPU seconds of each test file, by the path of its source. */
  fileCosts: Map<string, number>;
}

const indent = (text: string): string => text.replaceAll(/^/gm, '    ');
const sourceOf = (file: string): string => file.replace(/.*\/dist\/(?=test\/)/, '').replace(/\.js$/, '.ts');

/** Runs the job once. Prints each failure as it occurs, because a failed test may keep its process alive. */
export async function runJob(job: Job, settings: JobSettings): Promise<JobResult> {
  const folder = mkdtempSync(join(settings.temporary, 'job-'));
  const env = { ...settings.env, ...job.env, TMPDIR: join(folder, 'tmp') };
  mkdirSync(env.TMPDIR);
  // Some tests run the program as another user.
  chmodSync(folder, 0o755);
  chmodSync(env.TMPDIR, 0o1777);

  const results = new Results(job, env, settings);
  const command = [...job.command, ...testArguments(job, folder)];
  const onLine = (line: string): void => results.addLine(line);
  const { failure, cpuSeconds } = await runProcess(command, { ...settings, env, onLine });
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  const result = { ...results.finish(failure), cpuSeconds };
  // A file that has the process to itself also pays for loading it.
  if (job.files?.length === 1) result.fileCosts = new Map([[sourceOf(job.files[0]!), cpuSeconds]]);
  return result;
}

function testArguments({ files }: Job, folder: string): string[] {
  if (!files) return [];
  const entry = join(folder, 'entry.mjs');
  const imports = files.map((file) => `import "${pathToFileURL(file).href}";`);
  const lines = [`import { finishLoading } from "${PREPARE}";`, ...imports, 'finishLoading();'];
  writeFileSync(entry, lines.join('\n'));
  return [`--test-reporter=${REPORTER}`, entry];
}

/** The results of one process, collected from its output. */
class Results {
  readonly #job: Job;
  readonly #env: NodeJS.ProcessEnv;
  readonly #settings: JobSettings;
  readonly #result: Omit<JobResult, 'cpuSeconds'> = {
    passedCount: 0,
    skips: [],
    deferredFiles: [],
    failures: [],
    fileCosts: new Map(),
  };
  readonly #filesWithoutTest: Set<string | undefined>;
  readonly #output: string[] = [];
  readonly #fatal: string[] = [];
  #lastTest: string | undefined;
  #isFinished = false;

  constructor(job: Job, env: NodeJS.ProcessEnv, settings: JobSettings) {
    this.#job = job;
    this.#env = env;
    this.#settings = settings;
    this.#filesWithoutTest = new Set(job.files);
  }

  addLine(line: string): void {
    const at = line.lastIndexOf(`${EVENT_MARK}{"type":`);
    const output = at < 0 ? line : line.slice(0, at);
    if (output !== '') this.#addOutput(output);
    if (at < 0) return;
    const event = JSON.parse(line.slice(at + EVENT_MARK.length)) as RunnerEvent;
    if ('file' in event) this.#settings.onEvent?.(line.slice(at));
    if (event.type === 'started') this.#lastTest = event.name;
    else if (event.type === 'finished') this.#isFinished = true;
    else if (event.type === 'cost') this.#result.fileCosts.set(sourceOf(event.file), event.cpuSeconds);
    else this.#addTest(event);
  }

  #addOutput(line: string): void {
    const isFatal = this.#fatal.length > 0 || FATAL_START.test(line);
    if (isFatal && this.#fatal.length < FATAL_LINES_MAX) this.#fatal.push(line);
    this.#output.push(line);
    if (this.#output.length > OUTPUT_LINES_MAX) this.#output.shift();
  }

  #addTest({ type, name, file, detail }: TestResult): void {
    this.#filesWithoutTest.delete(file);
    const title = file ? `${name} (${sourceOf(file)})` : name;
    if (type === 'passed') this.#result.passedCount++;
    else if (type === 'failed') this.#fail(title, detail);
    else if (this.#job.defersSkips && detail !== FULL_ONLY_REASON) this.#result.deferredFiles.push(file!);
    else if (isSkipAllowed(detail, this.#env)) this.#result.skips.push(detail);
    else this.#fail(title, `skipped for a reason that test/runner/skips.ts does not allow: ${detail}`);
  }

  #fail(what: string, detail?: string): void {
    const line = `${this.#job.name}: ${what}`;
    this.#result.failures.push(line);
    this.#settings.print(detail ? `✖ ${line}\n${indent(detail)}` : `✖ ${line}`);
  }

  /** Adds the failures of the process itself. `exitFailure` describes an exit with a code other than 0. */
  finish(exitFailure: string | undefined): Omit<JobResult, 'cpuSeconds'> {
    const { failures } = this.#result;
    // The runner has killed the process, and reports that itself.
    if (this.#settings.signal.aborted) return this.#result;
    if (this.#job.files && !this.#isFinished) {
      const when = this.#lastTest ? `; the last test that started is "${this.#lastTest}"` : '';
      this.#fail(`${exitFailure ?? 'exited before its last test'}${when}`);
    } else if (failures.length === 0 && exitFailure) this.#fail(exitFailure);
    else for (const file of this.#filesWithoutTest) this.#fail(`no test ran in ${sourceOf(file!)}`);

    if (failures.length > 0 && this.#fatal.length > 0)
      this.#settings.print(
        `  a process of ${this.#job.name} has crashed:\n${indent(this.#fatal.join('\n'))}`,
      );
    if (failures.length > 0 && this.#output.length > 0)
      this.#settings.print(`  the output of ${this.#job.name} ends:\n${indent(this.#output.join('\n'))}`);
    return this.#result;
  }
}
