import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { k8sDiff, type K8sDiffOptions, type K8sDiffResult } from '../../../src/commands/k8s/diff.ts';
import { plainContext } from '../../../src/context.ts';
import { buildDatabase, put } from '../../store/database-builder.ts';
import { runCommand } from '../../support/command.ts';
import { type ObjectWrites, WIDGET, WIDGET_DEFINITION, writeKubeBackup } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';

const directory = scratch({ after });
let count = 0;

const write = (writes: ObjectWrites): string => writeKubeBackup(join(directory, `${++count}.db`), writes);

function compare(old: ObjectWrites, now: ObjectWrites, options: K8sDiffOptions = {}): Promise<K8sDiffResult> {
  // Equal revisions would let equal checksums stand for equal values.
  const namespace = ['namespaces/a', ['Namespace']] as const;
  const output = options.revert ? join(directory, `undo-${count}`) : undefined;
  return k8sDiff(
    write([namespace, ...old]),
    write([...now, namespace]),
    { output, ...options },
    plainContext(),
  );
}

const listNames = ({ items }: K8sDiffResult): string[] =>
  items.map(({ change, name }) => `${change} ${name}`);
const readPatch = ({ output }: K8sDiffResult, name: string): unknown =>
  JSON.parse(readFileSync(join(output!, name), 'utf8'));

const OWNED = { ownerReferences: [{ controller: true }] };

test('hides status, Events, leases and owned objects, unless they are asked for', async () => {
  const state = (n: number): ObjectWrites => [
    ['configmaps/a/edited', ['ConfigMap', { data: { n } }]],
    ['events/a/event', ['Event', { count: n }]],
    ['leases/a/lease', ['Lease', { spec: { n } }]],
    ['pods/a/owned', ['Pod', { metadata: OWNED, spec: { n } }]],
    ['pods/a/running', ['Pod', { metadata: { generation: n }, status: { n } }]],
  ];
  const list = async (options: K8sDiffOptions): Promise<string> =>
    (await compare(state(1), state(2), options)).items.map(({ name }) => name).join(' ');
  assert.equal(await list({}), 'edited');
  assert.equal(await list({ showStatus: true }), 'edited running');
  assert.equal(await list({ showGenerated: true }), 'edited event lease owned');
  assert.equal(await list({ kind: 'po,ev' }), 'event owned');
  assert.equal((await compare(state(1), state(2))).hiddenCount, 4);
});

test('selects by the labels of either version, and by a definition of either state', async () => {
  const labelled = (app: string): ObjectWrites => [
    ['configmaps/a/c', ['ConfigMap', { metadata: { labels: { app } } }]],
  ];
  for (const selector of ['app=old', 'app=new'])
    assert.deepEqual(listNames(await compare(labelled('old'), labelled('new'), { selector })), ['changed c']);
  const widgets = [WIDGET_DEFINITION, ['example.com/widgets/a/w', WIDGET]] as const;
  assert.deepEqual(listNames(await compare(widgets, [], { kind: 'wg' })), ['removed w']);
  assert.deepEqual(listNames(await compare([], widgets, { kind: 'wg' })), ['added w']);
});

test('names only the managers of the change', async () => {
  const managedFields = [
    { manager: 'helm', time: 'T', fieldsV1: { 'f:spec': { 'f:paused': {} } } },
    { manager: 'kubectl', subresource: 'scale', fieldsV1: { 'f:spec': { 'f:replicas': {} } } },
  ];
  const state = (replicas: number): ObjectWrites => [
    ['deployments/a/d', ['Deployment', { metadata: { managedFields }, spec: { paused: true, replicas } }]],
  ];
  const { items } = await compare(state(1), state(7));
  assert.deepEqual(items[0]!.managers, [{ name: 'kubectl', subresource: 'scale', changedAt: null }]);
});

test('shows no value of a Secret, and keeps its patch private', async () => {
  const secret = (fields: object): ObjectWrites => [['secrets/a/s', ['Secret', fields]]];
  const filled = (value: string): ObjectWrites =>
    secret({ metadata: { annotations: { copy: `line\n${value}` } }, data: { key: value } });
  for (const old of [secret({}), filled('hunter1')]) {
    const result = await compare(old, filled('hunter2'), { kind: 'secrets', revert: true, showStatus: true });
    assert.equal(result.items[0]!.values!.length, 2);
    assert.doesNotMatch(JSON.stringify(result), /hunter/);
    assert.equal(statSync(join(result.output!, '04_secrets_a_s.json')).mode & 0o077, 0);
  }
});

