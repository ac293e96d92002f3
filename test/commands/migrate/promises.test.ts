/** The promises of `migrate`, on files of real etcd. */
import assert from 'node:assert/strict';
import { appendFileSync, chmodSync, linkSync } from 'node:fs';
import { test } from 'node:test';
import { v2Request } from '../../../src/format/proto/v2pb.ts';
import { openDatabase } from '../../../src/store/database.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { migrate } from '../../../src/commands/migrate/migrate.ts';
import { plainContext } from '../../../src/context.ts';
import { memberDir, unpacked } from '../../support/fixtures.ts';
import { appendTo, editRows } from '../../support/member-copy.ts';
import { NEEDS_LOCKS, NEEDS_ROOT, needsLinux } from '../../support/needs.ts';
import {
  assertDurable,
  atFirstWrite,
  changeValue,
  corruptWrites,
  DATABASE,
  type Failure,
  failureTests,
  fillDiskAt,
  Folder,
  hex,
  lockFailures,
  onWrite,
  PAGE,
  SEGMENT,
  zeroing,
} from '../../support/promises.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';

const UP = 'data --no-lock --to 3.7';
const DOWN = 'data --no-lock --to 3.5';
const FIX = `${DOWN} --fix-cluster-version`;
/** The raft snapshot at the last applied entry. */
const NEW_SNAP = 'data/member/snap/0000000000000002-0000000000000021.snap';
const STORAGE_VERSION = hex('storageVersion');

for (const [from, to] of [
  ['3.5', '3.6'],
  ['3.5', '3.7'],
  ['3.6', '3.7'],
] as const) {
  test(`migrate from ${from} to ${to} changes only the storage version`, async (t) => {
    const folder = new Folder(t, from);
    const expected = folder.buckets(DATABASE);
    expected['meta']![STORAGE_VERSION] = hex(`${to}.0`);
    await folder.runKeeping(`migrate data --no-lock --to ${to}`, { outputs: [DATABASE] });
    assert.deepEqual(folder.buckets(DATABASE), expected);
    await folder.run('verify data');
  });
}

for (const [from, to] of [
  ['3.6', '3.5'],
  ['3.7', '3.6'],
] as const) {
  test(`migrate from ${from} to ${to} lowers both versions, and hides the newer entries`, async (t) => {
    const folder = new Folder(t, from);
    const expected = folder.buckets(DATABASE);
    expected['cluster']![hex('clusterVersion')] = hex(`${to}.0`);
    if (to === '3.5') delete expected['meta']![STORAGE_VERSION];
    else expected['meta']![STORAGE_VERSION] = hex(`${to}.0`);
    chmodSync(folder.path(DATABASE), 0o640);
    const oldRecords = folder.read(SEGMENT).subarray(0, 12_000);
    const outputs = [DATABASE, SEGMENT, NEW_SNAP];
    await folder.runKeeping(`migrate data --no-lock --to ${to} --fix-cluster-version`, { outputs });
    assert.deepEqual(folder.buckets(DATABASE), expected);
    assert.equal(folder.mode(DATABASE), '640');
    assert.ok(folder.read(NEW_SNAP).includes(`"Value":"${to}.0"`));
    assert.ok(folder.read(SEGMENT).includes(oldRecords));
    // The start of a snapshot record with index 33 and term 2.
    assert.ok(folder.read(SEGMENT).includes('082110021a', 0, 'hex'));
    await folder.run('verify data');
  });
}

test('migrate with --force changes only the storage version, and warns', async (t) => {
  const folder = new Folder(t);
  const expected = folder.buckets(DATABASE);
  delete expected['meta']![STORAGE_VERSION];
  const { stdout, stderr } = await folder.runKeeping(`migrate ${DOWN} --force`, { outputs: [DATABASE] });
  assert.deepEqual(folder.buckets(DATABASE), expected);
  assert.match(stdout + stderr, /will not start/);
});

test('migrate writes nothing in a dry run, or to a member that is up to date', async (t) => {
  const folder = new Folder(t);
  for (const line of [`${UP} --dry-run`, `${FIX} --dry-run`, 'data --no-lock --to 3.6'])
    await folder.runKeeping(`migrate ${line}`);
});

test('migrate leaves a second hard link of the database unchanged', async (t) => {
  const folder = new Folder(t);
  linkSync(folder.path(DATABASE), folder.path('link.db'));
  await folder.runKeeping(`migrate ${UP}`, { outputs: [DATABASE] });
  assert.equal(folder.buckets(DATABASE)['meta']![STORAGE_VERSION], hex('3.7.0'));
});

