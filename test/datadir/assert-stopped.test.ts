import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { lockExclusive } from '../../src/base/fs/lock.ts';
import { isInUse } from '../../src/datadir/assert-stopped.ts';
import { writeFiles } from '../support/layouts.ts';
import { needsLinux } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';

test('takes a member for running if only its last WAL segment is locked', needsLinux('flock'), async (t) => {
  const segment = 'wal/0000000000000000-0000000000000000.wal';
  const empty = Buffer.alloc(0);
  const member = writeFiles(scratch(t), { 'snap/db': empty, 'snap/copy': empty, [segment]: empty });
  assert.equal(isInUse(join(member, 'snap/db')), false);
  using _ = await lockExclusive(join(member, segment), { timeoutMs: 0 });
  assert.deepEqual(
    ['db', 'copy'].map((name) => isInUse(join(member, 'snap', name))),
    [true, false],
  );
});
