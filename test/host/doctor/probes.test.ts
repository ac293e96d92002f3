import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { createLookup } from '../../../src/client/lookup.ts';
import { askMetrics, askPeer } from '../../../src/host/doctor/probes.ts';
import { fullOnly } from '../../support/tier.ts';

test('does not count its own work against the deadline of a member', { skip: fullOnly }, async (t) => {
  const server = createServer((_, response) => response.setHeader('x-etcd-cluster-id', '7').end('[]'));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const timeoutMs = 1000;
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const asked = askPeer(url, { pairs: [], timeoutMs, signal: undefined, lookup: createLookup(timeoutMs) });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.2 * timeoutMs);
  assert.equal((await asked).clusterId, 7n);
});

test('blames the name service, not the member, if the lookup does not end', async () => {
  const access = { pairs: [], timeoutMs: 10, signal: undefined, lookup: () => {} };
  const { failure } = await askPeer('https://b.invalid:2380', access);
  assert.equal(failure!.reason, 'this host cannot resolve that name, so check its DNS');
});

test('takes any failure before the connection for silence', async () => {
  const access = { pairs: [], timeoutMs: 60_000, signal: undefined, lookup: () => {} };
  const { failure } = await askPeer('unix:///dev/null/socket', access);
  assert.deepEqual([failure!.kind, failure!.reason], ['silent', 'this host cannot connect (ENOTDIR)']);
});

test('takes an answer that stalls for silence', async (t) => {
  const stopping = new AbortController();
  const server = createServer((_, response) => response.write('['));
  t.after(() => server.close());
  const abort = (): void => void setImmediate(() => stopping.abort());
  subscribe('http.client.response.finish', abort);
  t.after(() => unsubscribe('http.client.response.finish', abort));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const access = { pairs: [], timeoutMs: 600_000, signal: stopping.signal, lookup: () => {} };
  assert.deepEqual(await askMetrics(url, access), {
    kind: 'silent',
    reason: 'no answer in time',
    isAboutCertificate: false,
    lacksTls: false,
    sourceAddress: undefined,
  });
});
