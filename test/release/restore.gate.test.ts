/** Restores a backup with the binary from its archive, and starts real etcd on the result. */
// @needs etcd
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { skipReason } from '../oracle/etcd.ts';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { RELEASE_NAME, releaseFile } from './image.ts';
import { assertServesRestored, BACKUP } from './served-backup.ts';

test('etcd starts from a directory that the binary restored', { skip: skipReason('3.6') }, async (t) => {
  const folder = scratch(t);
  execFileSync('tar', ['-xzf', releaseFile(`${RELEASE_NAME}.tar.gz`), '-C', folder]);
  await assertServesRestored(join(folder, 'data'), (flags) => {
    execFileSync(join(folder, RELEASE_NAME, 'etcdkit'), ['restore', fixture(BACKUP), ...flags]);
  });
});
