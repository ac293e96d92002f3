/** The promises of `defrag`, on files of real etcd. */
import assert from 'node:assert/strict';
import { appendFileSync, chmodSync, linkSync, renameSync, symlinkSync } from 'node:fs';
import { test } from 'node:test';
import { defrag } from '../../../src/commands/defrag/defrag.ts';
import { plainContext } from '../../../src/context.ts';
import { VERSIONS } from '../../support/fixtures.ts';
import { NEEDS_LEVELDB, NEEDS_LOCKS, NEEDS_ROOT, needsLinux } from '../../support/needs.ts';
import {
  archiveFailure,
  assertDurable,
  assertKeepsLateFile,
  atFirstWrite,
  changeValue,
  changingFailure,
  corruptWrites,
  DATABASE,
  dumpedBuckets,
  type Failure,
  failureTests,
  fillDiskAt,
  Folder,
  lockFailures,
  PAGE,
  RECORD_DAMAGE,
  resealed,
  zeroing,
} from '../../support/promises.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { treeOf } from '../../support/member-copy.ts';

const IN_PLACE = 'data --no-lock';
const COPY = 'backup.db -o small.db';

for (const version of VERSIONS) {
  test(`defrag keeps every row of a backup of ${version}, and appends a new SHA-256`, async (t) => {
    const folder = new Folder(t, version);
    await folder.runKeeping(`defrag ${COPY}`, { outputs: ['small.db'] });
    assert.deepEqual(folder.buckets('small.db'), dumpedBuckets(`expected/buckets-snap-${version}.json`));
    assert.ok(folder.read('small.db').length < folder.read('backup.db').length);
    folder.assertSealed('small.db');
  });
}

test('defrag replaces only the database of a member, by a rename, and keeps its mode', async (t) => {
  const folder = new Folder(t);
  chmodSync(folder.path(DATABASE), 0o640);
  linkSync(folder.path(DATABASE), folder.path('old.db'));
  await folder.runKeeping(`defrag ${IN_PLACE}`, { outputs: [DATABASE] });
  assert.deepEqual(folder.buckets(DATABASE), folder.buckets('old.db'));
  assert.ok(folder.read(DATABASE).length < folder.read('old.db').length);
  assert.equal(folder.mode(DATABASE), '640');
  await folder.run('verify data');
});

test('defrag appends a new SHA-256 to a backup that it replaces', async (t) => {
  const folder = new Folder(t);
  await folder.runKeeping('defrag backup.db --in-place --no-lock', { outputs: ['backup.db'] });
  assert.deepEqual(folder.buckets('backup.db'), dumpedBuckets());
  folder.assertSealed('backup.db');
});

test('defrag keeps the owner', NEEDS_ROOT, async (t) => {
  const folder = new Folder(t);
  folder.setOwner(DATABASE, 123, 456);
  await folder.run(`defrag ${IN_PLACE}`);
  assert.deepEqual(folder.owners(DATABASE), ['123:456']);
});

test('defrag writes nothing in a dry run, and only the output with --output', async (t) => {
  const folder = new Folder(t);
  await folder.runKeeping('defrag data --dry-run');
  await folder.runKeeping(`defrag ${COPY} --dry-run`);
  await folder.runKeeping('defrag data -o small.db', { outputs: ['small.db'] });
  assert.deepEqual(folder.buckets('small.db'), folder.buckets(DATABASE));
});

for (const line of [IN_PLACE, COPY])
  test(`defrag ${line} syncs its result`, (t) => assertDurable(new Folder(t), `defrag ${line}`));

test('defrag does not replace a file that appears during the run', (t) =>
  assertKeepsLateFile(new Folder(t), `defrag ${COPY}`, 'small.db'));

test('defrag removes its own unfinished copy, but no rollback link and no file of etcd', async (t) => {
  const folder = new Folder(t);
  const kept = [...folder.list('data/member/snap'), 'db.tmp.123', 'db.tmp.etcdkit-1.old'];
  for (const name of [...kept.slice(-2), 'db.tmp.etcdkit-1']) folder.write(`data/member/snap/${name}`, '');
  await folder.run(`defrag ${IN_PLACE}`);
  assert.deepEqual(folder.list('data/member/snap'), kept.sort());
});

/** Defragments `data` in place, and runs `act` once the copy is complete and closed. */
function defragWith(
  folder: Folder,
  act: () => void,
  signal = new AbortController().signal,
): Promise<unknown> {
  const disk = hastyDisk();
  const close = (fd: number): void => {
    disk.close(fd);
    act();
  };
  return defrag(
    folder.path('data'),
    { noLock: true, timeout: 1 },
    plainContext({ disk: { ...disk, close }, signal }),
  );
}

test('defrag keeps a database that changes after its copy was checked', async (t) => {
  const folder = new Folder(t);
  const expected = Buffer.concat([folder.read(DATABASE), Buffer.alloc(PAGE)]);
  const grow = (): void => appendFileSync(folder.path(DATABASE), Buffer.alloc(PAGE));
  await assert.rejects(defragWith(folder, grow), { code: 'backup.changing' });
  assert.ok(folder.read(DATABASE).equals(expected));
});

