// After a compaction, two commands of etcdkit and their printed steps bring objects back into a real kube-apiserver.
// @needs etcd
import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { ControlPlane, skipWithoutKubernetes as skip } from './control-plane.ts';
import {
  ask,
  compactPhysically,
  endpointStatus,
  type EtcdServer,
  snapshotSave,
  startAlone,
  succeeded,
} from './etcd.ts';

const defineKind = (kind: string, fields: readonly string[]): string => {
  const plural = `${kind.toLowerCase()}s`;
  const properties = Object.fromEntries(fields.map((field) => [field, { type: 'string' }]));
  const version = { name: 'v1', served: true, storage: true };
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.example.com` },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural, kind },
      versions: [{ ...version, schema: { openAPIV3Schema: { type: 'object', properties } } }],
    },
  };
  return `echo '${JSON.stringify(definition)}' | kubectl apply -f -
    kubectl wait --for condition=Established crd/${plural}.example.com`;
};

const createResource = (kind: string, namespace: string): string => {
  const object = { apiVersion: 'example.com/v1', kind, metadata: { name: 'a', namespace }, size: 'large' };
  return `echo '${JSON.stringify(object)}' | kubectl create -f -`;
};

const SETUP = `
for name in pay shop plant; do kubectl create namespace $name; done
kubectl create secret generic stripe-key -n pay --from-literal key=secret
kubectl create secret generic other -n pay --from-literal key=old
${defineKind('Robot', ['size'])}
${defineKind('Gadget', ['size'])}
${createResource('Robot', 'plant')}
${createResource('Robot', 'pay')}
${createResource('Gadget', 'shop')}
kubectl create serviceaccount ci -n shop
kubectl create secret generic ci-token -n shop --type kubernetes.io/service-account-token --dry-run=client -o yaml |
  kubectl annotate --local -f - -o yaml kubernetes.io/service-account.name=ci | kubectl create -f -
helm create chart
head -c 225000 /dev/urandom | base64 -w0 > dashboards.txt
kubectl create configmap dashboards --from-file dashboards.txt --dry-run=client -o yaml > chart/templates/dashboards.yaml
helm install release chart -n shop --set answer=42`;

describe('the way back from an older backup', { skip }, () => {
  const home = scratch({ after });
  let etcd: EtcdServer;
  let plane: ControlPlane;

  const run = async (script: string): Promise<string> => (await succeeded(plane.shell(script))).stdout;

  /** Compacts, and runs the one command that `k8s deleted` prints, and then the steps that this prints. */
  async function bringBack(selection: string): Promise<void> {
    await compactPhysically(etcd, (await endpointStatus(etcd)).header.revision);
    const listed = await run(`etcdkit k8s deleted night.db etcd ${selection}`);
    // The WAL also shows the deletions that an earlier test has undone.
    const extracts = listed.match(/(?<=^To bring back .*\n) {2}etcdkit .*/gm);
    assert.equal(extracts?.length, 1);
    const steps = (await run(extracts[0])).match(/^ {2}(?:kubectl|for) .*/gm)!;
    for (const step of steps) await run(step);
  }

  before(async () => {
    etcd = await startAlone('3.6', { dataDir: join(home, 'etcd') });
    plane = await ControlPlane.start(home, [etcd.endpoint]);
    plane.startControllers();
    await run(SETUP);
    await snapshotSave(etcd, join(home, 'night.db'));
  });

  after(async () => {
    plane[Symbol.dispose]();
    await etcd.kill();
  });

  test('brings back a Secret, and leaves a changed one alone', async () => {
    await run(`kubectl delete secret stripe-key -n pay
      kubectl patch secret other -n pay -p '{"stringData": {"key": "new"}}'`);
    await bringBack('-n pay');
    const values = await run(`kubectl get secrets -n pay -o 'jsonpath={.items[*].data.key}'`);
    assert.deepEqual(values.split(' ').map(atob), ['new', 'secret']);
  });

  test('brings back a definition with its resources', async () => {
    await run('kubectl delete crd robots.example.com');
    await bringBack('');
    assert.equal(await run(`kubectl get robots -A -o 'jsonpath={.items[*].size}'`), 'large large');
  });

  test('brings back a namespace with a release of 300 kB, and keeps a newer definition', async () => {
    const show = `helm get values release -n shop
      kubectl get cm dashboards -n shop -o 'jsonpath={.data}'
      kubectl get deploy,svc,gadgets,secrets -n shop -o name`;
    const shown = await run(show);
    assert.ok(shown.length > 300_000);
    await run(`kubectl delete namespace shop\n${defineKind('Gadget', ['size', 'color'])}`);
    await bringBack('-n shop');
    assert.equal(await run(show), shown);
    assert.match(await run(`kubectl get crd gadgets.example.com -o 'jsonpath={.spec}'`), /color/);
    await run('helm upgrade release chart -n shop --reuse-values --set replicaCount=2');
  });
});

test('after a range deletion, a Service has its old address, and an old token works', { skip }, async (t) => {
  const home = scratch(t);
  const etcd = await startAlone('3.6', { dataDir: join(home, 'etcd') });
  t.after(() => etcd.kill());
  {
    using plane = await ControlPlane.start(home, [etcd.endpoint]);
    await succeeded(
      plane.shell(`kubectl create service clusterip kube-dns -n kube-system --clusterip 10.96.0.10 --tcp 53
        kubectl create serviceaccount coredns -n kube-system
        kubectl create token coredns -n kube-system > token`),
    );
    await ask(etcd, ['del', '/registry/serviceaccounts', '--from-key']);
    const shell = (script: string) =>
      succeeded(plane.shell(`export ETCDCTL_ENDPOINTS=${etcd.endpoint}\n${script}`));
    const commands = (await shell('etcdkit k8s deleted etcd')).stdout.match(/^ {2}etcdkit .*/gm)!;
    assert.equal(commands.length, 1);
    await shell(commands[0]);
    copyFileSync(join(home, 'key.pem'), join(home, 'old-key.pem'));
  }
  using restarted = await ControlPlane.start(home, [etcd.endpoint], {
    'service-account-key-file': 'old-key.pem',
  });
  const { stdout } = await succeeded(
    restarted.shell(`kubectl create service clusterip later --tcp 80
      kubectl get svc kube-dns -n kube-system -o 'jsonpath={.spec.clusterIP}'
      kubectl --token "$(cat token)" auth whoami`),
  );
  assert.match(stdout, /10\.96\.0\.10[^]*system:serviceaccount:kube-system:coredns/);
});
