/** Runs `verify`, `restore`, `recover` and `defrag` as processes, on a sound, a damaged and a truncated backup. */
import assert from 'node:assert/strict';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { runProgram } from '../cli/program.ts';
import { readFixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { unchanged } from '../support/unchanged.ts';

const BACKUP = readFixture('snap/snap-3.6.db');
/** Result of `etcdutl hashkv --rev 13` for the backup. */
const HASH = 2104891059;
const PAGE_SIZE = 4096;
const DAMAGE = 3;

function run(expectedCode: number, ...args: string[]): string {
  const { exitCode, stdout, stderr } = runProgram(args);
  assert.equal(exitCode, expectedCode, `${args.join(' ')}\n${stdout}${stderr}`);
  return stdout;
}

const hashOf = (path: string): number =>
  (JSON.parse(run(0, 'hashkv', path, '--rev=13', '-w', 'json')) as { hash: number }).hash;

/** Writes a backup, and returns its path and a free path beside it. */
function place(t: TestContext, bytes: Uint8Array): { backup: string; target: string } {
  const folder = scratch(t);
  writeFileSync(join(folder, 'backup.db'), bytes);
  return { backup: join(folder, 'backup.db'), target: join(folder, 'target') };
}

test('verifies and restores a sound backup, and defragments the result', async (t) => {
  const { backup, target } = place(t, BACKUP);
  await unchanged(backup, () => {
    assert.match(run(0, 'verify', backup), /GOOD/);
    run(0, 'restore', backup, '--data-dir', target, '--bump-revision=0');
  });
  const database = join(target, 'member', 'snap', 'db');
  const { ino } = statSync(database);
  run(0, 'defrag', '--no-lock', '--data-dir', target);
  assert.notEqual(statSync(database).ino, ino);
  assert.match(run(0, 'verify', target), /GOOD/);
  assert.equal(hashOf(target), HASH);
});

test('refuses a backup without its meta pages, and recovers its keys', async (t) => {
  const { backup, target } = place(t, Buffer.from(BACKUP).fill(0, 0, 2 * PAGE_SIZE));
  await unchanged(backup, () => {
    assert.doesNotMatch(run(DAMAGE, 'verify', backup), /GOOD/);
    run(DAMAGE, 'restore', backup, '--data-dir', target);
    assert.ok(!existsSync(target));
    run(DAMAGE, 'recover', backup, '-o', target);
  });
  assert.match(run(0, 'verify', target), /GOOD/);
  assert.equal(hashOf(target), HASH);
});

test('writes nothing from a truncated backup in restore and defrag', async (t) => {
  const { backup, target } = place(t, BACKUP.subarray(0, 3 * PAGE_SIZE));
  await unchanged(backup, () => {
    assert.doesNotMatch(run(DAMAGE, 'verify', backup), /GOOD/);
    run(DAMAGE, 'restore', backup, '--data-dir', target);
    run(DAMAGE, 'defrag', backup, '-o', target);
  });
  assert.ok(!existsSync(target));
});
