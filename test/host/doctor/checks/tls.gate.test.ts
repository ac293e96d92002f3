import assert from 'node:assert/strict';
import { test } from 'node:test';
import { doctorText } from '../../../../src/cli/commands/doctor-printer.ts';
import { hostConnectionOf, readPairFiles } from '../../../../src/host/certificates.ts';
import { findHost } from '../../../../src/host/find.ts';
import { Authority, type Issued } from '../../../support/authority.ts';
import {
  commandsOf,
  diagnoseCluster,
  examine,
  HEALTH,
  idsOf,
  MEMBERS,
  METRICS,
  pod,
} from '../../../support/doctor-facts.ts';
import { hostTree, podManifest } from '../../../support/host-trees.ts';

const PKI = '/etc/kubernetes/pki/etcd';
const CA_FILE = `${PKI}/ca.crt`;

const filesOf = (name: string, { cert, key }: Issued): Record<string, string> => ({
  [`${PKI}/${name}.crt`]: cert,
  [`${PKI}/${name}.key`]: key,
});

/** Returns the files of a single member of kubeadm, and the certificate of its API server. */
async function hostOf(
  authority: Authority,
  { until = 365, flags = [] as string[] } = {},
): Promise<[Record<string, string>, Issued]> {
  const options = { names: ['127.0.0.1'], from: -2, until };
  const [server, api] = [await authority.issue(options), await authority.issue(options)];
  const pairFlags = (prefix: string, name: string): string[] => [
    `--${prefix}file=${PKI}/${name}.crt`,
    `--${prefix.replace('cert', 'key')}file=${PKI}/${name}.key`,
  ];
  const apiArgs = [`--etcd-cafile=${CA_FILE}`, ...pairFlags('etcd-cert', 'apiserver-etcd-client')];
  const files = {
    ...pod(
      '--listen-client-urls=https://127.0.0.1:2379',
      '--advertise-client-urls=https://127.0.0.1:2379',
      `--trusted-ca-file=${CA_FILE}`,
      ...pairFlags('cert-', 'server'),
      ...flags,
    ),
    '/etc/kubernetes/manifests/kube-apiserver.yaml': podManifest({ args: apiArgs }).replace(
      '- etcd\n',
      '- kube-apiserver\n',
    ),
    [CA_FILE]: authority.cert,
    ...filesOf('server', server),
    ...filesOf('apiserver-etcd-client', api),
  };
  return [files, api];
}

for (const [until, id] of [
  [365, 'certificate-mismatch'],
  [-1, 'certificate-expired'],
] as const)
  test(`issues nothing from a CA file that has signed no certificate: ${id}`, async (t) => {
    const [files] = await hostOf(await Authority.create('etcd-ca', 999), { until });
    const report = await examine(t, {
      ...files,
      [CA_FILE]: (await Authority.create('kubernetes', 999)).cert,
    });
    assert.deepEqual(idsOf(report.causes), [id]);
    assert.match(report.causes[0]!.steps.at(-1)!.text, /ca\.crt has signed no certificate.*keep every key/);
    assert.doesNotMatch(doctorText(report), /kubeadm (?:init|certs)/);
  });

test('renews the certificates that the CA file has signed', async (t) => {
  const [files] = await hostOf(await Authority.create('etcd-ca', 999), { until: -1 });
  assert.match(doctorText(await examine(t, files)), /kubeadm\s+certs\s+renew\s+etcd-server/);
});

test('names a revoked certificate of the API server', async (t) => {
  const authority = await Authority.create('etcd-ca', 999);
  const [files, api] = await hostOf(authority, { flags: [`--client-crl-file=${PKI}/crl.der`] });
  const proofsWith = async (serial: string): Promise<string> => {
    const { causes } = await examine(t, { ...files, [`${PKI}/crl.der`]: await authority.revoke([serial]) });
    return causes.flatMap(({ proof }) => proof).join();
  };
  assert.match(await proofsWith(api.serialNumber), /apiserver-etcd-client\.crt is revoked in \S+crl\.der/);
  assert.equal(await proofsWith('1234'), '');
});

test('moves certificates to a new CA only under a condition', async (t) => {
  const [old, next] = [await Authority.create('etcd-ca', 999), await Authority.create('etcd-ca', 999)];
  const [files] = await hostOf(old, { until: 10 });
  const stepsWith = async (signer: Authority): Promise<string> => {
    const authority = { [CA_FILE]: signer.cert + old.cert, [`${PKI}/ca.key`]: await signer.exportKey() };
    return doctorText(await examine(t, { ...files, ...authority }));
  };
  assert.match(await stepsWith(next), /has\s+restarted\s+since/);
  assert.doesNotMatch(await stepsWith(old), /has\s+restarted\s+since/);
});

