import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { test } from 'node:test';
import { type BackupMark, parseBackupName } from '../../../src/backups/name.ts';
import { FileSource } from '../../../src/base/fs/source.ts';
import { openDestination } from '../../../src/commands/backup/destination.ts';
import type { SseOptions } from '../../../src/commands/backup/sse.ts';
import { storeBackup } from '../../../src/commands/backup/storing.ts';
import { plainContext } from '../../../src/context.ts';
import { backupName } from '../../support/backup-names.ts';
import { fixture } from '../../support/fixtures.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';

async function store(mark: BackupMark, options: SseOptions): Promise<void> {
  const [folder, context] = ['s3://bucket/etcd', plainContext()] as const;
  using packed = new FileSource(fixture('snap/snap-3.6.db'));
  const destination = await openDestination(folder, options, context);
  const name = { ...parseBackupName(backupName())!, source: 'job', mark };
  const createCheck = () => async (chunks: AsyncIterable<Uint8Array>) => void (await Array.fromAsync(chunks));
  await storeBackup({ folder, destination, name, rules: {}, packed, createCheck }, context);
}

const marksIn = ({ objects }: S3Stub): unknown[] =>
  [...objects.keys()].map((key) => parseBackupName(basename(key))?.mark);

test('an encryption that is not confirmed hides no worse mark', async (t) => {
  const stub = await S3Stub.start(t);
  for (const mark of ['good', 'incomplete', 'damaged'] as const) await store(mark, { sse: 'AES256' });
  assert.deepEqual(marksIn(stub), ['unencrypted', 'incomplete', 'damaged']);
});

test('keeps an object that it may not read back', async (t) => {
  const stub = await S3Stub.start(t);
  stub.intercept = ({ method }, response) => method === 'GET' && sendError(response, 403, 'AccessDenied');
  await assert.rejects(store('good', {}), /is stored, but was not read back/);
  assert.deepEqual(marksIn(stub), ['good']);
});