test('migrate keeps the owner', NEEDS_ROOT, async (t) => {
  const folder = new Folder(t);
  folder.setOwner('data', 123, 456);
  await folder.run(`migrate ${FIX}`);
  assert.deepEqual(folder.owners('data'), ['123:456']);
});

test('migrate rolls back a transaction that does not read back', async (t) => {
  const folder = new Folder(t);
  const before = folder.buckets(DATABASE);
  corruptWrites(folder, '3.7.0');
  await folder.run(`migrate ${UP}`, 3);
  assert.deepEqual(folder.buckets(DATABASE), before);
});

test('migrate in place keeps the older meta page, so verify and recover answer as before', async (t) => {
  const folder = new Folder(t);
  folder.change(DATABASE, changeValue);
  const readOlderRoot = (): number => {
    using database = openDatabase(folder.path(DATABASE));
    return database.bolt.metas.slots[1 - database.bolt.live.page]!.meta!.root;
  };
  const answer = async (): Promise<unknown[]> => {
    const { inputs } = JSON.parse((await folder.run('verify data --json', 3)).stdout);
    const { verdict, revision, keyCount } = JSON.parse((await folder.run('recover data --json', 3)).stdout);
    return [
      readOlderRoot(),
      inputs[0].findings.map(({ code }: { code: string }) => code),
      verdict,
      revision,
      keyCount,
    ];
  };
  const before = await answer();
  await folder.run(`migrate ${UP}`);
  assert.deepEqual(await answer(), before);
});

