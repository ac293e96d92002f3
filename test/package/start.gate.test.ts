/** Tests the start of the bundle. An update of yargs could make it depend on the working directory. */
import { join } from 'node:path';
import { test } from 'node:test';
import { BIN, ROOT } from '../cli/program.ts';
import { traceSkip } from '../crash/traced-disk.ts';
import { assertIgnoresSurroundings, assertRunsInRemovedDirectory } from './surroundings.ts';

test('runs in a directory that has been removed', (t) => {
  assertRunsInRemovedDirectory(t, [process.execPath, BIN]);
});

test('reads no file of the working directory, and none around the program', { skip: traceSkip }, (t) => {
  assertIgnoresSurroundings(t, [process.execPath, join(ROOT, 'dist/program/etcdkit.cjs')]);
});
