import assert from 'node:assert/strict';
import { relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { describeMissingMount, findMissingMount } from '../../src/host/mounts.ts';
import { Root } from '../../src/host/root.ts';
import { plainContext } from '../../src/context.ts';
import { prepareHost } from '../../src/commands/restore/host/host.ts';
import { diagnoseRoot } from '../support/doctor-facts.ts';
import { hostTree } from '../support/host-trees.ts';
import { needsLinux } from '../support/needs.ts';

const UNIT = String.raw`srv-etcd\x2ddata.mount`;

function missingPoint(t: TestContext, files: Record<string, string>): string | undefined {
  const root = hostTree(t, { 'srv/etcd-data/.keep': '', 'my disk/.keep': '', ...files });
  const missing = findMissingMount(new Root(root), ['/srv/etcd-data/member']);
  return missing && relative(root, missing.point);
}

test('finds a mount unit, whether or not it is enabled', needsLinux(), (t) => {
  for (const folder of ['local-fs.target.wants/', ''])
    assert.equal(missingPoint(t, { [`etc/systemd/system/${folder}${UNIT}`]: '' }), 'srv/etcd-data');
});

test('names the disk of a bind mount before that mount', needsLinux(), (t) => {
  const disk = '/dev/a /my\\040disk ext4 nofail\n';
  const line = '/my\\040disk/etcd /srv/etcd-data none nofail,bind\n';
  const unit = { [`etc/systemd/system/${UNIT}`]: '[Mount]\nWhat=/my disk/etcd\nOptions=bind\n' };
  assert.equal(missingPoint(t, { 'etc/fstab': disk }), undefined);
  assert.equal(missingPoint(t, { 'etc/fstab': line + disk }), 'my disk');
  assert.equal(missingPoint(t, { 'etc/fstab': disk, ...unit }), 'my disk');
});

test('names the outer mount first, also if it is bound to itself', needsLinux(), (t) => {
  assert.equal(missingPoint(t, { 'etc/fstab': '/dev/a /srv/etcd-data ext4\n/srv /srv none bind\n' }), 'srv');
});

test('finds a bind mount that shows another directory than its source', needsLinux(), (t) => {
  const describeWith = (source: string): string | undefined => {
    const tree = new Root(hostTree(t, { 'etc/fstab': `${source} /proc none bind\n` }));
    const root = new Root();
    t.mock.method(root, 'resolve', (path: string) => (path.startsWith('/etc') ? tree.resolve(path) : path));
    const missing = findMissingMount(root, ['/proc/member']);
    return missing && describeMissingMount(missing);
  };
  assert.deepEqual(['/proc', '/dev'].map(describeWith), [undefined, '/proc is not mounted from /dev']);
});

test('names the missing disk of k3s, and hands over no restore', needsLinux(), async (t) => {
  const root = hostTree(t, {
    'etc/systemd/system/k3s.service': '[Service]\nExecStart=/usr/local/bin/k3s server\n',
    'etc/fstab': '/dev/a /var/lib/rancher ext4 nofail\n',
    'var/lib/rancher/.keep': '',
  });
  assert.equal((await diagnoseRoot(root)).cause?.id, 'disk-unmounted');
  const options = { root, target: { allMembers: 'out' } };
  await assert.rejects(prepareHost(options, plainContext()), /rancher is not mounted/);
});
