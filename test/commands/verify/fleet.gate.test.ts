import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify, type VerifyOptions } from '../../../src/index.ts';
import { changeValue, writeBackup } from '../../support/backup-series.ts';
import { runCommand } from '../../support/command.ts';
import { readFixture } from '../../support/fixtures.ts';
import { LAYOUTS, writeFiles } from '../../support/layouts.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

const BACKUP = readFixture('snap/snap-3.6.db');
const SHARDS = ['0/4', '1/4', '2/4', '3/4'];

/** Returns `NAME VERDICT GOOD-COUNT` for each folder. */
async function rowsOf(root: string, options: VerifyOptions = {}): Promise<string[]> {
  const { fleet } = await verify(root, { recursive: true, ...options });
  return fleet!.series.map(
    ({ path, verdict, goodCount }) => `${relative(root, path) || '.'} ${verdict} ${goodCount}`,
  );
}

/** Returns a directory with a good, a stale and a damaged folder in `fleet`. The good one has an older, damaged backup. */
function writeFleet(t: TestContext): string {
  const directory = scratch(t);
  for (const name of ['good', 'stale', 'torn'])
    mkdirSync(join(directory, 'fleet', name), { recursive: true });
  writeBackup(join(directory, 'fleet/good/1.db'), { revision: 2, ageHours: 25, damage: changeValue });
  writeBackup(join(directory, 'fleet/good/2.db'), { revision: 3, ageHours: 1 });
  writeBackup(join(directory, 'fleet/stale/1.db'), { revision: 4, ageHours: 30 });
  writeBackup(join(directory, 'fleet/torn/1.db'), { revision: 5, ageHours: 1, damage: changeValue });
  return directory;
}

test('takes the dated subfolders of each layout as one folder', async (t) => {
  const root = scratch(t);
  for (const [name, filesOf] of Object.entries(LAYOUTS))
    for (const day of [1, 2]) writeFiles(join(root, 'eu', name), await filesOf(BACKUP, day));
  // Talos encrypts its backups.
  const expected = Object.keys(LAYOUTS).map(
    (name) => `eu/${name} ${name === 'Talos' ? 'unchecked 0' : 'good 2'}`,
  );
  assert.deepEqual(await rowsOf(root), expected.sort());
});

test('keeps clusters apart whose folders only resemble those of a layout', async (t) => {
  const names = [
    'a/Full-00000000-00000002-1772442000',
    'etcd-1/snapshot.db',
    'top.db',
    'v1/b/1.db',
    'v1/b/c/1.db',
  ];
  const root = writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, BACKUP])));
  assert.deepEqual(await rowsOf(root), [
    '. good 1',
    'a good 1',
    'etcd-1 good 1',
    'v1/b good 1',
    'v1/b/c good 1',
  ]);
});

test('reports a folder without a usable backup, and a loop of links', async (t) => {
  const root = writeFiles(scratch(t), {
    '.snapshot/1.db': BACKUP,
    'a/1.db': BACKUP,
    'unfinished/1.db.part': BACKUP,
    'zero/1.db': Buffer.alloc(0),
  });
  mkdirSync(join(root, 'empty'));
  symlinkSync('..', join(root, 'a/up'));
  const rows = ['a good 1', 'a/up unchecked 0', 'empty missing 0', 'unfinished missing 0', 'zero damaged 0'];
  assert.deepEqual(await rowsOf(root), rows);
  assert.deepEqual(await rowsOf(root, { exclude: ['a/up', 'empty', 'un*', 'zero'] }), ['a good 1']);
});

test('searches a folder once, under its own name, whatever links lead to it', async (t) => {
  const top = writeFiles(scratch(t), { 'root/z/1.db': BACKUP, 'outside/1.db': BACKUP });
  const root = join(top, 'root');
  for (const name of ['a', 'b']) symlinkSync('z', join(root, name));
  for (const name of ['c', 'd']) symlinkSync('../outside', join(root, name));
  assert.deepEqual(await rowsOf(root), ['z good 1', 'c good 1']);
  const { skipped } = await verify(root, { recursive: true });
  assert.deepEqual(
    skipped.map(({ path, reason }) => `${path}: ${reason}`.replaceAll(`${root}/`, '')),
    ['a: the same folder as z', 'b: the same folder as z', 'd: the same folder as c'],
  );
});

test('lists the subfolder of a layout once, also if it has links to itself', async (t) => {
  const root = writeFiles(scratch(t), { 'v2/Full-00000000-00000019-1772442000': BACKUP });
  for (const link of ['latest', 'v2/a', 'v2/b']) symlinkSync(join(root, 'v2'), join(root, link));
  const { inputs } = await verify(root);
  assert.deepEqual(
    inputs.map(({ path }) => relative(root, path)),
    ['v2/Full-00000000-00000019-1772442000'],
  );
});

