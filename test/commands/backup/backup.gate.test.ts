import assert from 'node:assert/strict';
import { cpSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { ToolError } from '../../../src/errors.ts';
import { startBackupSource } from '../../support/backup-source.ts';
import { faultyDisk, hastyDisk } from '../../support/faulty-disk.ts';
import { verifyAll } from '../../support/layouts.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';
import { run } from './job.ts';

for (const kind of ['fail once', 'fill up', 'go dead'] as const) {
  test(`loses no backup and leaves no partial one if the disk starts to ${kind} at any step`, async (t) => {
    const source = await startBackupSource(t);
    const [before, root] = [scratch(t), scratch(t)];
    const old = basename((await run(source, before)).output);
    for (let at = 1, callCount = Infinity; at <= callCount; at++) {
      const folder = join(root, String(at));
      cpSync(before, folder, { recursive: true });
      const onCall = ({ number }: { number: number }): void => void (callCount = number);
      const disk = faultyDisk({ kind, at, isHalf: true }, { disk: hastyDisk(), onCall });
      const result = await run(source, folder, {}, { disk }).catch((error: unknown) => error);
      const names = readdirSync(folder);
      const hasFailed = result instanceof Error;
      if (hasFailed) assert.ok(result instanceof ToolError && names.includes(old), `${at}: ${result.stack}`);
      if (kind !== 'go dead' && hasFailed) assert.ok(!names.some((name) => name.startsWith('.')), String(at));
      assert.equal((await verifyAll([folder])).outcome, 'good', String(at));
      if (hasFailed) callCount = Infinity;
    }
  });
}

test('loses no backup in a bucket if the credentials expire at any request', async (t) => {
  const source = await startBackupSource(t);
  const stub = await S3Stub.start(t);
  await run(source, 's3://bucket/etcd');
  const [old] = stub.objects;
  const count = stub.requests.splice(0).length;
  for (let at = 1; at <= count + 1; at++) {
    stub.intercept = (_, response) => stub.requests.length >= at && sendError(response, 400, 'ExpiredToken');
    const result = await run(source, 's3://bucket/etcd').catch((error: ToolError) => ({ failure: error }));
    assert.equal(stub.objects.has(old![0]), result.failure !== null, String(at));
    stub.intercept = () => false;
    assert.equal((await verifyAll(['s3://bucket/etcd/'])).outcome, 'good');
    stub.requests.length = 0;
    stub.objects.clear();
    stub.objects.set(...old!);
  }
});
