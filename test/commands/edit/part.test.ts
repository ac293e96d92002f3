import assert from 'node:assert/strict';
import { utimesSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { buildDatabase, deletion, leaseRow, put, sealed } from '../../store/database-builder.ts';
import { failureTests, Folder, hex } from '../../support/promises.ts';

const readJson = async (folder: Folder, line: string, exitCode = 0) =>
  JSON.parse((await folder.run(`${line} -w json`, exitCode)).stdout);

test('a part has no byte of another key, of the history, or of an earlier edit', async (t) => {
  const folder = new Folder(t);
  const records = [
    put(2, 'app/a', { value: 'SECRET old' }),
    put(3, 'app/a', { value: 'new', createRevision: 2, version: 2 }),
    put(4, 'app/SECRET-deleted'),
    deletion(5, 'app/SECRET-deleted'),
    put(6, 'app0SECRET', { value: 'SECRET', lease: 7n }),
    put(6, 'app/\xff', { sub: 1, lease: 8n }),
    put(7, 'SECRET-1'),
    put(8, 'SECRET-2'),
  ];
  folder.write(
    'all.db',
    sealed(buildDatabase({ records, buckets: { lease: [leaseRow(7n), leaseRow(8n)] } })),
  );
  await folder.run('edit all.db --delete SECRET-1 -o edited.db');
  await folder.runKeeping('edit edited.db --keep-prefix app/ -o part.db', {
    outputs: ['part.db'],
  });
  assert.ok(!folder.read('part.db').includes('SECRET'));
  assert.deepEqual(Object.keys(folder.buckets('part.db')['lease']!), ['0000000000000008']);
  const [part, all] = [
    await readJson(folder, 'kv get part.db a --prefix'),
    await readJson(folder, 'kv get all.db app/ --prefix'),
  ];
  assert.deepEqual(part.kvs, all.kvs);
  assert.equal(part.kvs.length, 2);
});

for (const input of ['backup.db', 'data'])
  test(`a part of ${input} has no users and no members, and a record that 0.3.0 does not know`, async (t) => {
    const folder = new Folder(t);
    await folder.run(`edit ${input} --keep-prefix leased -o part.db`);
    const { meta, key, lease, cluster: _, ...others } = folder.buckets('part.db');
    assert.deepEqual(Object.values(others).flatMap(Object.keys), []);
    assert.deepEqual(
      [key, lease].map((rows) => Object.keys(rows!).length),
      [2, 1],
    );
    const origin = JSON.parse(Buffer.from(meta![hex('etcdkit.origin')]!, 'hex').toString());
    assert.deepEqual([origin.version, origin.prefix], [2, 'leased']);
    const { stdout } = await folder.run('verify part.db');
    assert.match(stdout, /GOOD, but it has only the keys with the prefix "leased"/);
    assert.doesNotMatch(stdout, /note|etcdkit restore/);
  });

test('a part stays one through every command that rewrites it', async (t) => {
  const folder = new Folder(t);
  await folder.run('edit backup.db --keep-prefix key -o part.db');
  for (const [line, exitCode] of [
    ['edit part.db --delete key1', 0],
    ['edit part.db --keep-prefix k', 0],
    ['recover part.db', 3],
    ['defrag part.db', 0],
  ] as const) {
    const output = `${line.length}.db`;
    await folder.run(`${line} -o ${output}`, exitCode);
    assert.match(
      (await folder.run(`restore ${output} --skip-hash-check --data-dir new`, 4)).stderr,
      /prefix "key"/,
      line,
    );
  }
  await folder.run('restore part.db --data-dir new --accept-loss');
});

/** Returns a folder whose subfolder `nightly` has a backup of three days ago, and a new part. */
async function withPart(t: TestContext, name: string): Promise<Folder> {
  const folder = new Folder(t);
  folder.write('nightly/old.db.gz', gzipSync(folder.read('backup.db')));
  const then = new Date(Date.now() - 3 * 86_400_000);
  utimesSync(folder.path('nightly/old.db.gz'), then, then);
  await folder.run(`edit backup.db --keep-prefix leased -o nightly/${name}`);
  return folder;
}

test('a folder stands for the backup before a part', async (t) => {
  const folder = await withPart(t, 'part.db');
  assert.match((await folder.run('kv get nightly key5')).stdout, /val5/);
  assert.match((await folder.run('restore nightly --data-dir new --accept-loss')).stdout, /old\.db\.gz/);
  assert.equal((await readJson(folder, 'verify nightly --max-age 1d', 1)).verdict, 'too-old');
});

test('a folder never stands for a compressed part', async (t) => {
  const folder = await withPart(t, 'part.db.gz');
  for (const line of [
    'kv get nightly key5',
    'restore nightly --data-dir new',
    'restore nightly --data-dir new --accept-loss',
    'drill nightly',
    'drill nightly --accept-loss',
  ])
    assert.match((await folder.runKeeping(line, { exitCode: 4 })).stderr, /cannot stand for its folder/);
  assert.equal((await readJson(folder, 'verify nightly --max-age 1d', 1)).verdict, 'too-old');
});

failureTests('edit', [
  {
    when: 'a prefix without keys',
    line: 'backup.db --keep-prefix nothing -o out.db',
    exitCode: 1,
    code: 'edit.rejected',
  },
  { when: 'an empty prefix', line: 'backup.db --keep-prefix= -o out.db', exitCode: 2, code: 'usage' },
  {
    when: 'two prefixes',
    line: 'backup.db --keep-prefix key --keep-prefix leased -o out.db',
    exitCode: 2,
    code: 'usage',
  },
  {
    when: 'two users',
    line: 'backup.db --password ann --password root -o out.db',
    exitCode: 2,
    code: 'usage',
  },
  {
    when: 'a deletion in a part',
    line: 'backup.db --keep-prefix key --delete key1 -o out.db',
    exitCode: 2,
    code: 'usage',
  },
]);
