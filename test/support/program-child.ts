/** Runs the program repeatedly in one process for `program-runs.ts`, to avoid the startup cost. */
import { randomUUID } from 'node:crypto';
import { once, setMaxListeners } from 'node:events';
import { Readable } from 'node:stream';
import { run } from '../../src/cli/run.ts';

// Each run adds its own signal listeners.
process.setMaxListeners(0);
setMaxListeners(0);

export interface Asked {
  argv: readonly string[];
  /** Working directory. Defaults to that of the tests. */
  directory?: string | undefined;
  /** Defaults to `etcdkit`. */
  programPath?: string | undefined;
  /** If set, the bundle runs instead of the compiled sources, with these variables. */
  environment?: Record<string, string> | undefined;
  /** Variables and input, as `latin1`, for the compiled sources. Only `ctl` reads this input. */
  variables?: Record<string, string> | undefined;
  input?: string | undefined;
}

const BUNDLE = new URL('../../bundle/main.js', import.meta.url);

/** Keeps every run from finding the etcd of another test. */
const NO_HOST = { ETCDKIT_ROOT: process.env['ETCDKIT_ROOT'] ?? '' };

/** Runs the bundle's entry point, and waits until a process of its own would exit. */
async function runBundle(argv: readonly string[], environment: Record<string, string>): Promise<number> {
  process.argv = [process.execPath, ...argv];
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, NO_HOST, environment);
  // A new query makes Node evaluate the entry point again. The chunks that it imports stay loaded.
  await import(`${BUNDLE.href}?${randomUUID()}`);
  process.channel!.unref();
  await once(process, 'beforeExit');
  process.channel!.ref();
  return Number(process.exitCode);
}

process.on(
  'message',
  ({ argv, directory, programPath = 'etcdkit', environment, variables = {}, input = '' }: Asked) => {
    if (directory !== undefined) process.chdir(directory);
    const began = performance.now();
    const running = environment
      ? runBundle([programPath, ...argv], environment)
      : run({
          argv,
          programPath,
          environment: { ...NO_HOST, ...variables },
          stdin: Readable.from([Buffer.from(input, 'latin1')]),
        });
    void running.then((exitCode) => {
      process.send!({ exitCode, tookMs: performance.now() - began });
    });
  },
);
process.send!('ready');
