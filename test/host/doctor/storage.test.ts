import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { diagnose } from '../../../src/host/doctor/diagnosis.ts';
import {
  findBrokenLinks,
  findDanglingLink,
  findDenials,
  findMountFailure,
  freeBlocksOfRoot,
} from '../../../src/host/doctor/storage.ts';
import { findHost } from '../../../src/host/find.ts';
import { Root } from '../../../src/host/root.ts';
import { factsOf, METRICS, pod, unit } from '../../support/doctor-facts.ts';
import { hostTree, podManifest } from '../../support/host-trees.ts';

test('counts for root the reserved blocks of ext4, but not those of its metadata', () => {
  const freeWith = (bfree: number, type = 0xef53): number =>
    freeBlocksOfRoot({ type, bfree, bavail: 0, blocks: 498_138 });
  assert.deepEqual([freeWith(4096), freeWith(5096), freeWith(5096, 0x9123683e)], [0, 1000, 0]);
});

test('finds the failure of the innermost file system, and ignores a read-only bind mount', () => {
  const mountInfo = `1 0 8:1 / / ro - erofs /dev/a ro
2 1 8:2 / /var ro shared:1 - ext4 /dev/b rw,errors=remount-ro
3 2 8:3 / /var/etcd rw - ext4 /dev/c rw,errors=remount-ro,emergency_ro
`;
  assert.deepEqual(
    ['/srv', '/var/etcd2', '/var/etcd'].map((path) => findMountFailure(path, mountInfo)),
    ['ro', undefined, 'emergency_ro'],
  );
});

test('names a disk that has room for a WAL segment and nothing else', async (t) => {
  const disk = {
    path: '/',
    holdsWal: true,
    spareBytes: 0,
    sizeBytes: 9e9,
    lacksInodes: false,
    isReadOnly: false,
  };
  const { causes } = diagnose(await factsOf(t, { isRunning: false, disks: [{ ...disk, freeBytes: 64e6 }] }));
  assert.equal(causes[0]?.id, 'disk-full');
});

test('names an I/O error although etcd still has a leader', async (t) => {
  const data = { wal: 'unknown', deviceError: 'input/output error' } as const;
  const { causes } = diagnose(await factsOf(t, { data, own: { metrics: METRICS } }));
  assert.equal(causes[0]?.id, 'disk-read-only');
});

test('ignores the directories above the mounts of RKE2', (t) => {
  const server = 'var/lib/rancher/rke2/server';
  const root = hostTree(t, {
    [`${server}/db/etcd/config`]: `data-dir: /${server}/db/etcd`,
    [`${server}/../agent/pod-manifests/etcd.yaml`]: podManifest({ args: [], uid: 54_321 }),
  });
  chmodSync(join(root, server), 0o700);
  const parts = findDenials(findHost({ root }), []).map(({ part }) => part);
  assert.deepEqual([parts.includes('parent'), parts.includes('data')], [false, true]);
});

test('follows a link from the data directory to a disk that is not mounted', (t) => {
  const tree = hostTree(t, { ...pod(), 'mnt/.keep': '', 'var/lib/.keep': '' });
  const link = join(tree, 'var/lib/etcd');
  symlinkSync(join(tree, 'mnt/etcd'), link);
  // Only the root of this machine leaves links in its paths.
  const root = new Root();
  const mounts = [{ inside: '/var/lib/etcd', outside: link }];
  const host = { ...findHost({ root: tree }), root, view: { root, workingDirectory: '/', mounts } };
  assert.deepEqual(findDanglingLink(host), { path: link, target: join(realpathSync(tree), 'mnt/etcd') });
  mkdirSync(join(tree, 'mnt/etcd'));
  assert.equal(findDanglingLink(host), undefined);
});

