/** Runs the commands that the program prints as advice. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { shellQuote } from '../../src/base/text/shell.ts';
import { BIN } from '../cli/program.ts';
import { unwrapped } from './text.ts';

/** Runs the command after the last colon of `advice` in a shell, and checks its exit code. Returns its output. */
export function runPrinted(advice: string, cwd: string, exitCode = 0): string {
  const command = advice.split(': ').at(-1)!;
  const script = `etcdkit() { ${shellQuote(process.execPath)} ${shellQuote(BIN)} "$@"; }; ${command}`;
  const { status, stdout, stderr } = spawnSync('sh', ['-c', script], { cwd, encoding: 'utf8' });
  assert.equal(status, exitCode, `${command}\n${stdout}${stderr}`);
  return unwrapped(stdout);
}
