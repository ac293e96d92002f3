/**
 * Runs rows of arguments with etcdctl 3.6 and with `etcdkit ctl`, each against its own server, and compares stdout, exit
 * code and error message. The two servers have the same ids, so that the output can be compared byte for byte.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import type { TestContext, TestOptions } from 'node:test';
import { BIN } from '../cli/program.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { program, skipReason } from './cache.ts';
import { type EtcdServer, QUICK, startEtcd, type StartOptions } from './server.ts';
import { endAfter, startSubject, untilVersioned } from './subject.ts';
import { toolEnvironment } from './tools.ts';

const TARGETS = ['3.6', '3.5', '3.7', 'etcdkit serve'] as const;
type Target = (typeof TARGETS)[number];

const DIFFERENCES_SHOWN = 12;
const ROW_MS = 30_000;
/** Ids are derived from the peer URL. A single member never connects to it. */
const SAME_IDS = [
  '--initial-advertise-peer-urls=http://127.0.0.1:2380',
  '--initial-cluster=grid=http://127.0.0.1:2380',
];

export interface GridRow {
  /** Arguments. A string is split at spaces. `{endpoint}`, `{port}`, `{folder}` and captured names are replaced. */
  args: string | readonly string[];
  /** Standard input, as `latin1`. */
  input?: string;
  /** Variables. Unless they or the arguments name endpoints, the server is passed in `ETCDCTL_ENDPOINTS`. */
  env?: Readonly<Record<string, string>>;
  /** Parts of the output that may differ or be missing. */
  mask?: readonly RegExp[];
  /** Stores the first group of `pattern` in stdout, an id in hex. Its hex and decimal forms are masked from then on. */
  capture?: { name: string; pattern: RegExp };
  /** Runs the command in its own process with stdin open, and interrupts it once stdout matches. */
  until?: RegExp;
  /** Compares only the exit code. */
  isCodeOnly?: boolean;
  /** Servers on which the row does not run. */
  except?: readonly Target[];
}

export interface Grid {
  rows: readonly (GridRow | string)[];
  serverArgs?: readonly string[];
  /** Writes files to `{folder}`, and returns further options of the server. */
  prepare?(folder: string): Promise<Pick<StartOptions, 'args' | 'secure'>>;
  /** Whether the grid runs against every server. The others run against etcd 3.6. */
  isSample?: boolean;
}

interface Result {
  code: number;
  stdout: string;
  stderr: string;
}

type Run = (args: string[], env: Record<string, string>, row: GridRow) => Promise<Result>;

/** The arguments of `test`. */
type GridTest = [title: string, options: TestOptions, run: (t: TestContext) => Promise<void>];

/** Yields one test for each server. The test file defines them, because the runner attributes a test to its caller. */
export function* gridTests(name: string, grid: Grid): Generator<GridTest> {
  for (const target of grid.isSample ? TARGETS : TARGETS.slice(0, 1)) {
    const skip = skipReason('3.6') || (target !== 'etcdkit serve' && skipReason(target));
    yield [
      `ctl matches etcdctl against ${target}: ${name}`,
      { skip },
      async (t) => {
        const rows = grid.rows
          .map((row): GridRow => (typeof row === 'string' ? { args: row } : row))
          .filter(({ except }) => !except?.includes(target));
        const folder = scratch(t);
        const { file, args: leading } = program('3.6', 'etcdctl');
        const real: Run = (args, env, row) => runProcess(file, [...leading, ...args], env, row);
        const sides = [real, runOurs].map(async (run, side) => {
          const own = join(folder, `side-${side}`);
          mkdirSync(own);
          const prepared = await grid.prepare?.(own);
          const options = {
            ...prepared,
            name: 'grid',
            dataDir: join(own, 'data'),
            args: [...QUICK, ...SAME_IDS, ...(grid.serverArgs ?? []), ...(prepared?.args ?? [])],
          };
          const server = await (target === 'etcdkit serve'
            ? startSubject(options)
            : startEtcd(target, options));
          endAfter(t, () => server);
          if (rows.some(({ args }) => /\b(?:snapshot|status)\b/.test(String(args))))
            await untilVersioned(server, target);
          return playRows(rows, run, server, own);
        });
        await Promise.allSettled(sides);
        const [theirs, ours] = await Promise.all(sides);
        const different = rows.flatMap(({ args, input }, at) =>
          JSON.stringify(theirs![at]) === JSON.stringify(ours![at])
            ? []
            : [{ args, input, etcdctl: theirs![at], ctl: ours![at] }],
        );
        assert.deepEqual(different.slice(0, DIFFERENCES_SHOWN), [], `${different.length} rows differ`);
        assert.ok(
          theirs!.some(({ code }) => code === 0),
          'no row succeeded',
        );
        t.diagnostic(`${rows.length} rows`);
      },
    ];
  }
}

