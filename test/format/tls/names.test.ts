import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { dnsNamesOf, hasAddresses, indicatedNameOf, isForHost } from '../../../src/format/tls/names.ts';
import { Authority } from '../../support/authority.ts';

const authority = await Authority.create();
const NAMES = ['a.example', '10.0.0.1', '*.b.example', '*.one', '::1', 'UPPER.example'];
const issued = await authority.issue({ names: NAMES, commonName: 'common.example' });
const certificate = new X509Certificate(issued.cert);

test('distinguishes DNS names from IP addresses', async () => {
  assert.deepEqual(dnsNamesOf(certificate), ['a.example', '*.b.example', '*.one', 'UPPER.example']);
  assert.equal(hasAddresses(certificate), true);
  const bare = new X509Certificate((await authority.issue()).cert);
  assert.deepEqual([dnsNamesOf(bare), hasAddresses(bare)], [[], false]);
});

test('matches a host exactly, by a wildcard in the first label, or by IP address', () => {
  const hosts: [string, boolean][] = [
    ['a.example', true],
    ['A.Example.', true],
    ['x.b.example', true],
    ['x.y.b.example', false],
    ['b.example', false],
    ['x.one', true],
    ['upper.example', true],
    ['common.example', false],
    ['', false],
    ['.b.example', false],
    ['10.0.0.1', true],
    ['10.0.0.2', false],
    ['[::1]', true],
    ['::1', true],
  ];
  for (const [host, isGood] of hosts) assert.equal(isForHost(certificate, host), isGood, host);
});

test('takes a mapped IPv4 address for the address itself', async () => {
  const { cert } = await authority.issue({ names: ['::ffff:a00:1'] });
  const mapped = new X509Certificate(cert);
  assert.deepEqual([isForHost(mapped, '10.0.0.1'), isForHost(mapped, '10.0.0.2')], [true, false]);
});

test('indicates a host name without its final dot, and no address', () => {
  assert.deepEqual(['etcd.corp.', '10.0.0.1'].map(indicatedNameOf), ['etcd.corp', '']);
});