test('leaves the fields alone that --apply-ready strips', async () => {
  const managedFields = [{ manager: 'helm' }];
  const annotations = { 'pv.kubernetes.io/bind-completed': 'yes', note: 'x' };
  const claim = (fields: object): ObjectWrites => [
    ['persistentvolumeclaims/a/c', ['PersistentVolumeClaim', fields]],
  ];
  const result = await compare(
    claim({ metadata: { uid: 'u', managedFields }, spec: {} }),
    claim({
      metadata: { uid: 'u', annotations, finalizers: ['f'] },
      spec: { volumeName: 'v' },
      status: { phase: 'Bound' },
    }),
    { namespace: 'a', revert: true },
  );
  const sameObject = { op: 'test', path: '/metadata/uid', value: 'u' };
  assert.deepEqual(readPatch(result, '08_persistentvolumeclaims_a_c.json'), [
    sameObject,
    { op: 'test', path: '/metadata/annotations/note', value: 'x' },
    { op: 'remove', path: '/metadata/annotations/note' },
  ]);
  assert.deepEqual(result.warnings, [
    '/registry/persistentvolumeclaims/a/c: the patch does not revert metadata.finalizers, spec.volumeName',
  ]);
});

test('gives only the reverted fields back to their managers', async () => {
  const owning = (manager: string, ...names: string[]): object => ({
    manager,
    fieldsV1: { 'f:data': Object.fromEntries(names.map((name) => [`f:${name}`, {}])) },
  });
  const managedFields = [owning('pipeline', '{{edited', 'same'), owning('bystander', 'same')];
  const state = (n: number): ObjectWrites => [
    ['configmaps/a/c', ['ConfigMap', { metadata: { managedFields }, data: { '{{edited': n, same: 0 } }]],
  ];
  const { output, warnings } = await compare(state(1), state(2), { kind: 'cm', revert: true });
  const template = readFileSync(join(output!, 'managers/04_configmaps_a_c.tmpl'), 'utf8');
  assert.ok(
    template.includes(String.raw`{"manager":"pipeline","fieldsV1":{"f:data":{"f:\u007b{edited":{}}}}`),
  );
  assert.doesNotMatch(template, /same|bystander/);
  assert.deepEqual(warnings, []);
});

test('writes no patch for another uid, a Node, a volume or another API version', async () => {
  const state = (n: number): ObjectWrites => [
    ['configmaps/a/again', ['ConfigMap', { metadata: { uid: `u${n}` } }]],
    ['example.com/widgets/a/w', ['Widget', { apiVersion: `example.com/v${n}` }]],
    ['minions/node', ['Node', { spec: { n } }]],
    ['persistentvolumes/v', ['PersistentVolume', { spec: { n } }]],
  ];
  const result = await compare(state(1), state(2), { kind: 'cm,widgets,no,pv', revert: true });
  assert.deepEqual(listNames(result).slice(0, 2), ['removed again', 'added again']);
  assert.equal(result.leftOut.length, 4);
  assert.equal(result.output, null);
  assert.match(
    result.next.join('\n'),
    /^etcdkit k8s extract \S+ configmaps\/again -n a --rev 6 --apply-ready -o \S+$/,
  );
});

test('the printed command extracts exactly the removed objects, with an owned Secret', async () => {
  const names = ['-x', 'a,pods', 'cn=a,ou=b', 'end,'];
  const role = (name: string): ObjectWrites[number] => [`roles/a/${name}`, ['Role']];
  const kept = [role('a'), role('cn=a')];
  const owned = ['secrets/a/s', ['Secret', { metadata: OWNED }]] as const;
  const { next } = await compare([...kept, ...names.map(role), owned], kept, {
    namespace: 'a',
    revert: true,
  });
  const { stdout } = await runCommand(next[0]!.split(' ').slice(1), { directory });
  assert.match(stdout, /^5 manifests/);
});

test('--revert needs a selector and a directory', async () => {
  await assert.rejects(compare([], [], { revert: true }), /needs a selector/);
  await assert.rejects(compare([], [], { revert: true, kind: 'cm', output: undefined }), /needs --output/);
  await assert.rejects(compare([], [], { output: join(directory, 'unused') }), /needs --revert/);
  assert.ok(!existsSync(join(directory, 'unused')));
});

test('CBOR is unsupported, and not damage', async () => {
  const records = [1, 2].map((n) =>
    put(n + 1, '/registry/example.com/widgets/a/w', {
      value: Buffer.of(0xd9, 0xd9, 0xf7, n),
      createRevision: 2,
      version: n,
    }),
  );
  writeFileSync(join(directory, 'cbor.db'), buildDatabase({ records }));
  for (const line of ['diff cbor.db@2 cbor.db', 'get cbor.db', 'extract cbor.db -o cbor']) {
    const { exitCode, stdout, stderr } = await runCommand(['k8s', ...line.split(' ')], { directory });
    assert.equal(exitCode, 5, line);
    assert.match(stdout + stderr, /CBOR/);
    assert.doesNotMatch(stdout + stderr, /damage/i);
  }
});
