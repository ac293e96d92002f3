/** The promises of `defrag`, on files of real etcd. */
import assert from 'node:assert/strict';
import { chmodSync, linkSync, renameSync, symlinkSync } from 'node:fs';
import { test } from 'node:test';
import { VERSIONS } from '../../support/fixtures.ts';
import { NEEDS_LOCKS, NEEDS_ROOT, needsLinux } from '../../support/needs.ts';
import {
  archiveFailure,
  assertDurable,
  changeValue,
  corruptWrites,
  DATABASE,
  dumpedBuckets,
  type Failure,
  failureTests,
  fillDiskAt,
  Folder,
  lockFailures,
  onWrite,
  RECORD_DAMAGE,
  resealed,
  zeroing,
} from '../../support/promises.ts';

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

function afterChange(when: string, line: string, code: string, change: (bytes: Buffer) => Buffer): Failure {
  return { when, line, exitCode: 3, code, prepare: (folder) => folder.change('backup.db', change) };
}

/** Runs `act` when the program first writes. */
function duringCopy(folder: Folder, act: () => void): void {
  const actions = [act];
  onWrite(folder, (bytes) => {
    actions.pop()?.();
    return bytes;
  });
}

failureTests('defrag', [
  ...lockFailures('data'),
  archiveFailure('-o small.db'),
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
    prepare: (folder) => duringCopy(folder, () => folder.openElsewhere()),
    ...needsLinux(),
  },
  {
    when: 'an input that changes during the copy',
    line: COPY,
    exitCode: 1,
    code: 'backup.changing',
    outputs: ['backup.db'],
    prepare: (folder) => duringCopy(folder, () => folder.change('backup.db', zeroing(0))),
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
