import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { pathToFileURL } from 'node:url';
import { CorruptError } from '../../../src/errors.ts';
import { LevelDirectory } from '../../../src/format/level/directory.ts';
import { tableOf, writeDatabase } from '../../support/level-spec.ts';
import { projectRoot } from '../../support/project.ts';
import { scratch } from '../../support/scratch.ts';

const TABLES = Array.from({ length: 90 }, (_, index) =>
  tableOf([{ key: `key${100 + index}`, sequence: index + 1, value: 'x' }], { number: 10 + index }),
);

test('fails with a clear error if the database exceeds the open file limit', (t) => {
  const path = join(scratch(t), 'db');
  writeDatabase(path, { tables: TABLES, sequence: 90, batches: [] });
  const module = pathToFileURL(join(projectRoot(), 'dist/src/format/level/directory.js')).href;
  const script = `import { LevelDirectory } from '${module}';
    try { LevelDirectory.open(process.argv[1], { report() {} }); } catch (error) { console.log(error.code, error.hint); }`;
  const { stdout, stderr } = spawnSync(
    'sh',
    ['-c', 'ulimit -n 60; exec "$@"', 'sh', process.execPath, '--input-type=module', '-e', script, path],
    { encoding: 'utf8' },
  );
  assert.equal(stdout, 'level.open-files raise the limit: ulimit -n 65536\n', stderr);
});

const DESCRIPTORS = '/proc/self/fd';
const openCount = (): number => readdirSync(DESCRIPTORS).length;

test(
  'whatever happens, no file stays open',
  { skip: existsSync(DESCRIPTORS) ? false : 'needs Linux' },
  (t) => {
    const path = join(scratch(t), 'db');
    const before = openCount();
    writeDatabase(path, { tables: TABLES.slice(0, 5), sequence: 90, batches: [Buffer.from('no batch')] });
    assert.throws(() => LevelDirectory.open(path), CorruptError);
    assert.equal(openCount(), before);
    const directory = LevelDirectory.open(path, { report: () => {} });
    assert.equal(openCount(), before + 7);
    directory.close();
    assert.equal(openCount(), before);
  },
);
