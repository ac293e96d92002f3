/** The promises of `verify`, on files of real etcd. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, symlinkSync, utimesSync } from 'node:fs';
import { test } from 'node:test';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { buildDatabase, put, sealed } from '../../store/database-builder.ts';
import { memberDir, VERSIONS } from '../../support/fixtures.ts';
import { appendTo, editRows } from '../../support/member-copy.ts';
import {
  archiveFailure,
  changeValue,
  DATABASE,
  type Failure,
  failureTests,
  Folder,
  PAGE,
  readStart,
  RECORD_DAMAGE,
  replacing,
  resealed,
  SCHEMA_DAMAGE,
  SEGMENT,
  zeroing,
} from '../../support/promises.ts';
import { serveAt } from '../../support/served.ts';

const SNAP = 'data/member/snap/0000000000000002-0000000000000015.snap';

for (const version of VERSIONS) {
  test(`verify calls a backup and a member of ${version} GOOD, and changes neither`, async (t) => {
    const { stdout } = await new Folder(t, version).runKeeping('verify backup.db data');
    assert.match(stdout, /^backup\.db: GOOD[^]*revision 19[^]*^data: GOOD[^]*revision 19/m);
  });
}

test('verify accepts a database that is behind its WAL', async (t) => {
  const folder = new Folder(t);
  folder.useLaggingMember();
  await folder.runKeeping('verify data');
});

function damaged(when: string, code: string, file: string, change: (bytes: Buffer) => Buffer): Failure {
  const line = file.split('/')[0]!;
  return { when, line, exitCode: 3, code, prepare: (folder) => folder.change(file, change) };
}

function edited(when: string, code: string, bucket: string, rows: Parameters<typeof editRows>[2]): Failure {
  return {
    when,
    line: 'data',
    exitCode: 3,
    code,
    prepare: (folder) => editRows(folder.path('data'), bucket, rows),
  };
}

const REVISION_18 = `${'\0'.repeat(7)}\x12_${'\0'.repeat(8)}`;
const flipping = (offset: number) => (bytes: Buffer) => bytes.fill(bytes.at(offset)! ^ 1, offset, offset + 1);
const WRONG_DIGEST = damaged('a changed value', 'backup.digest', 'backup.db', changeValue);

failureTests('verify', [
  WRONG_DIGEST,
  { ...WRONG_DIGEST, when: 'a changed value with --quick', line: 'backup.db --quick' },
  { ...WRONG_DIGEST, when: 'a damaged input before a good one', line: 'backup.db data' },
  { ...WRONG_DIGEST, when: 'a damaged input after a missing one', line: 'absent.db backup.db' },
  damaged('a changed last byte', 'backup.digest', 'backup.db', flipping(10 * PAGE + 31)),
  damaged('a changed free page', 'backup.digest', 'backup.db', flipping(10 * PAGE - 1)),
  damaged('a backup that is cut off', 'backup.size', 'backup.db', (bytes) => bytes.subarray(0, 9 * PAGE)),
  damaged('a changed meta page', 'bolt.meta.checksum', 'backup.db', resealed(flipping(64))),
  {
    ...damaged('a changed meta page with --quick', 'bolt.meta.checksum', DATABASE, flipping(64)),
    line: 'data --quick',
  },
  ...[...RECORD_DAMAGE, ...SCHEMA_DAMAGE].map(([what, code, change]) =>
    damaged(what, code, 'backup.db', resealed(change)),
  ),
  damaged('a member without meta pages', 'bolt.meta.none', DATABASE, zeroing(0, 2)),
  damaged('a value that differs from the WAL', 'agreement.', DATABASE, changeValue),
  damaged('a changed WAL record', 'wal.record.crc', SEGMENT, changeValue),
  damaged('a WAL that ends before the database', 'log.', SEGMENT, (bytes) => bytes.fill(0, 2160)),
  damaged('a changed raft snapshot', 'snap.', SNAP, replacing('Root', 'Boot')),
  {
    when: 'a gap between two entries',
    line: 'data',
    exitCode: 3,
    code: 'wal.',
    prepare: (folder) =>
      appendTo(folder.path('data'), (wal) => wal.entry({ type: 0, term: 2, index: 36, data: Buffer.of() })),
  },
  {
    when: 'an unknown storage version',
    line: 'data',
    exitCode: 1,
    code: 'schema.unsupported',
    prepare: (folder) => editRows(folder.path('data'), 'meta', { storageVersion: '3.99.0' }),
  },
  {
    when: 'a member without its database',
    line: 'data',
    exitCode: 3,
    code: '',
    prepare: (folder) => rmSync(folder.path(DATABASE)),
  },
  {
    when: 'a Kubernetes object that was zeroed before the backup',
    line: 'backup.db',
    exitCode: 3,
    code: 'mvcc.zeros',
    prepare(folder) {
      const value = `{"kind":"ConfigMap","data":"${'\0'.repeat(PAGE)}`;
      const records = [put(2, '/registry/configmaps/shop/a', { value })];
      folder.write('backup.db', sealed(buildDatabase({ records })));
    },
  },
  archiveFailure(),
  edited('a database that lacks a write', 'mvcc.gap', 'key', { [REVISION_18]: undefined }),
  edited('a database that lacks a user', 'agreement.', 'authUsers', { u1: undefined }),
  edited('a consistent index beyond the WAL', 'log.', 'meta', { consistent_index: encodeIndex(40) }),
  edited('a consistent index below the last write', 'agreement.', 'meta', {
    consistent_index: encodeIndex(22),
  }),
  edited('the alarm CORRUPT', 'schema.corrupt', 'alarm', { '\x08\x01\x10\x02': '' }),
  {
    when: 'the database of another cluster',
    line: 'data',
    exitCode: 3,
    code: 'log.start',
    prepare: (folder) => folder.write(DATABASE, readStart(`${memberDir('3.5')}/snap/db`)),
  },
  damaged('a backup without its SHA-256', 'backup.', 'backup.db', (bytes) =>
    bytes.subarray(0, 10 * PAGE + 16),
  ),
  {
    when: 'a missing file beside a good one',
    line: 'backup.db absent.db',
    exitCode: 1,
    code: 'io.not-found',
  },
  { when: 'an unknown layer', line: 'backup.db --layers none', exitCode: 2, code: 'usage' },
]);

test('verify checks only the layers that are asked for', async (t) => {
  const folder = new Folder(t);
  folder.change('backup.db', resealed(zeroing(5)));
  await folder.run('verify backup.db --quick');
  await folder.run('verify backup.db --layers sha-256');
  const { stdout } = await folder.run('verify backup.db --layers pages', 3);
  assert.match(stdout, /^backup\.db: DAMAGED/);
});

test('verify reads the WAL of --wal-dir', async (t) => {
  const folder = new Folder(t);
  const segment = SEGMENT.replace('data/member/', '');
  folder.write(segment, folder.read(SEGMENT));
  rmSync(folder.path('data/member/wal'), { recursive: true });
  await folder.run('verify data --wal-dir wal');
  folder.change(segment, changeValue);
  await folder.run('verify data --wal-dir wal', 3);
});

test('verify calls a backup and a member of another cluster FOREIGN', async (t) => {
  const folder = new Folder(t);
  const { server, endpoint } = await serveAt(folder.path('other'));
  try {
    const { stdout } = await folder.run(`verify backup.db data --endpoints ${endpoint}`, 1);
    assert.match(stdout, /^backup\.db: FOREIGN[^]*^data: FOREIGN/m);
  } finally {
    await server.stop(0);
  }
});

test('verify checks every backup of a folder, and the age of the newest', async (t) => {
  const folder = new Folder(t);
  const add = (name: string, ageHours: number, bytes: Buffer): void => {
    const seconds = Date.now() / 1000 - ageHours * 3600;
    folder.write(name, bytes);
    utimesSync(folder.path(name), seconds, seconds);
  };
  add('all/a.db', 50, folder.read('backup.db'));
  add('all/b.db', 30, folder.read('backup.db'));
  await folder.runKeeping('verify all --max-age 31h');
  await folder.run('verify all --max-age 29h', 1);
  add('all/c.db', 70, changeValue(folder.read('backup.db')));
  await folder.run('verify all', 3);
  await folder.run('verify all --summary', 3);
  await folder.run('verify all --newest 2');
  await folder.run('verify all --exclude c.db');
  await folder.run('verify all --exclude *.db', 1);
});

test('verify --recursive fails for a folder that it could not check', async (t) => {
  const folder = new Folder(t);
  mkdirSync(folder.path('fleet/a'), { recursive: true });
  folder.write('fleet/a/backup.db', folder.read('backup.db'));
  await folder.run('verify --recursive fleet');
  symlinkSync('..', folder.path('fleet/a/up'));
  await folder.run('verify --recursive fleet', 1);
});
