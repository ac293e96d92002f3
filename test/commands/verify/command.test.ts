import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCommand } from '../../support/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { encrypted, IDENTITY, writeFiles } from '../../support/layouts.ts';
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
