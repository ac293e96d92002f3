// Runs the unit suite on each supported major version of Node, and prints a table:
// `npm run test:runtimes -- [major…] [name part…]`. Fails if the suite fails on any of them. node_modules is not rebuilt,
// so zlib-sync loads on one version only, and the others test its fallback.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { ARCHITECTURES, runtimeOf, RUNTIMES } from '../packaging/runtime.mjs';

const COLUMNS = ['Node', 'passed', 'failed', 'skipped', 'seconds', 'result'];
const COLUMN_WIDTH = 9;

const operands = process.argv.slice(2);
const majors = operands.filter((operand) => /^\d+$/.test(operand));
const nameParts = operands.filter((operand) => !majors.includes(operand));

/** Runs the suite, copies its output, and returns the cells of its row. */
async function runSuite(major) {
  const bin = resolve(runtimeOf(major, process.arch), 'bin');
  const { version } = RUNTIMES[major];
  process.stdout.write(`\nNode ${version}\n`);
  const began = performance.now();
  const child = spawn(join(bin, 'node'), ['test/run.mjs', 'unit', ...nameParts], {
    // Scripts that the tests start find `node` through PATH.
    env: { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH}` },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let lastLine = '';
  child.stdout.pipe(process.stdout);
  createInterface({ input: child.stdout }).on('line', (line) => (lastLine = line));
  const [status] = await once(child, 'close');
  const counts = /^(\d+) passed, (\d+) failed, (\d+) skipped$/.exec(lastLine)?.slice(1);
  const isPassed = status === 0 && counts !== undefined;
  if (!isPassed) process.exitCode = 1;
  const seconds = ((performance.now() - began) / 1000).toFixed(0);
  return [version, ...(counts ?? ['-', '-', '-']), seconds, isPassed ? 'passed' : 'FAILED'];
}

if (process.platform !== 'linux' || !ARCHITECTURES.includes(process.arch)) {
  process.stderr.write(`the runtimes are available for Linux on ${ARCHITECTURES.join(' and ')} only\n`);
  process.exit(2);
}
if (!majors.every((major) => Object.hasOwn(RUNTIMES, major))) {
  const known = Object.keys(RUNTIMES).join('|');
  process.stderr.write(`usage: npm run test:runtimes -- [${known}…] [part of a file's name…]\n`);
  process.exit(2);
}

const rows = [];
for (const major of majors.length > 0 ? majors : Object.keys(RUNTIMES)) rows.push(await runSuite(major));
const lines = [COLUMNS, ...rows].map((cells) => cells.map((cell) => cell.padEnd(COLUMN_WIDTH)).join(''));
process.stdout.write(`\n${lines.map((line) => line.trimEnd()).join('\n')}\n`);
