import assert from 'node:assert/strict';
import { lookup } from 'node:dns';
import { createServer } from 'node:http';
import { test, type TestContext } from 'node:test';
import { dropSilentConnection } from '../../../../src/host/doctor/gather/connections.ts';
import { NEVER_MS } from '../../../support/fake-time.ts';
import { listenFor } from '../../../support/s3-stub.ts';

const ACCESS = { pairs: [], timeoutMs: NEVER_MS, signal: undefined, lookup };

/** Returns whether `a1` stays connected to a peer that has received `bytes` from it at each request. */
async function staysConnected(
  t: TestContext,
  role: string,
  bytes: Array<number | undefined>,
): Promise<boolean> {
  let requestCount = 0;
  const server = createServer((_, response) => {
    const received = bytes[requestCount++];
    if (received === undefined) return void response.writeHead(500).end();
    const lines = [
      `etcd_server_has_leader ${Number(role !== 'none')}`,
      `etcd_server_is_leader ${Number(role === 'leader')}`,
      `etcd_network_peer_received_bytes_total{From="a1"} ${received}`,
      `etcd_network_peer_received_bytes_total{From="b2"} ${requestCount}`,
    ];
    response.end(lines.join('\n'));
  });
  const peer = { clientUrl: `http://127.0.0.1:${await listenFor(t, server)}`, connectedIds: ['a1', 'b2'] };
  await dropSilentConnection('a1', [peer], ACCESS, { count: 2, intervalMs: 0 });
  assert.ok(peer.connectedIds.includes('b2'));
  return peer.connectedIds.includes('a1');
}

for (const [name, role, bytes, expected] of [
  ['drops a member that sends its leader nothing', 'leader', [7, 7, 7], false],
  ['drops a silent member of a cluster without a leader', 'none', [7, 7, 7], false],
  ['keeps a member that sends something', 'leader', [7, 7, 8], true],
  ['keeps a member whose leader was not asked', 'follower', [7, 7, 7], true],
  ['keeps a member if a peer stops answering', 'leader', [7, 7, undefined], true],
] as const)
  test(name, async (t) => assert.equal(await staysConnected(t, role, [...bytes]), expected));
