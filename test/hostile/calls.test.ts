/** Watches whose responses are never read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchRequest } from '../../src/format/proto/watchpb.ts';
import { callFrame, encodeFrame, FLAG, FRAME, framed, PREFACE } from '../server/transport/raw-client.ts';
import { put } from '../support/served.ts';
import { metric } from './accounts.ts';
import { MB, underAttack, until } from './under-attack.ts';

const WATCH = '/etcdserverpb.Watch/Watch';
const ACK = encodeFrame(FRAME.settings, FLAG.ack, 0);
/** Sets the flow-control window to zero, so that the server can send only headers. */
const NO_WINDOW = encodeFrame(FRAME.settings, 0, 0, Buffer.from([0, 4, 0, 0, 0, 0]));

test('withstands a hundred unread watches of large values', async (t) => {
  const server = await underAttack(t);
  const create = framed(watchRequest.encode({ createRequest: { key: Buffer.from('large') } }));
  const channel = await server.connect();
  await server.bears(
    t,
    async () => {
      for (let i = 0; i < 100; i++)
        server.dial(PREFACE, NO_WINDOW, ACK, callFrame(1, WATCH), encodeFrame(FRAME.data, 0, 1, create));
      await until(
        async () => (await metric(server, 'etcd_debugging_mvcc_watcher_total')) === 100,
        'all watch',
      );
      for (let i = 0; i < 300; i++) await put(channel, 'large', String(i).padEnd(MB, '.'));
    },
    { growthMb: 220 },
  );
  assert.equal(await metric(server, 'etcd_debugging_mvcc_slow_watcher_total'), 100);
});
