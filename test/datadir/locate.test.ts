import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { locateDatabase, findLevelDatabase } from '../../src/datadir/locate.ts';
import { scratch } from '../support/scratch.ts';

const cases: Array<[what: string, files: string[], path: string, found: string]> = [
  ['a file is itself, whatever its name', ['x.bin'], 'x.bin', 'x.bin'],
  ['the data directory', ['member/snap/db'], '.', 'member/snap/db'],
  ['the member directory', ['member/snap/db'], 'member', 'member/snap/db'],
  ['a directory that is both: member counts', ['member/snap/db', 'snap/db'], '.', 'member/snap/db'],
];
for (const [what, files, path, found] of cases) {
  test(what, (t) => {
    const root = scratch(t);
    for (const file of files) {
      mkdirSync(dirname(join(root, file)), { recursive: true });
      writeFileSync(join(root, file), '');
    }
    assert.equal(locateDatabase(join(root, path)), join(root, found));
  });
}

test('a link to a directory is followed', (t) => {
  const root = scratch(t);
  mkdirSync(join(root, 'data/snap'), { recursive: true });
  writeFileSync(join(root, 'data/snap/db'), '');
  symlinkSync(join(root, 'data'), join(root, 'link'));
  assert.equal(locateDatabase(join(root, 'link')), join(root, 'link/snap/db'));
});

test('rejects a missing path', (t) => {
  const path = join(scratch(t), 'none');
  assert.throws(() => locateDatabase(path), { code: 'io.not-found' });
});

test('rejects a directory without a database, with a hint', (t) => {
  const root = scratch(t);
  mkdirSync(join(root, 'member/snap'), { recursive: true });
  assert.throws(() => locateDatabase(root), {
    code: 'kind.unknown',
    message: /member\/snap\/db/,
    hint: /data directory/,
  });
});

test('treats a directory at snap/db as a LevelDB even if it is damaged', (t) => {
  const root = scratch(t);
  const database = join(root, 'data/member/snap/db');
  mkdirSync(database, { recursive: true });
  assert.equal(findLevelDatabase(join(root, 'data')), database);
  assert.equal(findLevelDatabase(join(root, 'data/member')), database);
  assert.equal(findLevelDatabase(database), undefined);
  writeFileSync(join(database, 'CURRENT'), 'MANIFEST-000001\n');
  assert.equal(findLevelDatabase(database), database);
  assert.equal(findLevelDatabase(join(root, 'none')), undefined);
});
