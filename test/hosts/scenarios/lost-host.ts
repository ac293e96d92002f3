/** The loss of the only node of a cluster with encrypted Secrets. The node and its successor are two more hosts, beside the shared cluster. */
import assert from 'node:assert/strict';
import { aescbc, encryptionConfig, IDENTITY_PROVIDER, secretNamed } from '../../support/encryption.ts';
import { ENCRYPTION_FILE } from '../../support/kubeadm-files.ts';
import { IDENTITY, RECIPIENT } from '../../support/layouts.ts';
import { Host } from '../host.ts';
import type { Operator } from '../operator.ts';
import type { Scenario } from '../scenario.ts';
import { expectSuccess } from './replace.ts';

const VARIABLES = 'BACKUP=$(echo ~/*.age) IDENTITY=~/identity NAME=$HOSTNAME PEER_URL=https://$ADDRESS:2380';
const STEP_COMMAND = /^ {7}\S.*/gm;
/** A host of the rig has no cgroup controllers, so it fails the preflight checks. */
const INIT_IN_RIG = 'kubeadm init --skip-phases=preflight,addon';
const READ_SECRET =
  'kubectl --kubeconfig old.conf --server "https://$ADDRESS:6443" get secret db -o jsonpath={.data.user} | base64 -d';
const ROLE = 'node-role.kubernetes.io/control-plane';

interface NodeObject {
  metadata: { name: string; labels: Record<string, string> };
  spec: { taints?: Array<{ key: string; effect: string }> };
}

async function bootNewNode(node: Host): Promise<void> {
  await node.remove();
  await node.boot();
  await node.run('ln -s /rig/guest/kubeadm.sh rig.sh; source rig.sh; install_node');
}

async function setKeys(node: Host, ...providers: object[]): Promise<void> {
  const config = encryptionConfig({ secrets: [...providers, IDENTITY_PROVIDER] });
  await node.run(`cat > keys.yaml; install -D -m 600 keys.yaml ${ENCRYPTION_FILE}`, config);
}

/** Runs a script that ends with a restore, and returns the command that this prints. */
async function restore(operator: Operator, node: Host, script: string): Promise<string> {
  const { status, stdout } = await operator.enter(node, `set -e; ${VARIABLES}\n${script}`);
  assert.equal(status, 0);
  return `${stdout.match(/etcdkit member install \S+$/gm)!.at(-1)} --yes`;
}

/** Backs up with the flags that a plain backup prints. Keeps only the bundle and the kubeconfig, on another host. */
async function backUpAndDestroy(operator: Operator, node: Host, store: Host): Promise<void> {
  await bootNewNode(node);
  await setKeys(node, aescbc('key1'));
  await node.run(`use_encryption ${ENCRYPTION_FILE}; init_node`);
  await node.run('kube create secret generic db --from-literal user=shop');
  await node.waitUntil('kube get configmap kube-root-ca.crt -n kube-system');
  const { stdout } = await operator.enter(node, 'etcdkit backup plain');
  const flags = /--include.*/.exec(stdout)![0].replace('AGE-PUBLIC-KEY', RECIPIENT);
  await expectSuccess(operator, node, `etcdkit backup bundles ${flags}`);
  await node.run(`cp ~/.kube/config bundles/old.conf; scp -qr bundles ${store.name}:`);
  await node.remove();
}

/** Runs the restore that `doctor` prints on a bare host, and then the commands that the restore prints. */
async function followPrintedSteps(operator: Operator, node: Host, dead: Host): Promise<void> {
  const { stderr } = await operator.enter(node, 'etcdkit doctor');
  const command = /etcdkit restore .*/.exec(stderr)![0].replace('BACKUP', '~/*.age --identity ~/identity');
  const { status, stdout } = await operator.enter(node, command);
  assert.equal(status, 0);
  assert.ok(stdout.includes(`delete the dead node ${dead.name}\n`));
  for (const line of stdout.slice(stdout.indexOf('next steps')).match(STEP_COMMAND)!)
    await expectSuccess(operator, node, line.replace('kubeadm init', INIT_IN_RIG));
}

async function assertOnlyControlPlaneNode(node: Host): Promise<void> {
  const { items } = JSON.parse(await node.run('kubectl get nodes -o json')) as { items: NodeObject[] };
  const found = items.map(({ metadata, spec }) => ({
    name: metadata.name,
    hasLabel: ROLE in metadata.labels,
    taint: spec.taints?.find(({ key }) => key === ROLE)?.effect,
  }));
  assert.deepEqual(found, [{ name: node.name, hasLabel: true, taint: 'NoSchedule' }]);
}

/** After a rotation, the older backup is refused, also if the new key has the old name. */
async function expectRefusals(operator: Operator, node: Host): Promise<void> {
  await setKeys(node, aescbc('key2'), aescbc('key1'));
  await node.run('restart_api_server; kube get secrets -A -o json | kube replace -f -');
  await setKeys(node, aescbc('key2'));
  await operator.expectHealthy(node);
  const install = await restore(
    operator,
    node,
    'etcdkit restore "$BACKUP" --identity "$IDENTITY" --all-members older --initial-cluster "$NAME=$PEER_URL"',
  );
  for (const keys of [[], [aescbc('key1', secretNamed('other'))]]) {
    await setKeys(node, aescbc('key2'), ...keys);
    const { status, stderr } = await operator.enter(node, install);
    assert.equal(status, 4);
    assert.match(stderr.replaceAll(/\s+/g, ' '), /aescbc key key1/);
    assert.equal(await node.run(READ_SECRET), 'shop');
  }
  await expectSuccess(operator, node, `${install} --allow-missing-keys --dry-run`);
  await setKeys(node, aescbc('key3'));
  const { risks } = await operator.diagnose(node);
  assert.match(risks.find(({ id }) => id === 'encryption-key')!.proof[0]!, /lacks the aescbc key key2/);
}

export const lostHost: Scenario = {
  name: 'lost-host',
  title: 'brings a cluster with encrypted Secrets back on a new host, and refuses a rotated key',
  async run({ h1 }, operator) {
    const dead = new Host('h4');
    const node = new Host('h5');
    try {
      await backUpAndDestroy(operator, dead, h1);
      await bootNewNode(node);
      await node.run(`scp -q '${h1.name}:bundles/*' .; cat > identity`, IDENTITY);
      await followPrintedSteps(operator, node, dead);
      await assertOnlyControlPlaneNode(node);
      assert.equal(await node.run(READ_SECRET), 'shop');
      await node.run('kubectl wait node --all --for condition=Ready; deploy after-restore');
      await expectRefusals(operator, node);
    } finally {
      await dead.remove();
      await node.remove();
    }
  },
};
