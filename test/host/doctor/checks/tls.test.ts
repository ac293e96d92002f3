import assert from 'node:assert/strict';
import { test } from 'node:test';
import { doctorText } from '../../../../src/cli/commands/doctor-printer.ts';
import { Authority, type Issued } from '../../../support/authority.ts';
import { examine, idsOf, pod } from '../../../support/doctor-facts.ts';
import { podManifest } from '../../../support/host-trees.ts';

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
    assert.match(report.causes[0]!.steps[0]!.text, /ca\.crt has signed no certificate.*keep every key/);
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
