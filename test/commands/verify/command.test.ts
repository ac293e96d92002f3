import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify } from '../../../src/commands/verify/command.ts';
import type { VerifyResult } from '../../../src/commands/verify/result.ts';
import { readChecks } from '../../../src/commands/verify/verify-series.ts';
import { changeValue, HOUR_MS, writeBackup } from '../../support/backup-series.ts';
import { runCommand } from '../../support/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { encrypted, IDENTITY, writeFiles } from '../../support/layouts.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';

const BACKUP = fixture('snap/snap-3.6.db');

test('replaces the metrics of a success if the identity is missing', async (t) => {
  const folder = scratch(t);
  const metrics = join(folder, 'a.prom');
  const check = async (...flags: string[]): Promise<number[]> => {
    const { exitCode } = await runCommand(['verify', BACKUP, '-w', 'prometheus', '-o', metrics, ...flags]);
    return [
      exitCode,
      Number(/^etcdkit_backup_check_success\{.*\} (\d)$/m.exec(readFileSync(metrics, 'utf8'))?.[1]),
    ];
  };
  assert.deepEqual(await check(), [0, 1]);
  assert.deepEqual(await check('--identity', join(folder, 'missing')), [1, 0]);
});

test('repeats --identity in the commands that a hint names', async (t) => {
  const zeroed = await encrypted(readFileSync(BACKUP).fill(0, 8192, 1 << 14));
  const folder = writeFiles(scratch(t), { 'a.age': zeroed, key: Buffer.from(IDENTITY) });
  const [input, key] = [join(folder, 'a.age'), join(folder, 'key')];
  const commands = [
    ['restore', input, '--data-dir', join(folder, 'out')],
    ['kv', 'ls', input],
  ];
  for (const args of commands) {
    const { stderr } = await runCommand([...args, '--identity', key]);
    assert.ok(stderr.includes(`etcdkit verify ${input} --identity ${key}\n`), stderr);
  }
});

test('rejects a secret key of age in the place of a path, and does not print it', async () => {
  for (const args of [[IDENTITY], [BACKUP, '--identity', IDENTITY]]) {
    const { stdout, stderr, exitCode } = await runCommand(['verify', ...args]);
    assert.equal(exitCode, 2);
    assert.doesNotMatch(stdout + stderr, /AGE-SECRET-KEY/);
  }
});

/** Returns a folder with a good backup of two hours ago, and an older damaged one. */
function writeSeries(t: TestContext): string {
  const folder = scratch(t);
  writeBackup(join(folder, 'good.db'), { revision: 5, ageHours: 2 });
  writeBackup(join(folder, 'bad.db'), { revision: 3, ageHours: 30, damage: changeValue });
  return folder;
}

test('prints one shape of JSON for a file, several files, a folder and a summary', async (t) => {
  const folder = writeSeries(t);
  const shapes = new Set<string>();
  for (const args of [[BACKUP], [BACKUP, `${folder}/absent`], [folder], [folder, '--summary']]) {
    const result = JSON.parse((await runCommand(['verify', ...args, '--json'])).stdout) as VerifyResult;
    for (const input of result.inputs) shapes.add([result, input, input.facts].flatMap(Object.keys).join());
  }
  assert.equal(shapes.size, 1);
});

test('the library reads folders, and judges the age of the newest backups', async (t) => {
  const folder = writeSeries(t);
  const seen: string[] = [];
  const all = await verify([folder, BACKUP], { onInput: ({ verdict }) => void seen.push(verdict) });
  assert.deepEqual([all.verdict, all.folders, seen], ['damaged', [folder], ['damaged', 'good', 'good']]);
  assert.equal((await verify(folder, { newest: 1, maxAge: 3 * HOUR_MS })).verdict, 'good');
  assert.equal((await verify(folder, { newest: 1, maxAge: HOUR_MS })).verdict, 'too-old');
});

test('prints only the bad inputs and an exceeded age with --quiet', async (t) => {
  const folder = writeSeries(t);
  for (const flags of [[], ['--summary'], ['-w', 'jsonl'], ['-w', 'table']]) {
    const run = (...more: string[]) => runCommand(['verify', folder, '--quiet', ...flags, ...more]);
    const damaged = await run();
    assert.deepEqual(
      [damaged.exitCode, /bad\.db/.test(damaged.stdout), /good/i.test(damaged.stdout)],
      [3, true, false],
    );
    const good = await run('--newest', '1');
    assert.deepEqual([good.exitCode, good.stdout, good.stderr], [0, '', '']);
    const old = await run('--newest', '1', '--max-age', '1h');
    assert.deepEqual([old.exitCode, old.stdout], [1, '']);
    assert.match(old.stderr, /^Error: the newest backup, .* is older than --max-age 1h\n$/);
  }
});

test('passes on the limit of the ratio, which applies only beyond a GiB', () => {
  assert.deepEqual(readChecks({ maxRatio: 2 }).limits, { ratioMax: 2 });
});

test('names the version after migrate, and offers no older one', NEEDS_LOCKS, async (t) => {
  const directory = scratch(t);
  await runCommand(['restore', BACKUP, '--data-dir', 'd'], { directory });
  await runCommand(['migrate', '--data-dir', 'd', '--target-version', '3.7'], { directory });
  const { stdout } = await runCommand(['verify', 'd'], { directory });
  assert.match(stdout, /^ {2}member .* etcd 3\.7,/m);
  assert.match(stdout, /^ {2}starts +with etcd 3\.7;/m);
});
