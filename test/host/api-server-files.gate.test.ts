import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { assertDecryptable, readRestoredDirectory } from '../../src/commands/member/install-checks.ts';
import { plainContext } from '../../src/context.ts';
import { readApiServerKeys } from '../../src/host/api-server-files.ts';
import { Root } from '../../src/host/root.ts';
import { restore } from '../../src/index.ts';
import { makeSelfSigned } from '../../src/server/tls/self-signed.ts';
import {
  aescbc,
  encryptionConfig,
  FIXTURE_CONFIG,
  IDENTITY_PROVIDER,
  writeValues,
} from '../support/encryption.ts';
import { hostTree } from '../support/host-trees.ts';
import { apiServerFiles } from '../support/kubeadm-files.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { scratch } from '../support/scratch.ts';

const initialCluster = 'a=http://127.0.0.1:2380';
const withKey = (name: string): string => encryptionConfig({ secrets: [aescbc(name), IDENTITY_PROVIDER] });

/** Restores the fixture on a host. Returns the warnings, and the check of `member install`. */
async function restoreOn(t: TestContext, files: Record<string, string>) {
  const [root, allMembers] = [hostTree(t, files), scratch(t)];
  const { warnings } = await restore(kubernetesDatabase('k8s-small'), { allMembers, root, initialCluster });
  const keys = readApiServerKeys(new Root(root))!;
  const restored = await readRestoredDirectory(join(allMembers, 'a.etcd'), plainContext(), keys.keyring);
  return { warnings: warnings.join('\n'), install: () => assertDecryptable(restored, keys) };
}

test('accepts the key of the backup', async (t) => {
  const { warnings, install } = await restoreOn(t, apiServerFiles(FIXTURE_CONFIG));
  assert.equal(warnings, '');
  install();
});

for (const [title, files] of Object.entries({
  'a rotated key': apiServerFiles(withKey('key2')),
  'a rotated key while the control plane is stopped': apiServerFiles(withKey('key2'), 'stopped'),
  'an API server without a configuration': apiServerFiles(undefined),
  'a configuration that does not parse': apiServerFiles('a: ['),
}))
  test(`warns of ${title}, and refuses the install`, async (t) => {
    const { warnings, install } = await restoreOn(t, files);
    assert.match(warnings, /lacks the aescbc key key1 for 1 object/);
    assert.throws(install, { code: 'member.refused', message: /lacks the aescbc key key1/ });
  });

test('refuses another secret under the same name', async (t) => {
  const { install } = await restoreOn(t, apiServerFiles(withKey('key1')));
  assert.throws(install, { code: 'member.refused', message: /key key1 in \S+ does not decrypt 1 object/ });
});

test('warns only of another CA', async (t) => {
  const makeCa = async (): Promise<string> =>
    (await makeSelfSigned({ urls: ['https://127.0.0.1:1'], validityYears: 1 })).cert;
  const old = await makeCa();
  const backup = writeValues(join(scratch(t), 'backup.db'), [
    ['configmaps/kube-system/kube-root-ca.crt', JSON.stringify({ data: { 'ca.crt': old } })],
  ]);
  const listWarnings = async (ca: string): Promise<string> => {
    const root = hostTree(t, { 'etc/kubernetes/pki/ca.crt': ca });
    return (await restore(backup, { allMembers: scratch(t), root, initialCluster })).warnings.join();
  };
  assert.match(await listWarnings(await makeCa()), /had another CA/);
  assert.doesNotMatch(await listWarnings(old), /CA/);
});