test('defrag changes nothing if it is interrupted just before the commit', async (t) => {
  const [folder, controller] = [new Folder(t), new AbortController()];
  const before = treeOf(folder.root);
  await assert.rejects(
    defragWith(folder, () => controller.abort(), controller.signal),
    { code: 'interrupted' },
  );
  assert.deepEqual(treeOf(folder.root), before);
});

test('defrag keeps a LevelDB that another process opens during the run', NEEDS_LEVELDB, async (t) => {
  const folder = new Folder(t);
  await folder.run('convert backup.db --to level -o level');
  const names = folder.list('level');
  atFirstWrite(folder, () => folder.write('level/CURRENT', 'MANIFEST-000099\n'));
  await folder.run('defrag level --in-place --no-lock', 4);
  assert.equal(folder.read('level/CURRENT').toString(), 'MANIFEST-000099\n');
  assert.deepEqual(
    names.filter((name) => !folder.list('level').includes(name)),
    [],
  );
});

test(
  'defrag keeps a LevelDB that another process locks during the run',
  { skip: NEEDS_LEVELDB.skip || NEEDS_LOCKS.skip },
  async (t) => {
    const folder = new Folder(t);
    await folder.run('convert backup.db --to level -o level');
    const current = folder.read('level/CURRENT');
    folder.write('level/LOCK', '');
    atFirstWrite(folder, () => void folder.lock('level/LOCK'));
    assert.match(
      (await folder.run('defrag level --in-place --no-lock', 4)).stderr,
      /another process has the LevelDB/,
    );
    assert.deepEqual(folder.read('level/CURRENT'), current);
  },
);

function afterChange(when: string, line: string, code: string, change: (bytes: Buffer) => Buffer): Failure {
  return { when, line, exitCode: 3, code, prepare: (folder) => folder.change('backup.db', change) };
}

failureTests('defrag', [
  ...lockFailures('data'),
  archiveFailure('-o small.db'),
  changingFailure(IN_PLACE, DATABASE),
  {
    when: 'a database that is a symbolic link',
    line: IN_PLACE,
    exitCode: 2,
    code: 'io.not-a-file',
    prepare(folder) {
      renameSync(folder.path(DATABASE), folder.path('real.db'));
      symlinkSync(folder.path('real.db'), folder.path(DATABASE));
    },
  },
  {
    when: 'a copy of a database that is in use',
    line: `${DATABASE} -o small.db`,
    exitCode: 4,
    code: 'lock.held',
    prepare: (folder) => folder.lock(),
    ...NEEDS_LOCKS,
  },
  {
    when: 'an etcd that starts during the copy',
    line: IN_PLACE,
    exitCode: 4,
    code: 'lock.held',
    prepare: (folder) => atFirstWrite(folder, () => folder.openElsewhere()),
    ...needsLinux(),
  },
  {
    when: 'an input that changes during the copy',
    line: COPY,
    exitCode: 1,
    code: 'backup.changing',
    outputs: ['backup.db'],
    prepare: (folder) => atFirstWrite(folder, () => folder.change('backup.db', zeroing(0))),
  },
  afterChange('a wrong SHA-256', COPY, 'backup.digest', changeValue),
  afterChange('damage in a dry run', 'backup.db --dry-run', 'bolt.page.id', resealed(zeroing(5))),
  afterChange('a destroyed meta page', COPY, 'bolt.meta.', resealed(zeroing(1))),
  ...RECORD_DAMAGE.map(([what, code, change]) =>
    afterChange(what, 'backup.db --in-place --no-lock', code, resealed(change)),
  ),
  {
    when: 'a disk that stores other bytes',
    line: IN_PLACE,
    exitCode: 3,
    code: 'defrag.failed',
    prepare: (folder) => corruptWrites(folder, 'val5'),
  },
  {
    when: 'a full disk',
    line: IN_PLACE,
    exitCode: 1,
    code: 'io.no-space',
    prepare: (folder) => fillDiskAt(folder, 'val5'),
  },
  { when: 'an output that exists', line: 'data -o backup.db', exitCode: 4, code: 'restore.target-exists' },
  { when: 'an output inside the input', line: 'data -o data/member/small.db', exitCode: 2, code: 'usage' },
  { when: 'a file without a target', line: 'backup.db', exitCode: 2, code: 'io.not-a-directory' },
  { when: 'two targets', line: `${COPY} --in-place`, exitCode: 2, code: 'usage' },
]);

test('defrag writes a private output, whatever the mode of its input', async (t) => {
  const folder = new Folder(t);
  chmodSync(folder.path('backup.db'), 0o644);
  await folder.run('defrag backup.db -o out.db');
  assert.equal(folder.mode('out.db'), '600');
});
