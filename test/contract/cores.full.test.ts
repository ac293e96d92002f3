/** Commands print and write the same with one core and with all cores, and start workers only if they can help. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { fixture } from '../support/fixtures.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';

const skip = (process.platform !== 'linux' || availableParallelism() === 1) && 'needs two cores and taskset';
const folder = scratch({ after });

/** A module that reports each new worker on descriptor 3. */
const COUNT_WORKERS = `data:text/javascript,import { writeSync } from 'node:fs'; process.on('worker', () => writeSync(3, 'w'));`;

/** Writes a backup of 33 MB and returns its path. */
function largeBackup(name: string, { missing = 0, isAltered = false }): string {
  const value = Buffer.alloc(1_000_000, 'etcdkit');
  const mains = Array.from({ length: 34 }, (_, i) => i + 2).filter((main) => main !== missing);
  const bytes = sealed(buildDatabase({ records: mains.map((main) => put(main, `key-${main}`, { value })) }));
  if (isAltered) bytes[500_000]! ^= 1;
  writeFileSync(join(folder, name), bytes);
  return join(folder, name);
}

const COMMANDS = [
  (path: string) => ['snapshot', 'verify', path],
  (path: string) => ['defrag', path, '-o', 'out.db'],
  (path: string) => [
    'snapshot',
    'restore',
    path,
    '--data-dir=out',
    '--initial-cluster-token=fixed',
    '--bump-revision=0',
  ],
];

function run(
  t: TestContext,
  launcher: string[],
  args: string[],
): { result: object; status: number | null; workerCount: number } {
  const cwd = scratch(t);
  const [file, ...rest] = [
    ...launcher,
    process.execPath,
    '--import',
    COUNT_WORKERS,
    join(projectRoot(), 'bin/etcdkit.js'),
  ];
  const { status, output } = spawnSync(file!, [...rest, ...args], {
    cwd,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  const files = ['out.db', 'out/member/snap/db']
    .map((name) => join(cwd, name))
    .filter((path) => existsSync(path));
  const digests = files.map((path) => createHash('sha256').update(readFileSync(path)).digest('hex'));
  const text = `${output[1]}${output[2]}`.replaceAll(cwd, '.').replaceAll(/\b[\d.]+ ?m?s\b/g, 'DURATION');
  return { result: { status, text, digests }, status, workerCount: output[3]!.length };
}

for (const [name, damage, status] of [
  ['an intact backup', {}, 0],
  ['a missing revision', { missing: 20 }, 3],
  ['a wrong SHA-256', { isAltered: true }, 3],
] as const) {
  test(`one core without workers has the results of all cores for ${name}`, { skip }, (t) => {
    const core = /Cpus_allowed_list:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))![1]!;
    const path = largeBackup(`${name}.db`, damage);
    for (const command of COMMANDS) {
      const [one, all] = [run(t, ['taskset', '-c', core], command(path)), run(t, [], command(path))];
      assert.deepEqual(one.result, all.result);
      assert.deepEqual([all.status, one.workerCount, all.workerCount > 0], [status, 0, true]);
    }
  });
}

test('a small file starts no worker', (t) => {
  for (const command of COMMANDS) {
    const { status, workerCount } = run(t, [], command(fixture('snap/snap-3.6.db')));
    assert.deepEqual([status, workerCount], [0, 0]);
  }
});
