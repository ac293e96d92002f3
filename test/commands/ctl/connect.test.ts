import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { test } from 'node:test';
import { discoverEndpoints } from '../../../src/commands/ctl/connect.ts';

const PORTS = new Map([
  ['_etcd-client-ssl._tcp.example.com', 1],
  ['_etcd-client._tcp.example.com', 2],
  ['_etcd-client-ssl-b._tcp.example.com', 3],
]);

test('reads endpoints from SRV records', async (t) => {
  t.mock.method(dns, 'resolveSrv', async (name: string) => {
    assert.ok(PORTS.has(name), `no ${name}`);
    return [{ name: 'a.example.com', port: PORTS.get(name) }];
  });
  const discover = (name?: string): Promise<string[]> =>
    discoverEndpoints({
      'discovery-srv': 'example.com',
      'discovery-srv-name': name,
      'insecure-discovery': true,
    });
  assert.deepEqual(await discover(), ['https://a.example.com:1', 'http://a.example.com:2']);
  assert.deepEqual(await discover('b'), ['https://a.example.com:3']);
  await assert.rejects(discover('c'), /dns lookup errors: no _etcd-client-ssl-c.* and no _etcd-client-c/);
});
