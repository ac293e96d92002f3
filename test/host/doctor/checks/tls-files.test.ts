import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { Authority } from '../../../support/authority.ts';
import { diagnoseCluster, examine, idsOf, unit } from '../../../support/doctor-facts.ts';

const YEAR_MS = 365 * 24 * 3_600_000;

test('names the clock if the certificates are valid by the time of the peers', async (t) => {
  const leaf = new X509Certificate((await (await Authority.create()).issue()).cert);
  const pair = { path: '/a.crt', keyPath: '/a.key', certificates: [leaf], leaf, authorities: undefined };
  const facts = {
    hasLeader: false,
    nowMs: Date.now() + YEAR_MS,
    pairs: [{ ...pair, role: 'server' } as const],
  };
  const causesWith = async (skewMs: number): Promise<string[]> =>
    idsOf((await diagnoseCluster(t, (peer) => ({ ...peer, skewMs }), facts)).causes);
  assert.deepEqual(await causesWith(-YEAR_MS), ['clock-skew']);
  assert.deepEqual(await causesWith(-5000), ['certificate-expired']);
});

test('names the clock if the peers reject the dates of a current certificate', async (t) => {
  const failure = {
    kind: 'rejected',
    reason: 'TLS alert certificate expired',
    isAboutCertificate: true,
    isAboutDates: true,
  } as const;
  const ofAll = await diagnoseCluster(t, ({ url }) => ({ url, failure }), { hasLeader: false });
  assert.deepEqual(idsOf(ofAll.causes), ['clock-skew']);
  const ofOne = await diagnoseCluster(
    t,
    (peer) => (peer.member!.id === 2n ? peer : { url: peer.url, failure }),
    { hasLeader: true },
  );
  assert.deepEqual([ofOne.verdict, idsOf(ofOne.warnings).includes('clock-skew')], ['HEALTHY', true]);
});

test('asks for the right path of a missing key before a new certificate', async (t) => {
  const { cert, key } = await (await Authority.create('etcd-ca', 999)).issue({ until: 365 });
  const variables = [
    'ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:2379',
    'ETCD_ADVERTISE_CLIENT_URLS=https://127.0.0.1:2379',
    'ETCD_CERT_FILE=/pki/server.crt',
    'ETCD_KEY_FILE=/pki/mistyped.key',
  ];
  const files = { 'pki/server.crt': cert, 'pki/server.key': key };
  const { causes } = await examine(t, { ...unit(variables.join('\n')), ...files });
  assert.deepEqual(idsOf(causes), ['tls-file']);
  assert.match(JSON.stringify(causes[0]!.steps), /correct it in .*etc\/default\/etcd, .*Otherwise issue /);
});
