// No false alarms: on files of a healthy etcd of any version, verify reports at most notes, accounts for every byte,
// and changes nothing. Its prediction of which versions can start must match the real servers.
// @needs etcd
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Pacer } from '../../src/base/work/pacer.ts';
import type { StartReport } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import { scratch } from '../support/scratch.ts';
import { planMember } from '../../src/state/member-state.ts';
import { openInput } from '../../src/input/input.ts';
import { plainContext } from '../../src/context.ts';
import { OracleError, VERSIONS, ask, runLoad, skipReason } from './etcd.ts';
import type { EtcdServer, Version } from './etcd.ts';
import { CHANGE_RECIPES } from './healthy-changes.ts';
import { HISTORY_RECIPES } from './healthy-histories.ts';
import { SINGLE_RECIPES, databaseIn, serve, startQuick } from './healthy.ts';
import type { Sample } from './healthy.ts';

const DIRECTORIES_MIN = 100;
const PAIRS_MIN = 12;
/** A server that cannot start exits immediately, but one that waits for missing members waits forever. */
const NEVER_MS = 8000;
/** Time limit for a server that should start, on a busy machine. */
const START_TIMEOUT_MS = 60_000;

const counts = { samples: 0, directories: 0, commitsBelowIndex: 0, notes: 0, pairs: 0, starting: 0 };
const isComplete = VERSIONS.every((version) => skipReason(version) === false);

interface FileState {
  size: number;
  modifiedNs: bigint;
  digest: string;
}

const ZEROS = Buffer.alloc(65_536);

/** Reads a file without its trailing zeros. A preallocated file has millions of them. */
function readTrimmed(path: string): Buffer {
  const bytes = readFileSync(path);
  let end = bytes.length;
  while (end >= ZEROS.length && bytes.compare(ZEROS, 0, ZEROS.length, end - ZEROS.length, end) === 0)
    end -= ZEROS.length;
  return bytes.subarray(0, end);
}

/** Returns the hash of every file under the paths, by path. */
function stateOf(...paths: readonly string[]): Map<string, FileState> {
  const files = new Map<string, FileState>();
  for (const path of paths) {
    const names = statSync(path).isDirectory()
      ? readdirSync(path, { recursive: true, encoding: 'utf8' })
      : [''];
    for (const file of names.map((name) => join(path, name))) {
      const stat = statSync(file, { bigint: true });
      if (!stat.isFile()) continue;
      const digest = createHash('sha256').update(readTrimmed(file)).digest('hex');
      files.set(file, { size: Number(stat.size), modifiedNs: stat.mtimeNs, digest });
    }
  }
  return files;
}

/** Copies a tree, with holes for preallocated space. */
function copyTree(from: string, to: string): void {
  mkdirSync(to, { recursive: true, mode: 0o700 });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) copyTree(source, target);
    else {
      writeFileSync(target, readTrimmed(source), { mode: 0o600 });
      truncateSync(target, statSync(source).size);
    }
  }
}

