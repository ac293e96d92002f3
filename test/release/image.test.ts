/** Runs the unpacked image as its own user, with a read-only root. */
import assert from 'node:assert/strict';
import { chownSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { IMAGE_USER, runInImage } from './image.ts';

const BACKUPS = { source: fixture('snap'), target: '/backups', isReadOnly: true };

test('runs as an unprivileged user, who cannot write to the root', async () => {
  const { stdout, stderr } = await runInImage(['id -u; id -g; touch /tmp/file'], {
    entrypoint: ['/bin/sh', '-c'],
  });
  assert.equal(stdout, `${IMAGE_USER}\n${IMAGE_USER}\n`);
  assert.match(stderr, /Read-only file system/);
});

test('verifies a backup without any writable directory', async () => {
  const { code, stdout, stderr } = await runInImage(['snapshot', 'verify', '/backups/snap-3.6.db'], {
    mounts: [BACKUPS],
  });
  assert.equal(code, 0, stderr);
  assert.match(stdout, /GOOD/);
});

test('prints the runbook that a hint names', async () => {
  const { stdout } = await runInImage(['runbook', 'statefulset'], { mounts: [] });
  assert.match(stdout, /^# etcd in a StatefulSet[^]*kind: Pod/);
});

test('restores into a volume, then locks and defragments the member', async (t) => {
  const volume = scratch(t);
  chownSync(volume, IMAGE_USER, IMAGE_USER);
  const mounts = [BACKUPS, { source: volume, target: '/data' }];
  for (const args of [
    ['snapshot', 'restore', '/backups/snap-3.6.db', '--data-dir=/data/etcd'],
    ['defrag', '--data-dir=/data/etcd'],
    ['snapshot', 'verify', '/data/etcd'],
  ]) {
    const { code, stderr } = await runInImage(args, { mounts });
    assert.equal(code, 0, stderr);
  }
  assert.equal(statSync(join(volume, 'etcd/member/snap/db')).uid, IMAGE_USER);
});
