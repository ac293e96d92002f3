import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { plainContext } from '../src/context.ts';
import { scratch } from './support/scratch.ts';

test('plainContext uses the real disk and has no signal or progress', (t) => {
  const { log, disk, signal, progress } = plainContext();
  log.debug({}, 'a');
  log.info({ path: 'x' }, 'b');
  log.warn({}, 'c');
  assert.deepEqual([signal, progress], [undefined, undefined]);
  const path = join(scratch(t), 'made');
  disk.makeDirectory(path, 0o700);
  assert.ok(existsSync(path));
});

test('plainContext accepts overrides', () => {
  const lines: string[] = [];
  const log = { debug() {}, info: (_: object, message: string) => void lines.push(message), warn() {} };
  const { signal } = new AbortController();
  const context = plainContext({ log, signal });
  context.log.info({}, 'hello');
  assert.deepEqual([lines, context.signal], [['hello'], signal]);
  assert.equal(typeof context.disk.rename, 'function');
});
