/** Runs the scripts of the rig, and commands on its hosts. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { projectRoot } from '../support/project.ts';
import { HANG_MS } from '../support/tier.ts';

/** Result of a command. */
export interface Outcome {
  /** Exit code, or null if the command was killed. */
  status: number | null;
  stdout: string;
  stderr: string;
}

const running = new Set<ChildProcess>();

/** Returns the path of a script of the rig. */
export function scriptPath(name: string): string {
  return join(projectRoot(), 'test/hosts/rig', name);
}

/** Returns arguments for setpriv, with which a script ends even if this process is killed. */
function boundToParent(name: string): string[] {
  return ['--pdeathsig', 'KILL', scriptPath(name)];
}

/** Runs a script of the rig, and kills it if it hangs. */
export async function runScript(name: string, args: readonly string[], input = ''): Promise<Outcome> {
  const child = spawn('setpriv', [...boundToParent(name), ...args], { detached: true });
  const timer = setTimeout(() => killGroup(child), HANG_MS);
  running.add(child);
  // A script may exit without reading its input.
  child.stdin.on('error', () => {});
  child.stdin.end(input);
  try {
    const [stdout, stderr] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'close'),
    ]);
    return { status: child.exitCode, stdout, stderr };
  } finally {
    clearTimeout(timer);
    running.delete(child);
  }
}

/** Runs a script with its output on the terminal and without a time limit. Returns whether it succeeded. */
export async function runScriptAloud(name: string): Promise<boolean> {
  const child = spawn('setpriv', boundToParent(name), {
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  running.add(child);
  await once(child, 'close');
  running.delete(child);
  return child.exitCode === 0;
}

/** Kills the scripts that still run, with their children. */
export function killScripts(): void {
  running.forEach(killGroup);
}

function killGroup(child: ChildProcess): void {
  try {
    process.kill(-child.pid!, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Returns the output of a command. Throws if the command has failed. */
export function outputOf({ status, stdout, stderr }: Outcome, command: string): string {
  assert.equal(status, 0, `${command}: exit code ${status}\n${stdout}${stderr}`);
  return stdout;
}

/** A host of the rig. Its commands are lines of bash, and can call the functions in `rig/guest`. */
export class Host {
  readonly name: string;
  /** The host on which the commands run. It differs for a member in a container. */
  readonly machine: string;

  constructor(name: string, machine = name) {
    this.name = name;
    this.machine = machine;
  }

  /** Runs a command that may fail. */
  attempt(command: string, input?: string): Promise<Outcome> {
    const selection = this.machine === this.name ? '' : `MEMBER=${this.name}; source rig.sh; `;
    return runScript('host.sh', ['run', this.machine, selection + command], input);
  }

  /** Runs a command and returns its output. Throws at the first error. */
  async run(command: string, input?: string): Promise<string> {
    const outcome = await this.attempt(`set -e; ${command}`, input);
    return outputOf(outcome, `${this.name}: ${command}`);
  }

  /** Repeats a command until it succeeds. Throws after 150 s. */
  async waitUntil(command: string): Promise<void> {
    await this.run(`wait_until ${command}`);
  }

  /** Kills all processes at once. Unlike in a real power cut, the page cache survives. */
  async cutPower(): Promise<void> {
    outputOf(await runScript('host.sh', ['cut', this.machine]), `power cut of ${this.name}`);
  }

  /** Cuts the power, and waits until the host has booted again. */
  async reboot(): Promise<void> {
    await this.cutPower();
    await this.boot();
    await this.waitUntil('systemctl is-active multi-user.target');
  }

  /** Ends the host and deletes its files, so that the next boot gives a new one. */
  async remove(): Promise<void> {
    outputOf(await runScript('host.sh', ['remove', this.machine]), `removal of ${this.name}`);
  }

  async boot(): Promise<void> {
    outputOf(await runScript('host.sh', ['up', this.machine]), `boot of ${this.name}`);
  }
}