test('checks the directories above the target of a link', (t) => {
  const tree = hostTree(t, { 'closed/etcd/.keep': '' });
  const link = join(tree, 'data');
  symlinkSync(join(tree, 'closed/etcd'), link);
  chmodSync(join(tree, 'closed'), 0o700);
  const root = new Root();
  const host = {
    ...findHost({ root: hostTree(t, unit(`ETCD_DATA_DIR=${link}`)) }),
    root,
    view: { root, workingDirectory: '/', mounts: [] },
    account: { uid: 54_321, gids: [54_321] },
  };
  const parents = findDenials(host, []).flatMap(({ part, path }) => (part === 'parent' ? path : []));
  assert.ok(parents.includes(join(realpathSync(tree), 'closed')));
});

test('checks every file that etcd opens at its start', (t) => {
  const nameOf = (...numbers: number[]): string => numbers.map((one) => `${one}`.padStart(16, '0')).join('-');
  const files = [
    [`snap/${nameOf(2, 1)}.snap`, 0o600, undefined],
    [`snap/${nameOf(2, 6)}.snap`, 0o600, 'r'],
    [`wal/${nameOf(0, 0)}.wal`, 0o600, 'r'],
    [`wal/${nameOf(1, 3)}.wal`, 0o644, undefined],
    [`wal/${nameOf(2, 5)}.wal`, 0o644, 'w'],
    [`wal/${nameOf(3, 8)}.wal`, 0o644, 'w'],
  ] as const;
  const empty = Object.fromEntries(files.map(([name]) => [`data/member/${name}`, '']));
  const root = hostTree(t, { ...unit('ETCD_DATA_DIR=/data'), ...empty });
  for (const [name, mode] of files) chmodSync(join(root, 'data/member', name), mode);
  const denials = findDenials({ ...findHost({ root }), account: { uid: 54_321, gids: [54_321] } }, []);
  for (const [name, , permission] of files)
    assert.equal(denials.find(({ path }) => path.endsWith(name))?.permission, permission, name);
});

for (const file of ['snap/db', 'wal/0000000000000000-0000000000000000.wal'])
  test(`finds a link without a target at ${file}`, (t) => {
    const root = hostTree(t, {
      ...unit('ETCD_DATA_DIR=/data'),
      'data/member/snap/x': '',
      'data/member/wal/x': '',
    });
    symlinkSync('missing', join(root, 'data/member', file));
    assert.equal(findDanglingLink(findHost({ root }))?.path, join(root, 'data/member', file));
  });

test('ignores a link at member/wal if etcd has a wal-dir', (t) => {
  const countWith = (...args: string[]): number => {
    const root = hostTree(t, { ...pod(...args), 'var/lib/etcd/member/x': '' });
    symlinkSync('/ssd', join(root, 'var/lib/etcd/member/wal'));
    return findBrokenLinks(findHost({ root })).length;
  };
  assert.deepEqual([countWith(), countWith('--wal-dir=/var/lib/etcd/wal')], [1, 0]);
});

test('names the missing mount of a database whose WAL has writes', async (t) => {
  const data = { wal: 'used', hasKeyWrites: true, isDatabaseMissing: true } as const;
  const { causes } = diagnose(await factsOf(t, { isRunning: false, data, unmounted: { point: '/data' } }));
  assert.equal(causes[0]?.id, 'disk-unmounted');
  assert.deepEqual(
    causes[0].steps.flatMap(({ commands }) => commands),
    [],
  );
});

test('names the link that leads to a database which etcd may not use', (t) => {
  const root = hostTree(t, {
    ...unit('ETCD_DATA_DIR=/data'),
    'etc/passwd': 'etcd:x:54321:54321::/:',
    'data/member/.keep': '',
    'disk/snap/db': '',
  });
  chmodSync(join(root, 'disk/snap/db'), 0o600);
  symlinkSync('../../disk/snap', join(root, 'data/member/snap'));
  const denial = findDenials(findHost({ root }), []).find(({ path }) => path.endsWith('/db'));
  assert.equal(denial?.linkedTree, join(root, 'data/member/snap/'));
});
