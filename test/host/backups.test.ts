import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { chooseBackupDir, findBackupDir } from '../../src/host/backups.ts';
import { findHost } from '../../src/host/find.ts';
import { hostTree, UNIT_TEXT } from '../support/host-trees.ts';
import { projectRoot } from '../support/project.ts';

const JOB = readFileSync(join(projectRoot(), 'packaging/nightly/etcdkit-backup.service'), 'utf8');
const UNIT = { 'lib/systemd/system/etcd.service': UNIT_TEXT };
const MOVED_JOB = {
  'etc/systemd/system/etcdkit-backup.service': JOB.replaceAll('/var/backups/etcd', '/srv/b'),
};
const withDestination = (destination: string): Record<string, string> => ({
  'etc/systemd/system/etcdkit-backup.service': JOB,
  'etc/etcdkit.env': `DESTINATION="${destination}"\n`,
});
const EARLIER_JOB = {
  'etc/systemd/system/etcdkit-backup.service':
    '[Service]\nExecStart=/usr/local/bin/etcdkit backup /srv/old $BACKUP_FLAGS \\\n  --keep=7\n',
};
const FOLLOWING_JOB = {
  'etc/systemd/system/etcdkit-follow.service': readFileSync(
    join(projectRoot(), 'packaging/nightly/etcdkit-follow.service'),
  ),
  'etc/etcdkit.env': 'DESTINATION=/srv/f\n',
};
const K3S = 'var/lib/rancher/k3s/server/db';

for (const [expected, files] of [
  ['/srv/b', { ...UNIT, ...MOVED_JOB, 'srv/b/a.db': '', 'var/backups/etcd/a.db': '' }],
  ['/srv/my backups', { ...UNIT, ...withDestination('/srv/my backups'), 'srv/my backups/a.db': '' }],
  ['/srv/f', { ...UNIT, ...FOLLOWING_JOB, 'srv/f/a.db': '', 'var/backups/etcd/a.db': '' }],
  ['/srv/old', { ...UNIT, ...EARLIER_JOB, 'srv/old/a.db': '', 'var/backups/etcd/a.db': '' }],
  ['/var/backups/etcd', { ...UNIT, 'var/backups/etcd/a.db': '' }],
  [`/${K3S}/snapshots`, { [`${K3S}/etcd/config`]: `data-dir: /${K3S}/etcd`, [`${K3S}/snapshots/a`]: '' }],
  [undefined, { ...UNIT, ...MOVED_JOB }],
] as const)
  test(`finds the backups of a host in ${expected ?? 'no missing folder'}`, (t) => {
    const root = hostTree(t, files);
    assert.equal(findBackupDir(findHost({ root }))?.slice(root.length), expected);
  });

test('chooses a folder of its own for a new backup of a selected installation', (t) => {
  const root = hostTree(t, { ...UNIT, ...MOVED_JOB, 'srv/b/backup.db': '' });
  assert.equal(chooseBackupDir(findHost({ root }), 'a1'), join(root, 'srv/b'));
  assert.equal(chooseBackupDir(findHost({ root, installation: 'systemd' }), 'a1'), '/var/backups/etcd-a1');
});
