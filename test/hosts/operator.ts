/** Acts as an operator who runs `doctor` and pastes the commands that it prints. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host, Outcome } from './host.ts';

const EXIT_CODES = { healthy: 0, undecided: 1, 'cause-found': 3 };
const COMMAND_LINE = /^ {5}\S/;
const SHELL_LOOP = /(?:^|[\s;&|('"])(?:for|while|until)\s.*;\s*do\b|(?:^|;)\s*done\b/m;
const COMMENTED_COMMAND = /^\s*#/m;
const ROUNDS_MAX = 3;

interface Cause {
  id: string;
  summary: string;
  proof: string[];
}

/** The fields of `doctor --json` that the tests read. */
export interface Report {
  verdict: keyof typeof EXIT_CODES;
  cause: Cause | null;
  risks: Cause[];
  installations: { name: string; state: string }[];
  steps: { text: string; commands: string[] }[];
}

/** One run of `doctor`, as the operator sees it. */
interface Advice {
  isHealthy: boolean;
  /** The printed commands, as one script. */
  script: string;
}

export class Operator {
  /** The commands and their outputs, for the report of a failure. */
  readonly transcript: string[] = [];
  readonly #scenario: string;
  /** The outputs of `doctor --json`, in order. */
  readonly #reports: Array<{ hostName: string; json: string }> = [];

  #beforeFirstCommand: (() => Promise<void>) | undefined;

  /** `scenario` is the start of the names of recorded reports. */
  constructor(scenario: string) {
    this.#scenario = scenario;
  }

  /** Runs an action once, just before the next command or diagnosis. */
  beginWith(action: () => Promise<void>): void {
    this.#beforeFirstCommand = action;
  }

  async #begin(): Promise<void> {
    const action = this.#beforeFirstCommand;
    this.#beforeFirstCommand = undefined;
    await action?.();
  }

  /** Runs a command that may fail, and adds it to the transcript. */
  async enter(host: Host, command: string, input?: string): Promise<Outcome> {
    await this.#begin();
    const outcome = await host.attempt(command, input);
    this.#note(host, command, outcome);
    return outcome;
  }

  /** Returns the report of `doctor --json`. Asserts that a replay of its facts decides the same. */
  async diagnose(host: Host): Promise<Report> {
    await this.#begin();
    const live = await host.attempt('etcdkit doctor --json');
    this.#reports.push({ hostName: host.name, json: live.stdout });
    const report = parseReport(live);
    const replay = await host.attempt(
      'cat >facts.json; etcdkit doctor --facts facts.json --json',
      live.stdout,
    );
    const replayed = parseReport(replay);
    assert.equal(replayed.verdict, report.verdict);
    assert.deepEqual(replayed.steps, report.steps);
    assertPlain((await this.enter(host, 'etcdkit doctor --facts facts.json')).stdout);
    return report;
  }

  /** Asserts that `doctor` names one of these causes, and returns its report. */
  async expectCause(host: Host, ...ids: string[]): Promise<Report> {
    const report = await this.diagnose(host);
    const found = report.cause?.id ?? report.verdict;
    assert.ok(ids.includes(found), `${host.name}: expected ${ids.join(' or ')}, but found ${found}`);
    assert.equal(report.verdict, 'cause-found');
    return report;
  }

  /** Runs `doctor`, and returns the commands that it prints. */
  async consult(host: Host): Promise<Advice> {
    const { status, stdout } = await this.enter(host, 'etcdkit doctor');
    assert.ok(Object.values(EXIT_CODES).includes(status!), `${host.name}: doctor has exit code ${status}`);
    assertPlain(stdout);
    const commands = stdout.split('\n').filter((line) => COMMAND_LINE.test(line));
    return { isHealthy: status === EXIT_CODES.healthy, script: commands.join('\n') };
  }

  /** Runs `doctor`, and pastes its commands into a new shell, which has no terminal and goes on after an error. */
  async pasteSteps(host: Host): Promise<Advice> {
    const advice = await this.consult(host);
    if (advice.isHealthy || advice.script === '') return advice;
    const outcome = await host.attempt('cat >pasted.sh; bash pasted.sh </dev/null', advice.script);
    this.#note(host, '(the printed commands)', outcome);
    return advice;
  }

  /**
   * Pastes the steps of `doctor` on each host in turn, until it reports HEALTHY on all. A round ends when the members
   * serve, so that the next one does not interrupt a start.
   */
  async follow(...hosts: Host[]): Promise<void> {
    for (let round = 1; round <= ROUNDS_MAX; round++) {
      const advices: Advice[] = [];
      for (const host of hosts) advices.push(await this.pasteSteps(host));
      if (advices.every(({ isHealthy }) => isHealthy)) return;
      await Promise.all(hosts.map((host) => this.enter(host, 'wait_until is_serving')));
    }
    await this.expectHealthy(...hosts);
  }

  /** Asserts that `doctor` reports HEALTHY on each host. */
  async expectHealthy(...hosts: Host[]): Promise<void> {
    for (const host of hosts) {
      const { isHealthy } = await this.consult(host);
      assert.ok(isHealthy, `${host.name} is not HEALTHY`);
    }
  }

  #note(host: Host, command: string, { status, stdout, stderr }: Outcome): void {
    this.transcript.push(`${host.name}# ${command}\n${stdout}${stderr}[exit code ${status}]`);
  }

  /** Adds a report that nothing asserts, so that a failure keeps the last state of the host. */
  async observe(host: Host): Promise<void> {
    this.#reports.push({ hostName: host.name, json: (await host.attempt('etcdkit doctor --json')).stdout });
  }

  /** Writes all reports to a folder. `etcdkit doctor --facts` replays each. */
  saveReports(folder: string): void {
    mkdirSync(folder, { recursive: true });
    for (const [at, { hostName, json }] of this.#reports.entries())
      writeFileSync(join(folder, `${this.#scenario}-${at + 1}-${hostName}.json`), json);
  }
}

/** Returns the commands of all steps. */
export function commandsOf({ steps }: Report): string[] {
  return steps.flatMap(({ commands }) => commands);
}

/** Asserts that the first step is a sentence, which the operator carries out by hand. */
export function assertManualStep({ steps }: Report): void {
  assert.deepEqual(steps[0]?.commands, []);
}

function parseReport({ status, stdout, stderr }: Outcome): Report {
  assert.ok(stdout.startsWith('{'), `doctor printed no report:\n${stdout}${stderr}`);
  const report = JSON.parse(stdout) as Report;
  assert.equal(status, EXIT_CODES[report.verdict], `exit code ${status} for ${report.verdict}\n${stderr}`);
  return report;
}

function assertPlain(output: string): void {
  assert.doesNotMatch(output, SHELL_LOOP);
  assert.doesNotMatch(output, COMMENTED_COMMAND);
}
