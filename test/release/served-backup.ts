/** Checks a release of etcdkit against real etcd. */
import assert from 'node:assert/strict';
import { freeMemberPorts, hashKv, peerUrlOf, startAlone } from '../oracle/etcd.ts';

/** Name of the fixture that is restored. */
export const BACKUP = 'snap/snap-3.6.db';

/** Result of `etcdutl hashkv` for that backup. */
const BACKUP_HASH = { revision: 13, hash: 2104891059 };

/** Lets `restore` write the backup to `dataDir` with the given flags, and checks that etcd 3.6 serves its keys. */
export async function assertServesRestored(
  dataDir: string,
  restore: (flags: string[]) => void | Promise<void>,
): Promise<void> {
  const ports = await freeMemberPorts();
  await restore([
    `--data-dir=${dataDir}`,
    '--name=a',
    '--bump-revision=0',
    `--initial-cluster=a=${peerUrlOf(ports)}`,
    `--initial-advertise-peer-urls=${peerUrlOf(ports)}`,
  ]);
  const etcd = await startAlone('3.6', { dataDir, name: 'a', ports });
  try {
    assert.equal((await hashKv(etcd, BACKUP_HASH.revision)).hash, BACKUP_HASH.hash);
  } finally {
    await etcd.kill();
  }
}
