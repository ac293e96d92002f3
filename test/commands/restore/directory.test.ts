/** Restores from a data directory, and from its archive. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { CorruptError } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { tarOf } from '../../support/archives.ts';
import { faultyDisk, hastyDisk } from '../../support/faulty-disk.ts';
import { copyFixture, treeOf } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';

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
  const options = { target: { dataDir: join(folder, 'data') }, skipHashCheck: true };
  const context = plainContext({ disk: hastyDisk() });
  await assert.rejects(restoreSnapshot(archive, options, context), CorruptError);
  assert.deepEqual(readdirSync(folder), ['member.tar.gz']);
  await restoreSnapshot(archive, { ...options, acceptLoss: true }, context);
});

test('creates no file besides those of the member', async (t) => {
  const created: string[] = [];
  const disk = faultyDisk(undefined, {
    disk: hastyDisk(),
    onCall: ({ operation, path }) => void (operation === 'create' && created.push(basename(path))),
  });
  const target = { dataDir: join(scratch(t), 'data') };
  await restoreSnapshot(copyFixture(scratch(t), '3.6'), { target }, plainContext({ disk }));
  assert.deepEqual(
    created.filter((name) => !/\.(?:wal|snap)$/.test(name)),
    ['db'],
  );
});

test('leaves nothing if the database does not read back', async (t) => {
  const [folder, real] = [scratch(t), hastyDisk()];
  const write: typeof real.write = (fd, bytes, position) => {
    const changed = Buffer.from(bytes);
    const at = changed.indexOf('val5');
    if (at >= 0) changed[at]! ^= 1;
    real.write(fd, changed, position);
  };
  const options = { target: { dataDir: join(folder, 'data') } };
  await assert.rejects(
    restoreSnapshot(copyFixture(scratch(t), '3.6'), options, plainContext({ disk: { ...real, write } })),
    { code: 'defrag.failed' },
  );
  assert.deepEqual(readdirSync(folder), []);
});

test('rejects --preserve-layout for a directory', async (t) => {
  const options = { target: { dataDir: join(scratch(t), 'data') }, layout: 'preserved' } as const;
  await assert.rejects(restoreSnapshot(copyFixture(scratch(t), '3.6'), options, plainContext()), {
    code: 'usage.arguments',
  });
});