const runOurs: Run = async (args, environment, row) => {
  // These rows end by a signal, or start a program that inherits the output.
  if (row.until || args.includes('lock') || args.includes('watch'))
    return runProcess(process.execPath, [BIN, 'ctl', ...args], environment, row);
  const { exitCode, raw, stderr } = await runCommand(['ctl', ...args], { environment, input: row.input });
  return { code: exitCode, stdout: raw.stdout.toString('latin1'), stderr };
};

async function runProcess(
  file: string,
  args: string[],
  env: Record<string, string>,
  { input = '', until }: GridRow,
): Promise<Result> {
  const child = spawn(file, args, { env: toolEnvironment(env), timeout: ROW_MS, killSignal: 'SIGKILL' });
  let [stdout, stderr] = ['', ''];
  child.stdout.setEncoding('latin1').on('data', (text: string) => {
    stdout += text;
    if (until?.test(stdout) && !child.killed) child.kill('SIGINT');
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  child.stdin.on('error', () => {}).write(input, 'latin1');
  if (!until) child.stdin.end();
  const [code, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals];
  assert.notEqual(signal, 'SIGKILL', `${args.join(' ')} did not end: ${stdout}${stderr}`);
  return { code: code ?? 128 + constants.signals[signal], stdout, stderr };
}

async function playRows(
  rows: readonly GridRow[],
  run: Run,
  server: EtcdServer,
  folder: string,
): Promise<Result[]> {
  const values = new Map([
    ['endpoint', new URL(server.endpoint).host],
    ['folder', folder],
  ]);
  const names = new Map([...values].map(([name, value]) => [value, name]));
  values.set('port', new URL(server.endpoint).port);
  names.set(`[:${values.get('port')}]`, 'port');
  const filled = (text: string): string =>
    text.replaceAll(/\{(\w+)\}/g, (all, name: string) => values.get(name) ?? all);
  const results: Result[] = [];
  for (const row of rows) {
    const args = (typeof row.args === 'string' ? row.args.split(' ') : row.args).map(filled);
    const env = Object.fromEntries(
      Object.entries(row.env ?? {}).map(([name, value]) => [name, filled(value)]),
    );
    if (!args.some((word) => word.startsWith('--endpoints'))) env['ETCDCTL_ENDPOINTS'] ??= server.endpoint;
    const { code, stdout, stderr } = await run(args, env, { ...row, input: filled(row.input ?? '') });
    if (row.capture) {
      const { name, pattern } = row.capture;
      const hex = pattern.exec(stdout)?.[1];
      assert.ok(hex !== undefined, `${args.join(' ')} printed ${stdout}${stderr}`);
      const id = BigInt(`0x${hex}`);
      values.set(name, hex);
      names.set(hex, name).set(id.toString(16), name).set(id.toString(), `decimal ${name}`);
    }
    const masked = (text: string): string => {
      let result = row.isCodeOnly ? '' : text;
      for (const [value, name] of names) result = result.replaceAll(value, `{${name}}`);
      for (const { source } of row.mask ?? []) result = result.replaceAll(new RegExp(source, 'gm'), '');
      return result;
    };
    results.push({ code, stdout: masked(stdout), stderr: masked(/^Error: .*/m.exec(stderr)?.[0] ?? '') });
  }
  return results;
}
