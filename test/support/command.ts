/** Runs a command line in the test's own process. Use `cli/program.ts` only if the process itself is the subject. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { withOutputTo } from '../../src/ui/output.ts';
import { run } from '../../src/cli/run.ts';
import { unwrapped, unwrappedOutput } from './text.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export interface CommandOptions {
  /** Working directory. */
  directory?: string | undefined;
  /** Defaults to `etcdkit`. */
  programPath?: string | undefined;
  /** Variables in addition to those of the test. */
  environment?: Readonly<Record<string, string>> | undefined;
  /** Standard input of `ctl`, as `latin1`. */
  input?: string | undefined;
}

export interface CommandResult {
  exitCode: number;
  /** Each sentence is on one line, here and in `stderr`, because line breaks depend on the length of paths. */
  stdout: string;
  stderr: string;
  /** The output as it was written. */
  raw: { stdout: Buffer; stderr: Buffer };
}

let isRunning = false;

/** Runs one command. Calls must not overlap, because they share the output and the working directory. */
export async function runCommand(
  argv: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  using _ = enter(options);
  const { programPath = 'etcdkit', input = '' } = options;
  const stdin = Readable.from([Buffer.from(input, 'latin1')]);
  const out: Buffer[] = [];
  const errors: Buffer[] = [];
  const exitCode = await withOutputTo(
    (fd, bytes) => void (fd === 1 ? out : errors).push(Buffer.from(bytes)),
    () => run({ argv, programPath, environment: process.env, stdin }),
  );
  const raw = { stdout: Buffer.concat(out), stderr: Buffer.concat(errors) };
  const stdout = unwrappedOutput(argv, raw.stdout.toString());
  return { exitCode, stdout, stderr: unwrapped(raw.stderr.toString()), raw };
}

/** Sets variables of this process until the result is disposed. */
export function withVariables(variables: Readonly<Record<string, string>>): Disposable {
  const before = Object.keys(variables).map((name) => [name, process.env[name]] as const);
  Object.assign(process.env, variables);
  return {
    [Symbol.dispose]() {
      for (const [name, value] of before) {
        if (value === undefined) Reflect.deleteProperty(process.env, name);
        else process.env[name] = value;
      }
    },
  };
}

/** Prepares the process for a command. Disposal undoes that, and removes the command's signal listeners. */
function enter({ directory = '.', environment = {} }: CommandOptions): Disposable {
  assert.ok(!isRunning, 'another command is still running');
  const home = process.cwd();
  const listeners = new Set(SIGNALS.flatMap((name) => process.listeners(name)));
  process.chdir(directory);
  const variables = withVariables(environment);
  isRunning = true;
  return {
    [Symbol.dispose]() {
      isRunning = false;
      variables[Symbol.dispose]();
      process.chdir(home);
      for (const name of SIGNALS)
        for (const listener of process.listeners(name))
          if (!listeners.has(listener)) process.off(name, listener);
    },
  };
}
