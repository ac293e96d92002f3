import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { locateDatabase } from '../../src/datadir/locate.ts';
import { recognise, recogniseWal } from '../../src/datadir/paths.ts';
import { asNobody } from '../support/as-nobody.ts';
import { needs } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';

type Tree = Record<string, number>;

/** Creates files of the given sizes. A name that ends with a slash is a directory. */
function plant(root: string, tree: Tree): void {
  for (const [name, size] of Object.entries(tree)) {
    mkdirSync(name.endsWith('/') ? join(root, name) : dirname(join(root, name)), { recursive: true });
    if (!name.endsWith('/')) writeFileSync(join(root, name), new Uint8Array(size));
  }
}

const files: Array<[size: number, kind: string]> = [
  [0, 'database'],
  [32, 'backup'],
  [40960, 'database'],
  [40960 + 32, 'backup'],
  [40960 + 31, 'database'],
  [40960 + 33, 'database'],
  [1024 + 32, 'backup'],
];
for (const [size, kind] of files) {
  test(`a file of ${size} bytes is a ${kind}`, (t) => {
    const path = join(scratch(t), 'file');
    writeFileSync(path, new Uint8Array(size));
    assert.deepEqual(recognise(path), { kind, database: path, memberDir: undefined, walDir: undefined });
  });
}

const directories: Array<[what: string, tree: Tree, kind: string, memberDir: string]> = [
  ['a data directory', { 'member/snap/db': 1, 'member/wal/': 0 }, 'data directory', 'member'],
  ['a data directory without a WAL', { 'member/snap/db': 1 }, 'data directory', 'member'],
  ['a data directory without snap', { 'member/wal/': 0 }, 'data directory', 'member'],
  ['a member directory', { 'snap/db': 1, 'wal/': 0 }, 'member directory', '.'],
  [
    'nested directories, of which the outer one is chosen',
    { 'snap/db': 1, 'member/snap/db': 1 },
    'data directory',
    'member',
  ],
];
for (const [what, tree, kind, member] of directories) {
  test(what, (t) => {
    const root = scratch(t);
    plant(root, tree);
    const memberDir = join(root, member);
    assert.deepEqual(recognise(root), {
      kind,
      memberDir,
      database: join(memberDir, 'snap/db'),
      walDir: join(memberDir, 'wal'),
    });
    assert.equal(recognise(root, { walDir: '/elsewhere' }).walDir, '/elsewhere');
  });
}

test('follows symbolic links', (t) => {
  const root = scratch(t);
  plant(root, { 'data/member/snap/db': 1, file: 32 });
  symlinkSync(join(root, 'data'), join(root, 'data-link'));
  symlinkSync(join(root, 'file'), join(root, 'file-link'));
  assert.equal(recognise(join(root, 'data-link')).kind, 'data directory');
  assert.equal(recognise(join(root, 'file-link')).kind, 'backup');
});

test('rejects a missing path', (t) => {
  const path = join(scratch(t), 'none');
  assert.throws(() => recognise(path), { code: 'io.not-found' });
});

test('rejects a path below a regular file', (t) => {
  const root = scratch(t);
  plant(root, { file: 1 });
  assert.throws(() => recognise(join(root, 'file', 'db')), /not a directory|no such file/);
});

test('rejects a directory that etcd did not create', (t) => {
  const root = scratch(t);
  plant(root, { 'member/db': 1, 'other/snap/db': 1 });
  assert.throws(() => recognise(root), { code: 'kind.unknown', hint: /member\// });
});

test('rejects a pipe', needs('mkfifo'), (t) => {
  const path = join(scratch(t), 'pipe');
  execFileSync('mkfifo', [path]);
  assert.throws(() => recognise(path), { code: 'io.not-a-file' });
});

test('finds the WAL of a data directory, and accepts a bare WAL directory', (t) => {
  const root = scratch(t);
  const segment = '0000000000000000-0000000000000000.wal';
  plant(root, { 'data/member/snap/db': 1, 'data/member/wal/': 0, [`wal/${segment}`]: 1, 'empty/': 0 });
  const member = join(root, 'data', 'member');
  const known = { database: join(member, 'snap', 'db'), memberDir: member, walDir: join(member, 'wal') };
  assert.deepEqual(recogniseWal(join(root, 'data')), { kind: 'data directory', ...known });
  assert.equal(recogniseWal(member, { walDir: join(root, 'wal') }).walDir, join(root, 'wal'));
  const walDir = join(root, 'wal');
  const alone = { kind: 'log directory', database: undefined, memberDir: undefined, walDir };
  assert.deepEqual(recogniseWal(walDir), alone);
  assert.throws(() => recogniseWal(join(root, 'empty')), { code: 'kind.unknown', hint: /\*\.wal/ });
  assert.throws(() => recogniseWal(join(walDir, segment)), { code: 'io.not-a-directory', hint: /\*\.wal/ });
  assert.throws(() => recogniseWal(join(root, 'absent')), { code: 'io.not-found' });
});

test('reports a permission error for the data directory of another user', (t) => {
  const root = scratch(t);
  plant(root, { 'data/member/snap/db': 1, 'data/member/wal/': 0 });
  chmodSync(root, 0o755);
  const member = join(root, 'data/member');
  // etcd uses mode 0700. Unless the test can switch users, it must deny access to the owner as well.
  chmodSync(member, process.geteuid?.() === 0 ? 0o700 : 0);
  const denied = { code: 'io.permission', message: /permission denied/ };
  try {
    assert.throws(() => asNobody(() => recognise(join(root, 'data'))), denied);
    assert.throws(() => asNobody(() => locateDatabase(join(root, 'data'))), denied);
  } finally {
    chmodSync(member, 0o700);
  }
});