test('migrate compares the records with the WAL before it replaces the file', async (t) => {
  const folder = new Folder(t);
  folder.change(DATABASE, changeValue);
  linkSync(folder.path(DATABASE), folder.path('link.db'));
  assert.match((await folder.run(`migrate ${UP} --json`, 3)).stdout, /"agreement\./);
});

for (const line of [UP, FIX])
  test(`migrate ${line} syncs its result`, (t) => assertDurable(new Folder(t), `migrate ${line}`));

const LEFTOVERS = ['snap/db.tmp.etcdkit-1', 'snap/tmp.etcdkit-1', 'wal/etcdkit-1.tmp'];

test('migrate removes its own leftovers, but no file of etcd, and none in a dry run', async (t) => {
  const folder = new Folder(t);
  for (const name of [...LEFTOVERS, 'snap/db.tmp.123', 'snap/tmp123', 'wal/0.tmp'])
    folder.write(`data/member/${name}`, '');
  await folder.runKeeping(`migrate ${UP} --dry-run`);
  await folder.runKeeping(`migrate ${UP}`, {
    outputs: [DATABASE, ...LEFTOVERS.map((name) => `data/member/${name}`)],
  });
  assert.doesNotMatch([folder.list('data/member/snap'), folder.list('data/member/wal')].join(), /etcdkit/);
});

test('migrate commits no transaction if etcd has started during the scan', needsLinux(), async (t) => {
  const folder = new Folder(t);
  const before = folder.read(DATABASE);
  // The removal of a leftover is the last step before the transaction.
  folder.write(`data/member/${LEFTOVERS[0]}`, '');
  const disk = { ...hastyDisk(), remove: () => folder.openElsewhere() };
  const options = { targetVersion: '3.7', noLock: true, timeout: 1 };
  await assert.rejects(migrate(folder.path('data'), options, plainContext({ disk })), { code: 'lock.held' });
  assert.ok(folder.read(DATABASE).equals(before));
});

function failure(
  when: string,
  line: string,
  exitCode: number,
  code: string,
  prepare: Failure['prepare'],
): Failure {
  return { when, line, exitCode, code, ...(prepare && { prepare }) };
}

const changing = (file: string, change: (bytes: Buffer) => Buffer) => (folder: Folder) =>
  folder.change(file, change);

failureTests('migrate', [
  ...lockFailures('data --to 3.7'),
  {
    ...failure('an etcd that starts during the copy', FIX, 4, 'lock.held', (folder) =>
      atFirstWrite(folder, () => folder.openElsewhere()),
    ),
    ...needsLinux(),
  },
  {
    ...failure('a database that changes during its copy', FIX, 1, 'backup.changing', (folder) =>
      onWrite(folder, (bytes) => {
        if (bytes.includes('clusterVersion3.5.0')) appendFileSync(folder.path(DATABASE), Buffer.alloc(PAGE));
        return bytes;
      }),
    ),
    outputs: [DATABASE],
  },
  {
    ...failure('a dry run beside a running etcd', `${UP} --dry-run`, 4, 'lock.held', (folder) =>
      folder.lock(),
    ),
    ...NEEDS_LOCKS,
  },
  { when: 'a result that etcd would reject', line: DOWN, exitCode: 4, code: 'migrate.blocked' },
  { when: 'such a dry run', line: `${DOWN} --dry-run`, exitCode: 4, code: 'migrate.blocked' },
  { when: 'an unknown version', line: 'data --no-lock --to 3.99', exitCode: 5, code: 'migrate.unsupported' },
  { when: 'a backup', line: 'backup.db --to 3.7', exitCode: 1, code: 'io.not-a-directory' },
  failure('data of 3.4', UP, 5, 'migrate.unsupported', (folder) =>
    folder.addMember('data', memberDir('3.4')),
  ),
  failure('a fix of one member of three', `${FIX} --force`, 4, 'migrate.diverges', (folder) =>
    folder.addMember('data', unpacked('restore/restored-3node-by-3.6.tar.gz', 'r3.6/member')),
  ),
  failure('a newer database from the leader', UP, 4, 'log.start', (folder) =>
    folder.write('data/member/snap/0000000000000100.snap.db', folder.read(DATABASE)),
  ),
  failure('a destroyed meta page', `${UP} --force`, 3, 'bolt.meta.', changing(DATABASE, zeroing(1))),
  failure('a changed WAL record', UP, 3, 'wal.record.crc', changing(SEGMENT, changeValue)),
  failure('a WAL that ends before the database', UP, 3, 'log.', (folder) =>
    folder.change(SEGMENT, (bytes) => bytes.fill(0, 2160)),
  ),
  ...[`${UP} --dry-run`, FIX].map((line) =>
    failure(
      `a value that differs from the WAL, in ${line}`,
      line,
      3,
      'agreement.',
      changing(DATABASE, changeValue),
    ),
  ),
  ...['val5', '"Root"', 'storageVersion3.7.0'].map((text) =>
    failure(`a disk that changes ${text}`, text.endsWith('0') ? UP : FIX, 3, '', (folder) => {
      linkSync(folder.path(DATABASE), folder.path('link.db'));
      corruptWrites(folder, text);
    }),
  ),
  {
    ...failure('a locked WAL', UP, 4, 'lock.held', (folder) => folder.lock(SEGMENT)),
    ...needsLinux('flock'),
  },
  failure('damage in the last commit', UP, 3, 'bolt.page.id', async (folder) => {
    await editRows(folder.path('data'), 'key', { '\0': '' });
    await editRows(folder.path('data'), 'key', { '\0': undefined });
    const bytes = folder.read(DATABASE);
    const pages = Array.from({ length: bytes.length / PAGE }, (_, page) => page);
    for (const page of pages.filter((id) => bytes.subarray(id * PAGE, (id + 1) * PAGE).includes('val5')))
      folder.change(DATABASE, zeroing(page));
  }),
  failure('a WAL with a hole before its last entries', UP, 3, 'wal.torn', (folder) => {
    appendTo(folder.path('data'), (wal) => {
      for (const index of [34, 35]) wal.entry({ type: 0, term: 2, index, data: Buffer.alloc(2000, 1) });
      wal.state({ term: 2, vote: 0n, commit: 35 });
    });
    folder.change(SEGMENT, (bytes) => bytes.fill(0, 26 * 512, 27 * 512));
  }),
  failure(
    'v2 data',
    'data --no-lock --to 3.6 --fix-cluster-version',
    4,
    'migrate.blocked',
    async (folder) => {
      folder.addMember('data', memberDir('3.5'));
      const data = v2Request.encode(
        { id: 5n, method: 'PUT', path: '/1/foo', val: 'bar' },
        { zeros: 'write' },
      );
      appendTo(folder.path('data'), (wal) => {
        wal.entry({ type: 0, term: 2, index: 34, data });
        wal.state({ term: 2, vote: 0n, commit: 34 });
      });
      await editRows(folder.path('data'), 'meta', { consistent_index: encodeIndex(34) });
    },
  ),
  failure('a WAL that lacks a committed entry', UP, 4, 'migrate.blocked', (folder) =>
    appendTo(folder.path('data'), (wal) => wal.state({ term: 2, vote: 0n, commit: 34 })),
  ),
  failure('a fix of a WAL whose last segment is zeroed', FIX, 3, 'log.tail', (folder) =>
    folder.write('data/member/wal/0000000000000001-0000000000000022.wal', Buffer.alloc(PAGE)),
  ),
  failure('a full disk', FIX, 1, 'io.no-space', (folder) => fillDiskAt(folder, 'clusterVersion3.5.0')),
]);
