/** Imports the package as its users do: by name, through `exports`. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type * as Library from '../../src/index.ts';
import { fixture } from '../support/fixtures.ts';
import { projectRoot } from '../support/project.ts';

const NAME = 'etcdkit';
const library = (await import(NAME)) as typeof Library;

test('exports the functions that the commands call, and their errors', () => {
  const functions = ['status', 'verify', 'hashkv', 'defrag', 'save', 'restore', 'migrate', 'drill', 'backup'];
  const classes = ['ToolError', 'CorruptError', 'UsageError', 'RefusedError', 'UnsupportedError'];
  const exported = library as unknown as Record<string, unknown>;
  for (const name of [...functions, ...classes]) assert.equal(typeof exported[name], 'function', name);
  assert.ok('mvcc.gap' in library.CODES);
});

test('the functions work without the CLI', async () => {
  const path = fixture('snap/snap-3.6.db');
  assert.equal((await library.status(path)).hash, 1623058499);
  assert.equal((await library.verify(path)).verdict, 'good');
  assert.equal((await library.hashkv(path, { rev: 13 })).hash, 2104891059);
  const refusal = library.hashkv(path, { rev: 1 });
  await assert.rejects(
    refusal,
    (error: unknown) => error instanceof library.ToolError && error.code === 'mvcc.compacted',
  );
});

test('every file in package.json exists, including type declarations', () => {
  const root = projectRoot();
  const { exports, bin, files } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const paths = [
    ...Object.values<string>(exports['.']),
    ...Object.values<string>(bin),
    ...(files as string[]),
  ];
  assert.ok(paths.length > 5);
  for (const path of paths) assert.notEqual(globSync(path, { cwd: root }).length, 0, path);
});

test('internal modules cannot be imported', async () => {
  await assert.rejects(import(`${NAME}/dist/src/index.js`), { code: 'ERR_PACKAGE_PATH_NOT_EXPORTED' });
});
