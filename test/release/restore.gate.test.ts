/** Restores a backup with the binary from its archive, and starts real etcd on the result. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { freeMemberPorts, hashKv, peerUrlOf, skipReason, startAlone } from '../oracle/etcd.ts';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { RELEASE_NAME, releaseFile } from './image.ts';

/** Result of `etcdutl hashkv` for snap-3.6.db. */
const BACKUP_HASH = { revision: 13, hash: 2104891059 };

test('etcd starts from a directory that the binary restored', { skip: skipReason('3.6') }, async (t) => {
  const folder = scratch(t);
  execFileSync('tar', ['-xzf', releaseFile(`${RELEASE_NAME}.tar.gz`), '-C', folder]);
  const dataDir = join(folder, 'data');
  const ports = await freeMemberPorts();
  execFileSync(join(folder, RELEASE_NAME, 'etcdkit'), [
    'restore',
    fixture('snap/snap-3.6.db'),
    `--data-dir=${dataDir}`,
    '--name=a',
    `--initial-cluster=a=${peerUrlOf(ports)}`,
    `--initial-advertise-peer-urls=${peerUrlOf(ports)}`,
  ]);
  const etcd = await startAlone('3.6', { dataDir, name: 'a', ports });
  try {
    assert.equal((await hashKv(etcd, BACKUP_HASH.revision)).hash, BACKUP_HASH.hash);
  } finally {
    await etcd.kill();
  }
});
