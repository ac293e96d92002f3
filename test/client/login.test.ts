import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Channel } from '../../src/client/channel.ts';
import { logIn } from '../../src/client/login.ts';
import { authenticateRequest, authenticateResponse } from '../../src/format/proto/auth-service.ts';
import { RpcError, STATUS } from '../../src/rpc/status.ts';
import type { UnaryHandler } from '../../src/server/transport/handler-types.ts';
import { openChannel } from '../support/channel.ts';
import { startSnapshotServer } from '../support/snapshot-server.ts';

const USER = { name: 'root', password: 'secret' };

async function channelTo(t: TestContext, authenticate: UnaryHandler): Promise<Channel> {
  const { server, endpoint } = await startSnapshotServer(async () => {}, {
    '/etcdserverpb.Auth/Authenticate': authenticate,
  });
  t.after(() => server.close(0));
  const channel = await openChannel(endpoint);
  t.after(() => channel.close());
  return channel;
}

test('returns the token as call metadata', async (t) => {
  const asked: unknown[] = [];
  const channel = await channelTo(t, (bytes) => {
    asked.push(authenticateRequest.decode(bytes));
    return authenticateResponse.encode({ token: 'a.1' });
  });
  assert.deepEqual(await logIn(channel, USER), { token: 'a.1' });
  assert.deepEqual(asked, [USER]);
});

test('returns no metadata if authentication is disabled', async (t) => {
  const channel = await channelTo(t, () => {
    throw new RpcError(STATUS.failedPrecondition, 'etcdserver: authentication is not enabled');
  });
  assert.deepEqual(await logIn(channel, USER), {});
});

test('throws if the password is wrong', async (t) => {
  const message = 'etcdserver: authentication failed, invalid user ID or password';
  const channel = await channelTo(t, () => {
    throw new RpcError(STATUS.invalidArgument, message);
  });
  await assert.rejects(logIn(channel, USER), { message, status: STATUS.invalidArgument });
});
