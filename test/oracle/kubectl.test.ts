// kubectl, helm and k9s see the same in `k8s serve` as in a real kube-apiserver on the same data.
// @needs etcd
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { parse as parseYaml } from 'yaml';
import { k8sServe, type K8sServer } from '../../src/index.ts';
import { FIXTURE_CONFIG } from '../support/encryption.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { commandsIn } from '../support/pages.ts';
import { scratch } from '../support/scratch.ts';
import { ORACLE_FOLDER } from './cache.ts';
import { ControlPlane, skipWithoutKubernetes as skip } from './control-plane.ts';
import { etcdutl, type EtcdServer, snapshotSave, startAlone, succeeded } from './etcd.ts';

const DAILY_KINDS = [
  ...['pods', 'deployments', 'replicasets', 'statefulsets', 'daemonsets', 'jobs', 'cronjobs'],
  ...['replicationcontrollers', 'services', 'ingresses', 'nodes', 'events', 'configmaps', 'secrets'],
  ...['persistentvolumes', 'persistentvolumeclaims', 'storageclasses', 'namespaces', 'widgets'],
];

/** Adds objects in unusual states, and a release of Helm. */
const SETUP = `
kubectl create -f ${ORACLE_FOLDER}/daily-kinds.yaml
kubectl apply --server-side --force-conflicts --subresource=status -f with-status.json
helm create chart
helm install release chart -n states --set answer=42`;

/** Replaces each age, and the padding that depends on its length. */
const withoutAges = (text: string): string =>
  text.replaceAll(/\b(?:\d+[ydhms]){1,2}\b/g, 'AGE').replaceAll(/ +/g, ' ');

describe('k8s serve beside kube-apiserver', { skip }, () => {
  const home = scratch({ after });
  let etcd: EtcdServer;
  let plane: ControlPlane;
  let server: K8sServer;

  const run = async (script: string): Promise<string> => (await succeeded(plane.shell(script))).stdout;
  const runBoth = async (script: string): Promise<[ours: string, theirs: string]> => [
    await run(`export KUBECONFIG=${server.kubeconfig}\n${script}`),
    await run(script),
  ];

  before(async () => {
    const dataDir = join(home, 'etcd');
    const encryptionConfig = join(home, 'keys.yaml');
    writeFileSync(encryptionConfig, FIXTURE_CONFIG);
    await succeeded(
      etcdutl('3.6', ['snapshot', 'restore', kubernetesDatabase('k8s-small'), '--data-dir', dataDir]),
    );
    etcd = await startAlone('3.6', { dataDir });
    // Without these two features, an idle API server writes nothing.
    plane = await ControlPlane.start(home, [etcd.endpoint], {
      'encryption-provider-config': encryptionConfig,
      'endpoint-reconciler-type': 'none',
      'feature-gates': 'APIServerIdentity=false',
    });
    const list = parseYaml(readFileSync(join(ORACLE_FOLDER, 'daily-kinds.yaml'), 'utf8')) as {
      items: object[];
    };
    const items = list.items.filter((item) => 'status' in item);
    writeFileSync(join(home, 'with-status.json'), JSON.stringify({ ...list, items }));
    await run(SETUP);
    await snapshotSave(etcd, join(home, 'backup.db'));
    server = await k8sServe(join(home, 'backup.db'), { encryptionConfig });
  });

  after(async () => {
    plane[Symbol.dispose]();
    await Promise.all([etcd.kill(), server.stop()]);
  });

  test('serves the same objects of every kind', async (t) => {
    const kinds = await run(`kubectl --kubeconfig ${server.kubeconfig} api-resources -o name`);
    for (const kind of kinds.trim().split('\n'))
      await t.test(kind, async () => {
        assert.equal(...(await runBoth(`kubectl get ${kind} -A -o yaml --show-managed-fields`)));
      });
  });

  for (const kind of DAILY_KINDS)
    for (const command of [`get ${kind} -A`, `get ${kind} -A -o wide`, `describe ${kind} -A`])
      test(`prints the same for kubectl ${command}`, async () => {
        const [ours, theirs] = await runBoth(`kubectl ${command}`);
        assert.notEqual(theirs, '');
        assert.equal(withoutAges(ours), withoutAges(theirs));
      });

  for (const command of [
    'kubectl get all -n shop -o name',
    'kubectl get po -A -l "app in (crashing,web)" --chunk-size 1 -o name',
    'kubectl get po -A --field-selector status.phase!=Running,spec.nodeName= -o name',
    'kubectl get secret vault-token -o "jsonpath={.data}"',
    'helm list -A',
    'helm get values release -n states',
  ])
    test(`prints the same for ${command}`, async () => {
      const [ours, theirs] = await runBoth(command);
      assert.notEqual(theirs, '');
      assert.equal(ours, theirs);
    });

  test('runs the commands of the README and the guide', async () => {
    for (const command of [...commandsIn('kubectlInReadme'), ...commandsIn('kubectlOnBackup')])
      assert.notEqual(await run(command), '', command);
  });

  test('shows the Pods in k9s', async () => {
    const k9s = 'stty rows 40 cols 200; k9s --splashless -n states';
    const screen = await run(`export KUBECONFIG=${server.kubeconfig} TERM=xterm
      { until grep -qs CrashLoopBackOff screen; do sleep 0.1; done; printf '\\003'; } | script -qfc '${k9s}' screen`);
    assert.match(screen, /Evicted/);
  });
});
