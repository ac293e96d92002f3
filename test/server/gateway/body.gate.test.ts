import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import type { Message } from '../../../src/format/proto/field.ts';
import { rangeRequest } from '../../../src/format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import { JsonInbox, readMessage } from '../../../src/server/gateway/body.ts';

const OPTIONS = { request: rangeRequest as Message<unknown>, messageSizeMax: 100 };

const limitOf = (message: Uint8Array | undefined): bigint | undefined =>
  message && rangeRequest.decode(message).limit;

test('reads the first value and treats an empty body as an empty message', async () => {
  const body = new PassThrough();
  const read = readMessage(body, OPTIONS);
  body.write('{"lim');
  body.end('it":7} and more');
  assert.equal(limitOf(await read), 7n);
  const empty = new PassThrough();
  const nothing = readMessage(empty, OPTIONS);
  empty.end(' \n');
  assert.equal((await nothing).length, 0);
});

test('reports invalid JSON only after the whole body has arrived', async () => {
  const body = new PassThrough();
  let isTold = false;
  const read = readMessage(body, OPTIONS).catch((error: unknown) => {
    isTold = true;
    return error;
  });
  body.write('{x');
  await new Promise((resolve) => {
    setImmediate(resolve);
  });
  assert.equal(isTold, false);
  body.end();
  const error = await read;
  assert.ok(error instanceof RpcError);
  assert.equal(error.status, STATUS.invalidArgument);
});

test('streams messages and ends at invalid JSON', async () => {
  const body = new PassThrough();
  const inbox = new JsonInbox(body, OPTIONS);
  const first = inbox.receive();
  body.write('{"limit":1}{"limit":2} oops');
  assert.equal(limitOf(await first), 1n);
  assert.equal(limitOf(await inbox.receive()), 2n);
  assert.equal(await inbox.receive(), undefined);
  assert.equal(await inbox.receive(), undefined);
});

test('rejects the receive of an oversized message', async () => {
  const body = new PassThrough();
  const inbox = new JsonInbox(body, OPTIONS);
  body.write(JSON.stringify({ key: 'A'.repeat(200) }));
  await assert.rejects(inbox.receive(), { status: STATUS.resourceExhausted });
});

test('rejects receives after the call ends and drains the body', async () => {
  const body = new PassThrough();
  const inbox = new JsonInbox(body, OPTIONS);
  const waiting = inbox.receive();
  const gone = new RpcError(STATUS.cancelled, 'gone');
  inbox.fail(gone);
  await assert.rejects(waiting, gone);
  await assert.rejects(inbox.receive(), gone);
  for (let i = 0; i < 1000; i++) body.write('{}'.repeat(100));
  assert.equal(body.isPaused(), false);
});

test('rejects an oversized message or body', async () => {
  for (const text of [JSON.stringify({ key: 'A'.repeat(200) }), `{"key":"${'A'.repeat(1000)}`]) {
    const body = new PassThrough();
    const read = readMessage(body, OPTIONS);
    body.end(text);
    await assert.rejects(read, { status: STATUS.resourceExhausted });
  }
});
