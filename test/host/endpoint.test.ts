import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { leadsToProcess } from '../../src/host/endpoint.ts';
import { needsLinux } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';

test('accepts a port only for the process that listens at that address', needsLinux(), async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const hosts = { '127.0.0.1': true, localhost: true, '127.0.0.2': false, '192.0.2.1': false };
  for (const [host, isOwn] of Object.entries(hosts))
    assert.equal(await leadsToProcess(`http://${host}:${port}`, process.pid), isOwn, host);
  assert.equal(await leadsToProcess(`http://127.0.0.1:${port}`, process.ppid), false);
});

test('accepts a Unix socket only for the process that listens there', needsLinux(), async (t) => {
  const path = join(scratch(t), 's');
  const server = createServer().listen(path);
  t.after(() => server.close());
  await once(server, 'listening');
  assert.equal(await leadsToProcess(`unix://${path}`, process.pid), true);
  assert.equal(await leadsToProcess(`unix://${path}`, process.ppid), false);
});
