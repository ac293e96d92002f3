// The printed steps of `k8s diff --revert` and `k8s extract --apply-ready`, against a real kube-apiserver and Helm 4.
// @needs etcd
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { commandsIn } from '../support/pages.ts';
import { ControlPlane, skipWithoutKubernetes as skip } from './control-plane.ts';
import {
  compactPhysically,
  endpointStatus,
  type EtcdServer,
  snapshotSave,
  startAlone,
  succeeded,
} from './etcd.ts';

/** The chart leaves the replicas and the volume to others. */
const TEMPLATES = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers: [{name: api, image: "api:{{ .Values.tag }}"}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, labels: {tag: "{{ .Values.tag }}"}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: "{{ .Release.Name }}", labels: {tag: "{{ .Values.tag }}"}}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  hostPath: {path: /data}
  claimRef: {namespace: "{{ .Release.Namespace }}", name: data}
`;

describe('undoing a change', { skip }, () => {
  const home = scratch({ after });
  let etcd: EtcdServer;
  let plane: ControlPlane;
  let count = 0;

  const run = async (script: string): Promise<string> => (await succeeded(plane.shell(script))).stdout;
  const listSteps = (text: string): string => text.match(/^ {2}(?:kubectl|for) .*/gm)!.join('\n');
  const show = (object: string, path: string): Promise<string> =>
    run(`kubectl get ${object} -o 'jsonpath=${path}'`);

  /** Runs an edit, and returns what `k8s diff --revert` prints for it. */
  async function planUndo(edit: string, selection: string): Promise<string> {
    const { revision } = (await endpointStatus(etcd)).header;
    await run(edit);
    const backup = `backup-${++count}.db`;
    await snapshotSave(etcd, join(home, backup));
    return await run(
      `etcdkit k8s diff ${backup}@${revision} ${backup} ${selection} --revert -o undo-${count}`,
    );
  }

  /** Creates a Deployment with the variables A and B, and returns the steps that undo `kubectl set env`. */
  async function changeVariables(name: string, change: string): Promise<string> {
    await run(`kubectl create deployment ${name} --image api:1\nkubectl set env deploy/${name} A=1 B=2`);
    return listSteps(await planUndo(`kubectl set env deploy/${name} ${change}`, `deploy/${name}`));
  }

  const showVariables = (name: string): Promise<string> =>
    show(`deploy/${name}`, '{range .spec.template.spec.containers[0].env[*]}{.name}={.value} {end}');

  async function assertRejected(steps: string, object: string): Promise<void> {
    const showState = (): Promise<string> =>
      show(object, '{.spec}{.data}{.metadata.managedFields[?(@.manager!="kube-controller-manager")]}');
    const state = await showState();
    const { code, stderr } = await plane.shell(steps);
    assert.notEqual(code, 0);
    assert.match(stderr, /rejected our request|test/);
    assert.equal(await showState(), state);
  }

  const waitForClaim = (namespace: string): string =>
    `kubectl wait pvc/data -n ${namespace} --for 'jsonpath={.status.phase}=Bound' --timeout 5m`;

  const install = (name: string): Promise<string> =>
    run(`helm install ${name} chart -n ${name} --create-namespace --set tag=1
      kubectl scale deploy/api -n ${name} --replicas 7
      ${waitForClaim(name)}`);

  async function assertUpgrades(name: string): Promise<void> {
    await run(`${waitForClaim(name)}\nhelm upgrade ${name} chart -n ${name} --set tag=2`);
    const deployment = await show(
      `deploy/api -n ${name}`,
      '{.spec.replicas} {.spec.template.spec.containers[0].image}',
    );
    assert.equal(deployment, '7 api:2');
    const claim = await show(
      `pvc/data -n ${name}`,
      '{.status.phase} {.spec.volumeName} {.metadata.labels.tag}',
    );
    assert.equal(claim, `Bound ${name} 2`);
  }

  before(async () => {
    etcd = await startAlone('3.6', { dataDir: join(home, 'etcd') });
    plane = await ControlPlane.start(home, [etcd.endpoint]);
    plane.startControllers();
    mkdirSync(join(home, 'chart/templates'), { recursive: true });
    writeFileSync(join(home, 'chart/Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
    writeFileSync(join(home, 'chart/templates/all.yaml'), TEMPLATES);
    assert.match(await run('helm version --short'), /^v4\./);
  });

  after(async () => {
    plane[Symbol.dispose]();
    await etcd.kill();
  });

  test('removes an added variable, and leaves later edits of other fields alone', async () => {
    const steps = await changeVariables('added', 'DEBUG=1');
    await run('kubectl set env deploy/added A=later C=3\nkubectl scale deploy/added --replicas 3');
    await run(steps);
    assert.equal(await showVariables('added'), 'A=later B=2 C=3 ');
    assert.equal(await show('deploy/added', '{.spec.replicas}'), '3');
  });

  for (const [name, edit] of [
    ['by-pipeline', (apply: (image: string) => string): string => apply('bad')],
    ['by-hand', (): string => 'kubectl set image deploy/by-hand c=bad'],
  ] as const)
    test(`gives back an image that was changed ${name.replace('-', ' ')}, and leaves a later scale alone`, async () => {
      const apply = (image: string, spec: object = { replicas: 2 }): string => {
        const labels = { app: name };
        const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image }] } };
        const head = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name } };
        const object = { ...head, spec: { ...spec, selector: { matchLabels: labels }, template } };
        return `echo '${JSON.stringify(object)}' | kubectl apply --server-side --field-manager pipeline -f -`;
      };
      await run(apply('good'));
      const steps = listSteps(await planUndo(edit(apply), `deploy/${name}`));
      await run(`kubectl scale deploy/${name} --replicas 9\n${steps}`);
      const owners = await show(
        `deploy/${name}`,
        '{range .metadata.managedFields[*]}{.manager} {.fieldsV1}{"\\n"}{end}',
      );
      assert.deepEqual(owners.match(/^\S+(?= .*"f:image")/gm), ['pipeline']);
      assert.deepEqual(owners.match(/^\S+(?= \{"f:spec":\{"f:replicas")/gm), ['kubectl']);
      await run(apply('next', {}));
      const state = await show(
        `deploy/${name}`,
        '{.spec.replicas} {.spec.template.spec.containers[0].image}',
      );
      assert.equal(state, '9 next');
    });

  test('gives a field back to a manager that has lost all of its fields', async () => {
    await run('kubectl create configmap lost-owner --from-literal a=1');
    await run(
      `kubectl patch cm lost-owner --field-manager first -p '{"metadata": {"labels": {"a/b": "1"}}}'`,
    );
    await run(listSteps(await planUndo('kubectl label cm lost-owner a/b-', 'cm lost-owner')));
    const owned = await show('cm/lost-owner', '{.metadata.managedFields[?(@.manager=="first")].fieldsV1}');
    assert.match(owned, /"f:a\/b"/);
    assert.doesNotMatch(await show('cm/lost-owner', '{.metadata.managedFields[*].manager}'), /etcdkit/);
  });

  test('puts a removed variable back in its place', async () => {
    await run(await changeVariables('removed', 'A-'));
    assert.equal(await showVariables('removed'), 'A=1 B=2 ');
  });

  for (const [name, change, later] of [
    ['edited-again', 'B=3', 'B=4'],
    ['shifted', 'B=3 C=3', 'A- D=3'],
    ['set-again', 'A-', 'A=5'],
  ] as const)
    test(`fails for a variable that was ${name.replace('-', ' ')}`, async () => {
      const steps = await changeVariables(name, change);
      await run(`kubectl set env deploy/${name} ${later}`);
      await assertRejected(steps, `deploy/${name}`);
    });

  test('tests the absence of a key, and the uid', async () => {
    const create = 'kubectl create configmap settings --from-literal mode=live';
    const setKey = (value: string): string => `kubectl patch cm settings -p '{"data": {"a.b": ${value}}}'`;
    await run(`${create} --from-literal a.b=1`);
    const steps = listSteps(await planUndo(setKey('null'), 'cm settings'));
    await run(setKey('"2"'));
    await assertRejected(steps, 'cm/settings');
    await run(`${setKey('null')}\n${steps}`);
    assert.equal(await show('cm/settings', '{.data}'), '{"a.b":"1","mode":"live"}');
    await run(`kubectl delete cm settings\n${create}`);
    await assertRejected(steps, 'cm/settings');
  });

  test('selects objects with commas and dashes in their names', async () => {
    for (const name of ['cn=a,ou=b', '-c,', 'gone,pods']) {
      const role = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'Role', metadata: { name } };
      await run(`echo '${JSON.stringify(role)}' | kubectl create -f -`);
    }
    const edit = 'kubectl label roles --all edited=yes\nkubectl delete role gone,pods';
    const text = await planUndo(edit, 'roles -n default');
    await run(listSteps(text));
    await run(listSteps(await run(/^ {2}etcdkit .*/m.exec(text)![0])));
    assert.equal(await show('roles -l !edited', '{.items[*].metadata.name}'), '-c, cn=a,ou=b gone,pods');
  });

  test('undoes changes on a running member after a compaction', async () => {
    const setMode = (mode: string): string =>
      `kubectl patch cm kept -n past -p '{"data": {"mode": "${mode}"}}'`;
    await run('mkdir backups\nkubectl create namespace past\nkubectl create configmap kept -n past');
    await snapshotSave(etcd, join(home, 'backups/night.db'));
    await run(`${setMode('good')}\nkubectl create configmap lost -n past --from-literal mode=new`);
    const { revision } = (await endpointStatus(etcd)).header;
    await run(`${setMode('bad')}\nkubectl delete cm lost -n past`);
    await compactPhysically(etcd, (await endpointStatus(etcd)).header.revision);
    const text = await run(
      `etcdkit k8s diff etcd etcd -n past --until ${revision} --backups backups --revert -o past`,
    );
    await run(listSteps(text));
    await run(listSteps(await run(/^ {2}etcdkit .*/m.exec(text)![0])));
    assert.equal(await show('cm kept lost -n past', '{.items[*].data.mode}'), 'good new');
  });

  test('Helm upgrades a release after the patch', async () => {
    await install('patched');
    const edit = `kubectl set image deploy/api api=wrong -n patched
      kubectl set env deploy/api DEBUG=1 -n patched
      kubectl label pvc/data tag=wrong --overwrite -n patched`;
    const text = await planUndo(edit, '-n patched');
    assert.match(text, /^~ deployments\.apps\/api in patched\n {4}by kubectl-set at 20.*Z\n {4}[~+] spec/m);
    await run(listSteps(text));
    assert.equal(await showVariables('api -n patched'), '');
    await assertUpgrades('patched');
  });

  test('brings back the edited versions of a deleted namespace, after a compaction', async () => {
    await run('kubectl create namespace edited\nkubectl create configmap settings -n edited');
    await run(`etcdkit backup nightly --endpoints ${etcd.endpoint}`);
    await install('edited');
    await run(`kubectl patch cm settings -n edited -p '{"data": {"mode": "edited"}}'`);
    const { revision } = (await endpointStatus(etcd)).header;
    await run('kubectl delete namespace edited');
    await compactPhysically(etcd, (await endpointStatus(etcd)).header.revision);
    const runHere = (command: string): Promise<string> =>
      run(command.replace('/var/lib/etcd', 'etcd').replace('/var/backups/etcd', 'nightly'));
    const served = commandsIn('compactedPoint')[0]!.replace('11:12', String(revision));
    assert.match(
      await runHere(served.replace('k9s', 'kubectl get cm settings -n edited -o yaml')),
      /mode: edited/,
    );
    const listed = await runHere(commandsIn('deletedNamespace')[0]!.replace('shop', 'edited'));
    assert.match(listed, /^ *~?20\S+ .*\bedited +Namespace +edited\b/m);
    const extracts = listed.match(/^ {2}etcdkit .*/gm)!;
    assert.equal(extracts.length, 1);
    await run(listSteps(await run(extracts[0])));
    assert.equal(await show('cm/settings -n edited', '{.data.mode}'), 'edited');
    await assertUpgrades('edited');
  });

  test('the steps of k8s extract leave the managers of an object that still exists', async () => {
    await install('existing');
    await run('kubectl create configmap lost -n existing --from-literal a=1');
    await snapshotSave(etcd, join(home, 'existing.db'));
    await run(`kubectl delete cm lost -n existing
      kubectl label deploy/api -n existing later=yes --field-manager later
      kubectl scale deploy/api -n existing --replicas 9`);
    const showManagers = (): Promise<string> =>
      show(
        'deploy/api pvc/data -n existing',
        '{.items[*].metadata.managedFields[?(@.manager!="kube-controller-manager")]}',
      );
    const managers = await showManagers();
    const steps = listSteps(
      await run('etcdkit k8s extract existing.db -n existing --apply-ready -o existing'),
    );
    for (const _ of ['first', 'repeated']) {
      // The apply of the Deployment conflicts with the scale.
      await run(`set +e\n${steps}`);
      assert.equal(await showManagers(), managers);
      assert.equal(
        await show('cm/lost -n existing', '{.metadata.managedFields[*].manager}'),
        'kubectl-create',
      );
    }
    await run('kubectl scale deploy/api -n existing --replicas 7');
    await assertUpgrades('existing');
  });

  test('a scale between the apply and the last step of k8s extract stays', async () => {
    await install('scaled');
    await snapshotSave(etcd, join(home, 'scaled.db'));
    await run('kubectl delete deploy/api -n scaled');
    const text = await run('etcdkit k8s extract scaled.db deploy/api -n scaled --apply-ready -o scaled');
    const [apply, giveBack] = listSteps(text).split('\n');
    await run(
      `${apply}\nkubectl patch deploy/api -n scaled --field-manager scaler -p '{"spec": {"replicas": 9}}'\n${giveBack}`,
    );
    const managers = await show('deploy/api -n scaled', '{.metadata.managedFields[*].manager}');
    assert.deepEqual(managers.match(/helm|scaler|etcdkit/g), ['helm', 'scaler']);
  });

  test('Helm upgrades a release after the apply', async () => {
    await install('applied');
    await snapshotSave(etcd, join(home, 'applied.db'));
    await run('kubectl delete namespace applied\nkubectl delete pv applied');
    await run(listSteps(await run('etcdkit k8s extract applied.db -n applied --apply-ready -o applied')));
    await assertUpgrades('applied');
  });
});
