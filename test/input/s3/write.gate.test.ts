import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { plainContext } from '../../../src/context.ts';
import { UPLOAD_PART_SIZE, writeObject } from '../../../src/input/s3/write.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';

const CONTENT = Buffer.alloc(UPLOAD_PART_SIZE + 5, 'abcdefg');
const upload = (signal?: AbortSignal): Promise<void> =>
  writeObject(
    's3://bucket/a',
    new MemorySource(CONTENT),
    plainContext({ networkTimeoutMs: 0, ...(signal && { signal }) }),
  );

test('uploads in parts, and retries a part after a 503', async (t) => {
  const stub = await S3Stub.start(t);
  stub.intercept = (_, response) => stub.requests.length === 3 && sendError(response, 503, 'SlowDown');
  await upload();
  assert.ok(stub.objects.get('a')!.equals(CONTENT));
  assert.equal(stub.uploads.size, 0);
});

test('accepts an upload whose last answer is lost', async (t) => {
  const stub = await S3Stub.start(t);
  stub.intercept = (request, response) => {
    if (stub.requests.length !== 4) return false;
    response.destroy();
    stub.answer(request, response);
    return true;
  };
  await upload();
  assert.ok(stub.objects.get('a')!.equals(CONTENT));
});

for (const [step, number] of Object.entries({ 'its last part': 3, 'its completion': 4 })) {
  test(`aborts an upload if ${step} fails`, async (t) => {
    const stub = await S3Stub.start(t);
    stub.intercept = (_, response) =>
      stub.requests.length === number && sendError(response, 400, 'ExpiredToken');
    await assert.rejects(upload(), { code: 'io.permission' });
    assert.deepEqual([stub.objects.size, stub.uploads.size], [0, 0]);
  });
}

test('aborts an upload on an interruption, even during its first request', async (t) => {
  const stub = await S3Stub.start(t);
  const controller = new AbortController();
  stub.intercept = () => {
    controller.abort();
    return false;
  };
  await assert.rejects(upload(controller.signal), { code: 'interrupted' });
  assert.deepEqual([stub.objects.size, stub.uploads.size], [0, 0]);
});
