/** The promises of `drill`: which backup it tries, and when it says that this comes up. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ownCommand } from '../../../src/base/work/program.ts';
import * as library from '../../../src/index.ts';
import { plainContext } from '../../../src/context.ts';
import { readDatabaseSchema } from '../../../src/datadir/schema-reader.ts';
import { drill } from '../../../src/commands/drill/drill.ts';
import { buildDatabase, put, sealed, text } from '../../store/database-builder.ts';
import { changeValue, HOUR_MS, writeBackup } from '../../support/backup-series.ts';
import { fixture } from '../../support/fixtures.ts';
import { writeFiles } from '../../support/layouts.ts';
import { setVariables } from '../../support/s3-stub.ts';
import { runCommand } from '../../support/command.ts';
import { scratch } from '../../support/scratch.ts';
import { unchanged } from '../../support/unchanged.ts';
import { Folder } from '../../support/promises.ts';

const context = plainContext();
const BACKUP = fixture('snap/snap-3.6.db');

test('serves the newest backup of a folder with authentication off, whatever the variables of etcd say', async (t) => {
  const records = [put(2, 'a'), put(3, 'b', { value: '' })];
  const backup = sealed(
    buildDatabase({ records, buckets: { auth: [[text('authEnabled'), Uint8Array.of(1)]] } }),
  );
  const folder = writeFiles(scratch(t), { 'a.db': backup, 'b.db': Buffer.alloc(0) });
  utimesSync(join(folder, 'b.db'), 1, 1);
  const [wal, output] = [scratch(t), join(scratch(t), 'kept')];
  setVariables(t, { ETCD_WAL_DIR: wal });
  const report = await unchanged(join(folder, 'a.db'), () => drill(folder, { output }, context));
  assert.deepEqual([report.path, report.revision, report.keyCount], [join(folder, 'a.db'), 3, 2]);
  assert.equal(readDatabaseSchema(join(output, 'member/snap/db')).isAuthEnabled, false);
  assert.deepEqual(readdirSync(wal), []);
});

test('rejects a missing program, a damaged backup and an existing directory', async (t) => {
  const path = join(scratch(t), 'a.db');
  writeBackup(path, { revision: 3, ageHours: 0, damage: changeValue });
  await assert.rejects(drill(BACKUP, { etcd: `${path}.absent` }, context), {
    message: /cannot be run \(ENOENT\)/,
  });
  await assert.rejects(drill(path, {}, context), { code: 'backup.digest' });
  const cut = writeFiles(scratch(t), { 'etcd-snapshot-a-1772442000': readFileSync(BACKUP).subarray(0, -32) });
  await assert.rejects(library.drill(cut), { name: 'CorruptError' });
  await assert.rejects(drill(BACKUP, { output: scratch(t) }, context), { code: 'restore.target-exists' });
});

test('writes no metrics into a data directory, and no data directory under the name of metrics', async (t) => {
  const directory = scratch(t);
  mkdirSync(join(directory, 'member/snap'), { recursive: true });
  writeBackup(join(directory, 'member/snap/db'), { revision: 2, ageHours: 0 });
  const file = join(directory, 'drill.prom');
  assert.notEqual((await runCommand(['drill', directory, '-w', 'prometheus', '-o', file])).exitCode, 0);
  assert.equal((await runCommand(['drill', BACKUP, '-o', file])).exitCode, 2);
  assert.equal(existsSync(file), false);
});

test('fails if the server has other data than the backup', async (t) => {
  const folder = new Folder(t);
  const change = `fs.writeFileSync(process.argv[1], fs.readFileSync(process.argv[1], 'latin1').replaceAll('val5', 'valX'), 'latin1')`;
  const steps = [
    `"${process.execPath}" -e "${change}" "\${2#*=}/member/snap/db"`,
    `exec "${ownCommand().join('" "')}" serve --no-lock "$@"`,
  ];
  writeFileSync(folder.path('etcd'), `#!/bin/sh\n${steps.join('\n')}\n`, { mode: 0o755 });
  const { stderr } = await folder.runKeeping('drill backup.db --etcd ./etcd', { exitCode: 1 });
  assert.match(stderr, /serves other data/);
});

test('fails for a newest backup that is too old', async (t) => {
  const folder = scratch(t);
  writeBackup(join(folder, 'a.db'), { revision: 2, ageHours: 2 });
  assert.equal((await library.drill(folder, { maxAge: HOUR_MS })).verdict, 'too-old');
});

test('tries no older backup if the newest is damaged, or has a time in the future', async (t) => {
  const folder = scratch(t);
  writeBackup(join(folder, 'z.db'), { revision: 2, ageHours: 2 });
  writeBackup(join(folder, 'a.db'), { revision: 3, ageHours: 1, damage: changeValue });
  await assert.rejects(library.drill(folder), { code: 'backup.digest' });
  writeBackup(join(folder, 'a.db'), { revision: 3, ageHours: -1 });
  await assert.rejects(library.drill(folder), { code: 'backup.choice' });
});
