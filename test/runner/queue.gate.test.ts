import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { shellQuote } from '../../src/base/text/shell.ts';
import { needs } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { HANG_MS } from '../support/tier.ts';
import type { Job } from './job.ts';
import { type QueueResult, type QueueSettings, runQueue } from './queue.ts';

const IMPORTS = "import { describe, test } from 'node:test';\nimport * as fs from 'node:fs';\n";

function testJob(t: TestContext, name: string, source: string, more: Partial<Job> = {}): Job {
  const file = join(scratch(t), `${name}.mjs`);
  writeFileSync(file, IMPORTS + source);
  return { name, command: [process.execPath], files: [file], ...more };
}

const shellJob = (name: string, script: string, needs: string[] = []): Job => ({
  name,
  command: ['sh', '-c', script],
  needs,
});

async function run(
  t: TestContext,
  jobs: readonly Job[],
  more: Partial<QueueSettings> = {},
): Promise<{ results: QueueResult[]; output: string }> {
  let output = '';
  const results = await runQueue(jobs, {
    temporary: scratch(t),
    env: { PATH: process.env['PATH'] },
    concurrency: 1,
    silenceMsMax: HANG_MS,
    signal: new AbortController().signal,
    print: (text) => (output += `${text}\n`),
    ...more,
  });
  return { results, output };
}

test('runs every job after a failure, except those that need the failed one', async (t) => {
  const { results, output } = await run(t, [
    shellJob('build', 'echo no compiler; exit 1'),
    shellJob('dependent', 'true', ['build']),
    testJob(t, 'tests', "test('a', () => { throw new Error('wrong'); }); test('b', () => {});"),
    shellJob('last', 'true'),
  ]);
  assert.deepEqual(
    results.map(({ name, passedCount, failures }) => [name, passedCount, failures.length]),
    [
      ['build', 0, 1],
      ['dependent', 0, 1],
      ['tests', 1, 1],
      ['last', 0, 0],
    ],
  );
  assert.match(output, /no compiler[^]*Error: wrong/);
});

const FAILING: Readonly<Record<string, readonly [source: string, output: RegExp]>> = {
  'a skip that is not allowed': ["test('a', { skip: 'later' }, () => {});", /does not allow: later/],
  'a skipped suite': ["describe('a', { skip: true }, () => {});", /does not allow: no reason/],
  'a skip with an empty reason': ["test('a', (t) => t.skip(''));", /does not allow: no reason/],
  'a todo': ["test.todo('a');", /does not allow: todo/],
  'a file without a test': ['', /no test ran|before its last test/],
  'an exit with 0 in a test': ["test('a', () => process.exit(0));", /before its last test/],
  'an error after the last test': [
    "test('a', () => void setImmediate(() => { throw new Error('late'); }));",
    /late/,
  ],
};

for (const [what, [source, expected]] of Object.entries(FAILING))
  test(`fails on ${what}`, async (t) => {
    const { results, output } = await run(t, [testJob(t, 'tests', source)]);
    assert.notDeepEqual(results[0]!.failures, []);
    assert.match(output, expected);
  });

test('allows a skip for test:full only outside of it', async (t) => {
  const source = "test('a', { skip: 'only in test:full' }, () => {});";
  const jobs = [testJob(t, 'gate', source), testJob(t, 'full', source, { env: { ETCDKIT_FULL: '1' } })];
  const { results } = await run(t, jobs);
  assert.deepEqual(
    results.map(({ skips, failures }) => [skips.length, failures.length]),
    [
      [1, 0],
      [0, 1],
    ],
  );
});

test('returns the file of a deferred skip', async (t) => {
  const job = testJob(t, 'tests', "test('a', { skip: 'needs root' }, () => {});", { defersSkips: true });
  const { skips, deferredFiles, failures } = (await run(t, [job])).results[0]!;
  assert.deepEqual([skips, deferredFiles, failures], [[], job.files, []]);
});

test('gives each process an empty TMPDIR of its own', needs('ls', 'touch'), async (t) => {
  const log = join(scratch(t), 'log');
  const script = `echo "$TMPDIR" >> ${shellQuote(log)}; test -z "$(ls -A "$TMPDIR")" && touch "$TMPDIR/file"`;
  const { results } = await run(t, [shellJob('a', script), shellJob('b', script)]);
  assert.deepEqual(
    results.flatMap(({ failures }) => failures),
    [],
  );
  const [first, second] = readFileSync(log, 'utf8').split('\n');
  assert.notEqual(first, second);
});

test('kills a job that hangs, with its children', needs('sleep'), async (t) => {
  const { results } = await run(t, [shellJob('stuck', 'sleep 100000 & wait')], { silenceMsMax: 20 });
  assert.match(results[0]!.failures[0]!, /hangs/);
});

test('counts the CPU time of a grandchild', async (t) => {
  const burn = 'for (let used; (used = process.cpuUsage()).user + used.system < 150_000; );';
  const { results } = await run(t, [shellJob('busy', `${shellQuote(process.execPath)} -e '${burn}'; true`)]);
  assert.ok(results[0]!.cpuSeconds >= 0.1, `${results[0]!.cpuSeconds} s`);
});

test('charges each file of a shared process with its own CPU time', async (t) => {
  const burn = 'const began = process.cpuUsage(); while (process.cpuUsage(began).user < 100_000);';
  const files = ['', burn].flatMap((body) => testJob(t, 'tests', `test('a', () => { ${body} });`).files!);
  const { results } = await run(t, [{ name: 'both', command: [process.execPath], files }]);
  const { fileCosts } = results[0]!;
  assert.deepEqual([...fileCosts.keys()], files);
  assert.ok(fileCosts.get(files[1]!)! >= 0.099);
});

test('shows the fatal message of V8 before a long stack trace', async (t) => {
  const trace = 'echo frame; '.repeat(100);
  const script = `echo '# Fatal error in , line 0'; echo '# Check failed: a == b.'; ${trace} exit 133`;
  assert.match(
    (await run(t, [shellJob('crash', script)])).output,
    /has crashed:\n.*\n.*Check failed: a == b/,
  );
});
