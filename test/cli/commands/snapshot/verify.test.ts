import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fixture } from '../../../support/fixtures.ts';
import { IDENTITY } from '../../../support/layouts.ts';
import { scratch } from '../../../support/scratch.ts';
import { runProgram } from '../../program.ts';

const BACKUP = fixture('snap/snap-3.6.db');

test('replaces the metrics of a success if the identity is missing', (t) => {
  const folder = scratch(t);
  const metrics = join(folder, 'a.prom');
  const check = (...flags: string[]): Array<number | null> => {
    const { exitCode } = runProgram(['verify', BACKUP, '-w', 'prometheus', '-o', metrics, ...flags]);
    return [
      exitCode,
      Number(/^etcdkit_backup_check_success\S* (\d)$/m.exec(readFileSync(metrics, 'utf8'))?.[1]),
    ];
  };
  assert.deepEqual(check(), [0, 1]);
  assert.deepEqual(check('--identity', join(folder, 'missing')), [1, 0]);
});

test('rejects a secret key of age in the place of a path, and does not print it', () => {
  for (const args of [[IDENTITY], [BACKUP, '--identity', IDENTITY]]) {
    const { stdout, stderr, exitCode } = runProgram(['verify', ...args]);
    assert.equal(exitCode, 2);
    assert.doesNotMatch(stdout + stderr, /AGE-SECRET-KEY/);
  }
});
