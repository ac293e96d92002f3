import assert from 'node:assert/strict';
import { ClientRequest, OutgoingMessage } from 'node:http';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { plainContext } from '../../../src/context.ts';
import { writeObject } from '../../../src/input/s3/write.ts';
import { S3Stub } from '../../support/s3-stub.ts';

const CONTENT = Buffer.alloc(1 << 20, 'abc');
const upload = (networkTimeoutMs: number): Promise<unknown> =>
  writeObject('s3://bucket/a', new MemorySource(CONTENT), plainContext({ networkTimeoutMs }));

test('writes a body in small pieces, each of which counts as progress', async (t) => {
  const stub = await S3Stub.start(t);
  const { mock } = t.mock.method(OutgoingMessage.prototype, 'write');
  await upload(0);
  const writes = mock.calls.filter((call) => call.this instanceof ClientRequest);
  const sizes = writes.map((call) => (call.arguments[0] as Uint8Array).length);
  assert.deepEqual(sizes, Array(16).fill(64 << 10));
  assert.ok(stub.objects.get('a')!.equals(CONTENT));
});

test('gives up on an upload that gets no answer', async (t) => {
  const stub = await S3Stub.start(t);
  stub.intercept = () => true;
  await assert.rejects(upload(20), { code: 's3.failed', message: /was silent/ });
});