/** Starts a real server on a copy of the directory. Returns why it failed, or undefined if it started. */
async function tryStart(
  version: Version,
  { path }: Sample,
  { copy, timeoutMs }: { copy: string; timeoutMs: number },
): Promise<string | undefined> {
  copyTree(path, copy);
  try {
    const server = await startQuick(version, { dataDir: copy, timeoutMs });
    await server.kill();
    return undefined;
  } catch (error) {
    if (!(error instanceof OracleError)) throw error;
    const [line] = /(panic: |"level":"(?:fatal|panic)").*/.exec(error.message) ?? [error.message];
    return line.slice(0, 300);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

/** Compares verify's prediction for every version with the real servers. */
async function compareStarts(
  sample: Sample,
  starts: readonly StartReport[],
  folder: string,
): Promise<string[]> {
  const problems: string[] = [];
  for (const { version, from, obstacle } of starts) {
    if (skipReason(version) !== false) continue;
    const timeoutMs = obstacle === undefined ? START_TIMEOUT_MS : NEVER_MS;
    const reality = await tryStart(version, sample, { copy: join(folder, 'copy'), timeoutMs });
    counts.pairs++;
    if (reality === undefined) counts.starting++;
    if ((reality === undefined) === (obstacle === undefined)) continue;
    const said = obstacle === undefined ? `could start from ${from}` : `could not: ${obstacle}`;
    problems.push(
      `${sample.name}: etcd ${version} ${said}; but it ${reality === undefined ? 'starts' : `ends: ${reality}`}`,
    );
  }
  return problems;
}

/** Verifies one healthy sample and returns all problems with the report. */
async function judge(sample: Sample, folder: string): Promise<string[]> {
  const { name, path, walDir } = sample;
  const given = walDir === undefined ? [path] : [path, walDir];
  const before = stateOf(...given);
  const report = await verify(path, { walDir });
  assert.deepEqual(stateOf(...given), before, `${name}: verify changed what it looked at`);

  counts.samples++;
  if (report.verdict === 'GOOD with notes') counts.notes++;
  const problems = report.findings
    .filter(({ severity }) => severity !== 'note')
    .map(({ code, message }) => `${name}: ${code}: ${message}`);
  if (!report.verdict.startsWith('GOOD')) problems.push(`${name}: ${report.verdict}`);
  const sizeBytes = [...before.values()].reduce((sum, { size }) => sum + size, 0);
  if (report.totalBytes !== sizeBytes)
    problems.push(`${name}: ${report.totalBytes} bytes accounted for, of ${sizeBytes}`);
  if (report.kind === 'data directory') {
    counts.directories++;
    if (Number(report.facts['logCommit']) < Number(report.facts['consistentIndex']))
      counts.commitsBelowIndex++;
    using input = await openInput(path, { walDir }, plainContext());
    using member = await planMember(input, {}, new Pacer());
    problems.push(...member.damage.map(({ message }) => `${name}: ${message}`));
    if (member.plan.base.kind !== 'database') problems.push(`${name}: the base is ${member.plan.base.kind}`);
  }
  if (sample.isSingle) problems.push(...(await compareStarts(sample, report.starts, folder)));
  return problems;
}

for (const { name, versions, make } of [...SINGLE_RECIPES, ...CHANGE_RECIPES, ...HISTORY_RECIPES]) {
  const skip = versions.map((version) => skipReason(version)).find((reason) => reason !== false) ?? false;
  test(`healthy: ${name}`, { skip }, async (t) => {
    const folder = scratch(t);
    const problems: string[] = [];
    const sample = async (one: Sample): Promise<void> => {
      problems.push(...(await judge(one, folder)));
    };
    await make({ folder, sample });
    assert.deepEqual(problems, []);
  });
}

test('checks enough samples', { skip: !isComplete && 'NOT COMPARED with every version' }, (t) => {
  t.diagnostic(
    `${counts.samples} healthy samples, ${counts.directories} directories, ${counts.notes} with notes`,
  );
  t.diagnostic(`${counts.pairs} directories and servers tried together, of which ${counts.starting} started`);
  assert.ok(counts.directories >= DIRECTORIES_MIN, `only ${counts.directories} directories`);
  assert.ok(counts.commitsBelowIndex > 0);
  assert.ok(counts.starting >= PAIRS_MIN / 2 && counts.pairs - counts.starting >= PAIRS_MIN / 2);
});

const QUIET = ['GOOD', 'GOOD with notes'];

/** Verifies repeatedly until `writing` settles, and counts the verdicts. Fails if any reports damage. */
async function verifyWhile(
  writing: Promise<unknown>,
  path: string,
  verdicts: Map<string, number>,
): Promise<void> {
  const problems: string[] = [];
  const state = { isOver: false };
  const over = writing.finally(() => {
    state.isOver = true;
  });
  // Defers errors, because a load whose server has stopped would retry for minutes.
  while (!state.isOver) {
    const { verdict, findings } = await verify(path);
    if (!QUIET.includes(verdict) && verdict !== 'CHANGED WHILE READ')
      problems.push(`${verdict}: ${JSON.stringify(findings)}`);
    verdicts.set(verdict, (verdicts.get(verdict) ?? 0) + 1);
    await delay(5);
  }
  await over;
  assert.deepEqual(problems, []);
}

/** Verifies repeatedly until a run sees no concurrent write. */
async function untilQuiet(path: string): Promise<void> {
  for (let left = 50; ; left--) {
    await delay(300);
    const { verdict } = await verify(path);
    if (QUIET.includes(verdict)) return;
    assert.ok(verdict === 'CHANGED WHILE READ' && left > 0, verdict);
  }
}

/** Writes at a slow, regular rate. */
async function writeSlowly(server: EtcdServer): Promise<void> {
  for (let number = 0; number < 12; number++) {
    await ask(server, ['put', `slow-${number % 3}`, String(number)]);
    await delay(40);
  }
}

for (const version of VERSIONS) {
  test(
    `never reports damage in a database that etcd ${version} is writing`,
    { skip: skipReason(version) },
    async (t) => {
      const dataDir = join(scratch(t), 'data');
      const verdicts = new Map<string, number>();
      const args = ['--backend-batch-interval=20ms']; // several commits during the read of a large file
      await serve(version, { dataDir, snapshotCount: 300, args }, async (server) => {
        for (const path of [databaseIn(dataDir), dataDir]) {
          const load = { kind: 'bench', revisions: 12_000, keys: 900, seed: path.length } as const;
          await verifyWhile(runLoad(server, load), path, verdicts);
          await verifyWhile(writeSlowly(server), path, verdicts);
        }
        // The backend commits pending writes within 100 ms, and the version a few seconds after startup.
        for (const path of [databaseIn(dataDir), dataDir]) await untilQuiet(path);
      });
      t.diagnostic(JSON.stringify(Object.fromEntries(verdicts)));
      assert.ok((verdicts.get('CHANGED WHILE READ') ?? 0) > 0, 'no walk met a change');
    },
  );
}
