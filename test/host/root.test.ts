import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Root } from '../../src/host/root.ts';
import { hostTree } from '../support/host-trees.ts';

test('resolves links and parent directories below the root', (t) => {
  const path = hostTree(t, { 'data/file': 'x' });
  symlinkSync('/data', join(path, 'absolute'));
  symlinkSync('../../../data', join(path, 'relative'));
  symlinkSync('loop', join(path, 'loop'));
  const root = new Root(path);
  for (const inner of ['/absolute/file', '/relative/file', '/../data/file', join(path, 'data/file')])
    assert.equal(root.resolve(inner), join(path, 'data/file'));
  assert.equal(root.resolve('/loop'), join(path, 'loop'));
});

test('reads users and groups from the root', (t) => {
  const files = { 'etc/passwd': 'etcd:x:60:61::/:\n', 'etc/group': 'tls:x:70:web,etcd\nother:x:71:\n' };
  const root = new Root(hostTree(t, files));
  assert.deepEqual(root.account('etcd'), { name: 'etcd', uid: 60, gids: [61, 70] });
  assert.deepEqual(root.account('60', 'other'), { name: 'etcd', uid: 60, gids: [71, 70] });
  assert.equal(root.account('unknown'), undefined);
});

test('recognizes the disk of another machine', (t) => {
  assert.equal(new Root(hostTree(t, { 'etc/machine-id': 'another\n' })).isForeign, true);
  assert.equal(new Root(hostTree(t, {})).isForeign, false);
});
