/** Runs the binary for arm64 under QEMU. Real etcd must start from what it writes. */
// @needs etcd
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { VERSION } from '../../src/version.ts';
import { debianPackages } from '../oracle/debian.ts';
import { freeMemberPorts, hashKv, peerUrlOf, startAlone } from '../oracle/etcd.ts';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { fixture, unpackInto } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { releaseFile } from './image.ts';

const PACKAGES = ['qemu-user-static', 'libc6-arm64-cross', 'libstdc++6-arm64-cross', 'libgcc-s1-arm64-cross'];
/** Result of `etcdutl hashkv` for snap-3.6.db. */
const BACKUP_HASH = { revision: 13, hash: 2104891059 };

/** Returns the output. Throws unless the exit code is 0. */
function etcdkit(cwd: string, ...args: string[]): string {
  const root = debianPackages('arm64', PACKAGES);
  const program = [
    '-L',
    join(root, 'usr/aarch64-linux-gnu'),
    releaseFile(`etcdkit-${VERSION}-linux-arm64/etcdkit`),
  ];
  return execFileSync(join(root, 'usr/bin/qemu-aarch64-static'), [...program, ...args], {
    cwd,
    encoding: 'utf8',
  });
}

test('runs Node.js 26 without libatomic', (t) => {
  assert.deepEqual(globSync('**/libatomic*', { cwd: debianPackages('arm64', PACKAGES) }), []);
  assert.match(etcdkit(scratch(t), 'version'), /^Node\.js version: 26\./m);
});

test('restores, defragments and migrates a member from which etcd starts', async (t) => {
  const cwd = scratch(t);
  copyFileSync(fixture('snap/snap-3.6.db'), join(cwd, 'backup.db'));
  const ports = await freeMemberPorts();
  const peer = peerUrlOf(ports);
  const member = ['--name=a', `--initial-cluster=a=${peer}`, `--initial-advertise-peer-urls=${peer}`];
  etcdkit(cwd, 'restore', 'backup.db', '--data-dir=data', '--bump-revision=0', ...member);
  etcdkit(cwd, 'defrag', '--data-dir=data');
  etcdkit(cwd, 'migrate', '--data-dir=data', '--target-version=3.7');
  const etcd = await startAlone('3.7', { dataDir: join(cwd, 'data'), name: 'a', ports });
  try {
    assert.equal((await hashKv(etcd, BACKUP_HASH.revision)).hash, BACKUP_HASH.hash);
  } finally {
    await etcd.stop();
  }
});

test('verifies the CRCs of a WAL that etcd has written', (t) => {
  const cwd = scratch(t);
  unpackInto('datadir/datadir-3.6.tar.gz', cwd);
  assert.match(etcdkit(cwd, 'verify', 'd3.6'), /^d3\.6: GOOD\n[^]* checked .*WAL/);
});

test('hashes a large backup in a worker', (t) => {
  const cwd = scratch(t);
  const database = Buffer.concat([buildDatabase({ records: [put(2, 'a')] }), Buffer.alloc(31 << 20)]);
  writeFileSync(join(cwd, 'large.db'), sealed(database));
  assert.match(etcdkit(cwd, 'verify', 'large.db'), /^large\.db: GOOD[^]* checked +SHA-256/);
});