test('applies --newest and --max-age to each folder, and exits with the worst verdict', async (t) => {
  const directory = writeFleet(t);
  const run = (flags: string) => runCommand(`verify fleet --recursive ${flags}`.split(' '), { directory });
  const { exitCode, stdout } = await run('--newest 1 --max-age 26h');
  assert.equal(exitCode, 3);
  assert.match(stdout, /^GOOD +fleet\/good +1 backup, newest \S+, revision 3\nTOO OLD +fleet\/stale /);
  assert.match(stdout, /^DAMAGED +fleet\/torn +0 of 1 backup good, .* fleet\/torn\/1\.db: /m);
  assert.match(stdout, /\n3 folders: 1 good, 1 too old, 1 damaged\n$/);
  const stale = await run('--newest 1 --max-age 26h --exclude torn --quiet');
  assert.deepEqual([stale.exitCode, stale.stdout.match(/fleet\/\w+/g)], [1, ['fleet/stale']]);
  assert.match((await run('--exclude torn')).stdout, /^DAMAGED +fleet\/good +1 of 2 backups good/);
  assert.match((await run('-w table')).stdout, /good .*fleet\/stale/);
  const lines = (await run('-w jsonl')).stdout.trimEnd().split('\n');
  assert.deepEqual(
    lines.map((line) => JSON.parse(line).revision),
    [3, 4, null],
  );
});

test('writes one set of metrics for each folder', async (t) => {
  const directory = writeFleet(t);
  const line = 'verify fleet --recursive --newest 1 --max-age 26h -w prometheus -o fleet.prom';
  assert.match((await runCommand(line.split(' '), { directory })).stdout, /^TOO OLD +fleet\/stale /m);
  const text = readFileSync(join(directory, 'fleet.prom'), 'utf8').replaceAll(directory, '');
  assert.deepEqual(text.match(/(?<=etcdkit_backup_check_success).*/g), [
    ' Whether the check passed.',
    ' gauge',
    '{directory="/fleet/good"} 1',
    '{directory="/fleet/stale"} 0',
    '{directory="/fleet/torn"} 0',
  ]);
  assert.match(
    text,
    /^etcdkit_backup_failed\{directory="\/fleet\/torn",file="fleet\/torn\/1.db",state="damaged"\} 1$/m,
  );
});

test('gives each folder to one fixed shard, which alone downloads it', async (t) => {
  const stub = await S3Stub.start(t);
  for (const name of 'abcfgh') stub.objects.set(`all/${name}/1.db`, BACKUP);
  const downloads: string[] = [];
  for (const shard of SHARDS) {
    stub.requests.length = 0;
    const { verdict, fleet } = await verify('s3://bucket/all/', { recursive: true, shard });
    assert.deepEqual([verdict, fleet!.foundCount], ['good', 6]);
    const keys = stub.requests.flatMap(({ method, key }) => (method === 'GET' && key.split('/')[1]) || []);
    downloads.push(keys.join(''));
  }
  assert.deepEqual(downloads, ['f', 'g', 'abh', 'c']);
});

test('fails in every shard if a prefix cannot be listed', async (t) => {
  const stub = await S3Stub.start(t);
  for (const name of ['a', 'locked/b']) stub.objects.set(`${name}/1.db`, BACKUP);
  for (const prefix of ['locked/', '']) {
    stub.intercept = ({ query }, response) =>
      query.has('list-type') &&
      (query.get('prefix') ?? '') === prefix &&
      sendError(response, 403, 'AccessDenied');
    for (const shard of SHARDS)
      assert.equal((await verify('s3://bucket/', { recursive: true, shard })).verdict, 'unchecked');
  }
});

test('succeeds for an empty shard, but not for a root without a series', async (t) => {
  const root = writeFiles(scratch(t), { 'a/1.db': BACKUP });
  const { exitCode, stdout } = await runCommand(['verify', root, '--recursive', '--shard', '0/4']);
  assert.deepEqual([exitCode, stdout], [0, '0 of 1 folder in shard 0/4: 0 good\n']);
  const bare = scratch(t);
  writeFileSync(join(bare, 'README.md'), '');
  for (const path of [bare, scratch(t), join(root, 'absent')])
    for (const shard of SHARDS) assert.deepEqual(await rowsOf(path, { shard }), ['. missing 0']);
});

test('rejects a shard that does not exist, and one without --recursive', async () => {
  for (const shard of ['4/4', '0/0', '/4', '-1/4', '1', ''])
    await assert.rejects(verify('absent', { recursive: true, shard }), { code: 'usage' });
  await assert.rejects(verify('absent', { shard: '0/4' }), /requires/);
});