test('warns of a revoked pair of the operator, and connects with another one', async (t) => {
  const authority = await Authority.create('etcd-ca', 999);
  const [host] = await hostOf(authority, { flags: [`--client-crl-file=${PKI}/crl.der`] });
  const operator = await authority.issue({ until: 365 });
  const list = await authority.revoke([operator.serialNumber]);
  const files = { ...host, ...filesOf('healthcheck-client', operator), [`${PKI}/crl.der`]: list };
  const { causes, warnings } = await examine(t, files);
  assert.deepEqual(causes, []);
  assert.ok(idsOf(warnings).includes('certificate-mismatch'));
  const { certFile } = hostConnectionOf(findHost({ root: hostTree(t, files) }));
  assert.match(certFile!, /apiserver-etcd-client/);
});

test('names a CA file for clients that fits no certificate of a host without an API server', async (t) => {
  const authority = await Authority.create('etcd-ca', 999);
  const [host] = await hostOf(authority, { flags: [`--trusted-ca-file=${PKI}/clients.crt`] });
  const { causes } = await examine(t, {
    ...host,
    '/etc/kubernetes/manifests/kube-apiserver.yaml': '',
    ...filesOf('healthcheck-client', await authority.issue({ until: 365 })),
    [`${PKI}/clients.crt`]: (await Authority.create('other', 999)).cert,
  });
  assert.deepEqual(idsOf(causes), ['certificate-mismatch']);
  assert.match(causes[0]!.steps[0]!.text, /clients\.crt has signed no certificate/);
  assert.equal(commandsOf(causes[0]), '');
});

test('warns of a coming expiry beside an expired pair of the operator', async (t) => {
  const authority = await Authority.create('etcd-ca', 999);
  const [host] = await hostOf(authority, { until: 10 });
  const operator = await authority.issue({ from: -2, until: -1 });
  const { warnings } = await examine(t, { ...host, ...filesOf('healthcheck-client', operator) });
  const ids = idsOf(warnings).filter((id) => id.startsWith('certificate'));
  assert.deepEqual(ids, ['certificate-expired', 'certificate-expiring']);
});

test('names cipher suites of TLS 1.2 that are for another kind of key', async (t) => {
  const authority = await Authority.create('etcd-ca', 999);
  const causesWith = async (kind: string, version: string): Promise<string[]> => {
    const flags = [
      `--cipher-suites=TLS_ECDHE_${kind}_WITH_AES_128_GCM_SHA256`,
      `--tls-max-version=${version}`,
    ];
    const [files] = await hostOf(authority, { flags });
    return idsOf((await examine(t, files)).causes);
  };
  assert.deepEqual(await causesWith('RSA', 'TLS1.2'), ['certificate-mismatch']);
  assert.deepEqual(await causesWith('RSA', 'TLS1.3'), []);
  assert.deepEqual(await causesWith('ECDSA', 'TLS1.2'), []);
});

test('only warns of a peer URL that the certificate lacks while the peers can call another one', async (t) => {
  const authority = await Authority.create('etcd-ca', 999);
  const files = {
    ...pod(
      '--listen-peer-urls=https://0.0.0.0:2380',
      `--peer-cert-file=${PKI}/peer.crt`,
      `--peer-key-file=${PKI}/peer.key`,
      `--peer-trusted-ca-file=${CA_FILE}`,
    ),
    [CA_FILE]: authority.cert,
    ...filesOf('peer', await authority.issue({ names: ['10.0.0.1'], until: 365 })),
  };
  const host = findHost({ root: hostTree(t, files) });
  const foundWith = async (...addresses: string[]): Promise<boolean[]> => {
    const members = MEMBERS.with(0, {
      ...MEMBERS[0]!,
      peerUrls: addresses.map((one) => `https://${one}:2380`),
    });
    const own = {
      peer: { url: members[0]!.peerUrls[0]!, clusterId: 7n, members },
      metrics: METRICS,
      health: HEALTH,
    };
    const over = { host, pairs: readPairFiles(host), own, hasLeader: true };
    const { causes, warnings } = await diagnoseCluster(t, (peer) => ({ ...peer, members }), over);
    return [causes, warnings].map((list) => idsOf(list).includes('certificate-mismatch'));
  };
  assert.deepEqual(await foundWith('10.0.0.1', '10.0.0.9'), [false, true]);
  assert.deepEqual(await foundWith('10.0.0.9'), [true, false]);
});
