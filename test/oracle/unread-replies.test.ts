/** Compares the memory of our server with that of etcd while a client does not read its replies. */
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { rangeRequest } from '../../src/format/proto/rpcpb.ts';
import { memory } from '../bench/server-process.ts';
import { callFrame, encodeFrame, FLAG, FRAME, framed, RawClient } from '../server/transport/raw-client.ts';
import { openChannel } from '../support/channel.ts';
import { scratch } from '../support/scratch.ts';
import { put } from '../support/served.ts';
import { until } from '../support/wait.ts';
import { skipReason } from './cache.ts';
import { type EtcdServer, startEtcd } from './etcd.ts';
import { startSubject } from './subject.ts';

const RANGE = '/etcdserverpb.KV/Range';
const REQUEST = rangeRequest.encode({ key: Buffer.from('large') });
const REPLY_COUNT = 1000;
const VALUE_BYTES = 1_000_000;

/** Returns the server's peak memory in MB. The server must answer another client afterwards. */
async function measurePeak(t: TestContext, server: EtcdServer): Promise<number> {
  t.after(() => server.stop());
  const other = await openChannel(server.endpoint);
  t.after(() => other.close());
  await put(other, 'large', 'v'.repeat(VALUE_BYTES));
  // This client never opens its window, so it receives only the headers of the replies.
  const client = new RawClient(Number(new URL(server.endpoint).port)).greet();
  for (let id = 1; id < 2 * REPLY_COUNT; id += 2)
    client.write(callFrame(id, RANGE), encodeFrame(FRAME.data, FLAG.endStream, id, framed(REQUEST)));
  await until(() => client.of(FRAME.headers).length === REPLY_COUNT);
  client.socket.destroy();
  assert.ok((await other.unary(RANGE, REQUEST)).length > VALUE_BYTES);
  return Math.round(memory(server.pid).peakBytes / 1e6);
}

test(
  'needs no more memory than etcd for 1,000 unread replies of 1 MB',
  { skip: skipReason('3.6') },
  async (t) => {
    const folder = scratch(t);
    const ours = await measurePeak(t, await startSubject({ dataDir: join(folder, 'ours') }));
    const theirs = await measurePeak(t, await startEtcd('3.6', { dataDir: join(folder, 'theirs') }));
    t.diagnostic(`ours ${ours} MB, etcd ${theirs} MB`);
    assert.ok(ours <= theirs, `ours ${ours} MB, etcd ${theirs} MB`);
  },
);
