import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Disk } from '../../../../src/base/fs/disk.ts';
import { restoreSnapshot } from '../../../../src/commands/restore/restore.ts';
import { plainContext } from '../../../../src/context.ts';
import { editBolt } from '../../../../src/format/bolt/tx.ts';
import { buildDatabase, compactedAt, put, sealed, text } from '../../../store/database-builder.ts';
import { hastyDisk } from '../../../support/faulty-disk.ts';
import { scratch } from '../../../support/scratch.ts';

const SECRET = 'a deleted secret';

test('fails if the disk keeps the content of a free page', async (t) => {
  const folder = scratch(t);
  const path = join(folder, 'backup.db');
  const records = [put(2, 'a', { value: SECRET.repeat(200) }), put(3, 'b')];
  const meta = compactedAt({ scheduled: 3, finished: 3 });
  writeFileSync(path, buildDatabase({ records, buckets: { meta } }));
  const disk = hastyDisk();
  await editBolt(disk, path, (tx) => void tx.bucket(text('key'))!.delete(records[0]![0]));
  writeFileSync(path, sealed(readFileSync(path)));
  const at = readFileSync(path).indexOf(SECRET);
  const write: Disk['write'] = (fd, bytes, position) => {
    if (at < position || at >= position + bytes.length || bytes.some(Boolean))
      disk.write(fd, bytes, position);
  };
  const options = { target: { dataDir: join(folder, 'data') }, layout: 'preserved' } as const;
  await assert.rejects(restoreSnapshot(path, options, plainContext({ disk: { ...disk, write } })), {
    code: 'defrag.failed',
  });
  assert.deepEqual(readdirSync(folder), ['backup.db']);
});
