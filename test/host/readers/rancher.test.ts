import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { openFile } from '../../../src/base/fs/source.ts';
import { usesServerData } from '../../../src/host/readers/rancher.ts';
import { hostTree } from '../../support/host-trees.ts';
import { needsLinux } from '../../support/needs.ts';

test('recognizes the process of a server whose data was renamed', needsLinux(), (t) => {
  const isRecognized = (memberDir: string): boolean => {
    const root = hostTree(t, { [`${memberDir}/snap/db`]: 'data' });
    using _ = openFile(join(root, memberDir, 'snap/db'));
    return usesServerData(process.pid, join(root, 'server/db/etcd/config'));
  };
  const places = ['server/db/etcd/old', 'server/db.bak/etcd/member', 'other/member'];
  assert.deepEqual(places.map(isRecognized), [true, true, false]);
});
