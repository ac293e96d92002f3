import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { plainContext } from '../../../src/context.ts';
import { UPLOAD_PART_SIZE, writeObject } from '../../../src/input/s3/write.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';

const CONTENT = Buffer.alloc(UPLOAD_PART_SIZE + 5, 'abcdefg');
const upload = (signal?: AbortSignal): Promise<unknown> =>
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

test('outlasts more refusals of a part than the SDK would', async (t) => {
  const stub = await S3Stub.start(t);
  let refusedCount = 0;
  stub.intercept = ({ query }, response) =>
    query.get('partNumber') === '2' && ++refusedCount <= 4 && sendError(response, 503, 'SlowDown');
  await upload();
  assert.ok(stub.objects.get('a')!.equals(CONTENT));
});

test('ends the wait for an outage on an interruption, even in a request that is not aborted', async (t) => {
  const stub = await S3Stub.start(t);
  const controller = new AbortController();
  stub.intercept = (_, response) => {
    if (stub.requests.length === 3) controller.abort();
    return sendError(response, 503, 'SlowDown');
  };
  await assert.rejects(upload(controller.signal), { code: 'interrupted' });
  assert.equal(stub.requests.length, 3);
});

for (const [status, code] of [
  [301, 'PermanentRedirect'],
  [400, 'AuthorizationHeaderMalformed'],
] as const)
  test(`learns the region of the bucket once, from status ${status}`, async (t) => {
    const stub = await S3Stub.start(t);
    let wrongCount = 0;
    stub.intercept = ({ headers }, response) => {
      if (headers.authorization!.includes('/mars-1/')) return false;
      wrongCount++;
      return sendError(response.setHeader('x-amz-bucket-region', 'mars-1'), status, code);
    };
    await upload();
    await upload();
    assert.equal(wrongCount, 1);
    assert.ok(stub.objects.get('a')!.equals(CONTENT));
  });

test('requests server-side encryption at the start of an upload in parts', async (t) => {
  const stub = await S3Stub.start(t);
  const encryption = { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: 'alias/etcd' } as const;
  await writeObject(
    's3://bucket/a',
    new MemorySource(CONTENT),
    plainContext({ networkTimeoutMs: 0 }),
    encryption,
  );
  const keys = stub.requests.map(({ headers }) => headers['x-amz-server-side-encryption-aws-kms-key-id']);
  assert.deepEqual(keys, ['alias/etcd', undefined, undefined, undefined]);
});
