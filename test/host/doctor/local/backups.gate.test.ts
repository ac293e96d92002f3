// @needs etcd
import assert from 'node:assert/strict';
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { doctor } from '../../../../src/index.ts';
import { skipReason } from '../../../oracle/cache.ts';
import { Site } from '../../../oracle/host-site.ts';
import { backupName, FILLER } from '../../../support/backup-names.ts';

test('warns if a backup of this host is ahead, and stays healthy', { skip: skipReason('3.6') }, async (t) => {
  const [a] = (await Site.start(t, 'kubeadm', '3.6')).nodes;
  const folder = a.path('/var/backups/etcd');
  mkdirSync(folder, { recursive: true });
  const examine = () => doctor({ root: a.root, timeout: 15_000 });
  const own = (await examine()).members[0]!;
  let timeMs = Date.UTC(2026, 0);
  async function isWarnedAfter(clusterId: string, revision: number): Promise<boolean> {
    const name = { timeMs: timeMs++, clusterId: BigInt(`0x${clusterId}`), revision, keyCount: 5 };
    const path = join(folder, backupName(name));
    writeFileSync(path, FILLER);
    utimesSync(path, timeMs / 1000, timeMs / 1000);
    const { verdict, risks } = await examine();
    assert.equal(verdict, 'healthy');
    return risks.some(({ id }) => id === 'backup-ahead');
  }
  assert.equal(await isWarnedAfter(own.clusterId!, own.revision!), false);
  assert.equal(await isWarnedAfter('1', own.revision! + 100), true);
  // The job has stored the state after the loss.
  assert.equal(await isWarnedAfter(own.clusterId!, own.revision! - 1), true);
});
