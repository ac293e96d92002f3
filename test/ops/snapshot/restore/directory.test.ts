/** Restores from an archive of a data directory. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { CorruptError } from '../../../../src/errors.ts';
import { plainContext } from '../../../../src/input/context.ts';
import { restoreSnapshot } from '../../../../src/ops/snapshot/restore.ts';
import { tarOf } from '../../../support/archives.ts';
import { hastyDisk } from '../../../support/faulty-disk.ts';
import { copyFixture, treeOf } from '../../../support/member-copy.ts';
import { scratch } from '../../../support/scratch.ts';

test('rejects a damaged archive of a member, even with --skip-hash-check', async (t) => {
  const source = copyFixture(scratch(t), '3.6');
  const names = Object.keys(treeOf(source)).filter((name) => /(?:db|\.snap|\.wal)$/.test(name));
  const bytes = gzipSync(
    tarOf(Object.fromEntries(names.map((name) => [name, readFileSync(join(source, name))]))),
  );
  // The last 8 bytes are the CRC-32 and the size.
  bytes[bytes.length - 8]! ^= 1;
  const folder = scratch(t);
  const archive = join(folder, 'member.tar.gz');
  writeFileSync(archive, bytes);
  const options = { target: { dataDir: join(folder, 'data') }, isHashCheckSkipped: true };
  const context = plainContext({ disk: hastyDisk() });
  await assert.rejects(restoreSnapshot(archive, options, context), CorruptError);
  assert.deepEqual(readdirSync(folder), ['member.tar.gz']);
  await restoreSnapshot(archive, { ...options, acceptsLoss: true }, context);
});
