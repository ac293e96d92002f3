/** Tests the start of the bundle. An update of yargs could make it depend on the working directory. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BIN, ROOT } from '../cli/program.ts';
import { traceSkip } from '../crash/traced-disk.ts';
import { scratch } from '../support/scratch.ts';
import { assertIgnoresSurroundings, assertRunsInRemovedDirectory } from './surroundings.ts';

test('runs in a directory that has been removed', (t) => {
  assertRunsInRemovedDirectory(t, [process.execPath, BIN]);
});

test('reads no file of the working directory, and none around the program', { skip: traceSkip }, (t) => {
  assertIgnoresSurroundings(t, [process.execPath, join(ROOT, 'dist/program/etcdkit.cjs')]);
});

test('reads a large file without a worker in a directory that has been removed', (t) => {
  const [cwd, large] = [join(scratch(t), 'removed'), join(scratch(t), 'large.db')];
  mkdirSync(cwd);
  const database = readFileSync(join(ROOT, 'fixtures/snap/snap-3.6.db')).subarray(0, -32);
  const padded = Buffer.concat([database], 32 << 20);
  writeFileSync(large, Buffer.concat([padded, hash('sha256', padded, 'buffer')]));
  const script = ['-c', 'rmdir ../removed && exec "$@"', 'sh', process.execPath, BIN, 'verify', large];
  assert.match(execFileSync('sh', script, { cwd, encoding: 'utf8' }), /GOOD/);
});
