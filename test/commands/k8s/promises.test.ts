/** The promises of `k8s extract`. `diff.test.ts` has most of those of `k8s diff --revert`. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { parse } from 'yaml';
import type { Finding } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import {
  k8sExtract,
  type K8sExtractOptions,
  type K8sExtractResult,
} from '../../../src/commands/k8s/extract.ts';
import { encodeOrigin, ORIGIN_KEY } from '../../../src/store/schema/origin.ts';
import { buildDatabase, deletion, MEMBER, metaRows, put } from '../../store/database-builder.ts';
import {
  kubernetesDatabase,
  type ObjectWrites,
  WIDGET,
  WIDGET_DEFINITION,
  writeKubeBackup,
} from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';
import { assertKeepsLateFile, Folder } from '../../support/promises.ts';

const folder = scratch({ after });
let count = 0;

interface Extracted extends K8sExtractResult {
  files: Record<string, unknown>;
  findings: Finding[];
}

async function extract(path: string, options: Partial<K8sExtractOptions>): Promise<Extracted> {
  const directory = join(folder, `out-${++count}`);
  const findings: Finding[] = [];
  const report = await k8sExtract(
    path,
    {
      registryPrefix: '/registry',
      applyReady: true,
      output: directory,
      onFinding: (finding) => void findings.push(finding),
      ...options,
    },
    plainContext(),
  );
  const names = existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: 'utf8' }) : [];
  const files = names
    .filter((name) => name.endsWith('.yaml'))
    .sort()
    .map((name) => [name, parse(readFileSync(join(directory, name), 'utf8'))]);
  return { ...report, files: Object.fromEntries(files), findings };
}

/** Writes a database of JSON objects and returns its path. */
function writeObjects(objects: Record<string, object | string>): string {
  const path = join(folder, `state-${++count}.db`);
  const records = Object.entries(objects).map(([key, object], i) =>
    put(i + 2, `/registry/${key}`, { value: typeof object === 'string' ? object : JSON.stringify(object) }),
  );
  writeFileSync(path, buildDatabase({ records }));
  return path;
}

test('extracts a namespace, including itself but not recreated objects', async () => {
  const { files, fileCount, leftOut } = await extract(kubernetesDatabase('k8s-small'), { namespace: 'shop' });
  assert.equal(Object.keys(files)[0], '00_namespaces_shop.yaml');
  assert.equal(Object.keys(files).length, fileCount);
  assert.equal(fileCount + leftOut.reduce((sum, { objectCount }) => sum + objectCount, 0), 36);
  for (const [name, file] of Object.entries(files)) {
    const { metadata, status } = file as { metadata: object; status?: object };
    assert.equal(status, undefined, name);
    assert.ok(!('uid' in metadata) && !('resourceVersion' in metadata), name);
  }
});

test('keeps volumeName in the claim of a retained volume', async () => {
  const volume = (policy: string): object => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'x' },
    spec: { persistentVolumeReclaimPolicy: policy },
  });
  const claim = (name: string, volumeName: string): object => ({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, namespace: 'a' },
    spec: { volumeName, storageClassName: 's' },
  });
  const path = writeObjects({
    'persistentvolumeclaims/a/one': claim('one', 'kept'),
    'persistentvolumeclaims/a/two': claim('two', 'gone'),
    'persistentvolumes/kept': volume('Retain'),
    'persistentvolumes/gone': volume('Delete'),
  });
  const { files, keptVolumes } = await extract(path, { namespace: 'a' });
  const specs = Object.values(files).map((file) => (file as { spec: object }).spec);
  assert.deepEqual(specs, [
    { storageClassName: 's', volumeName: 'kept' },
    { storageClassName: 's' },
    { persistentVolumeReclaimPolicy: 'Retain' },
  ]);
  assert.deepEqual(keptVolumes, ['kept']);
});

test('lists every object that cannot be read', async () => {
  const path = writeObjects({
    'secrets/a/b': 'k8s:enc:secretbox:v1:key-1:xyz',
    'secrets/a/kms': 'k8s:enc:kms:v1:vault:xyz',
    'configmaps/a/text': '{"cut',
    'gadgets/a/new': 'k8s\0\n\x0c\n\x02v9\x12\x06Gadget',
    'events/a/unneeded': 'k8s:enc:secretbox:v1:key-1:xyz',
    'configmaps/a/b': 'k8s\0\n\x09abc',
    'configmaps/a/c': { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'c', namespace: 'a' } },
  });
  const { files, leftOut, unreadable, verdict } = await extract(path, {});
  assert.deepEqual(Object.keys(files), ['04_configmaps_a_c.yaml']);
  assert.deepEqual(
    unreadable.map(({ key, kind, reason }) => [key, kind, reason.split(':')[0]]),
    [
      ['/registry/configmaps/a/b', 'undecodable', 'it does not decode'],
      ['/registry/configmaps/a/text', 'undecodable', 'it does not decode'],
      ['/registry/gadgets/a/new', 'unsupported', 'unknown type v9 Gadget'],
      ['/registry/secrets/a/b', 'encrypted', 'encrypted by secretbox, key key-1'],
      ['/registry/secrets/a/kms', 'kms', 'encrypted by kms, key vault'],
    ],
  );
  assert.deepEqual(
    leftOut.map(({ firstKey }) => firstKey),
    ['/registry/events/a/unneeded'],
  );
  assert.equal(verdict, 'partial');
});

test('lists an unreadable volume only if an extracted claim refers to it', async () => {
  const path = writeObjects({
    'persistentvolumes/claimed': 'k8s:enc:aescbc:v1:key1:xyz',
    'persistentvolumes/other': 'k8s:enc:aescbc:v1:key1:xyz',
    'persistentvolumeclaims/a/b': { metadata: { name: 'b' }, spec: { volumeName: 'claimed' } },
  });
  const { unreadable } = await extract(path, { namespace: 'a' });
  assert.deepEqual(
    unreadable.map(({ key }) => key),
    ['/registry/persistentvolumes/claimed'],
  );
});

test('lists an object whose manifest lacks unknown fields', async () => {
  // A ConfigMap named b, with the unknown field 15.
  const value = 'k8s\0\n\x0f\n\x02v1\x12\x09ConfigMap\x12\x07\n\x03\n\x01b\x78\x01';
  const { fileCount, unreadable } = await extract(writeObjects({ 'configmaps/a/b': value }), {});
  assert.deepEqual([fileCount, unreadable.map(({ kind }) => kind)], [1, ['unknown-fields']]);
});

test('does not create the directory if nothing matches', async () => {
  const { deletions, output, verdict } = await extract(kubernetesDatabase('k8s-small-after'), {
    namespace: 'shop',
  });
  assert.equal(deletions?.lastRevision, 312);
  assert.equal(verdict, 'empty');
  assert.ok(!existsSync(output));
});

test('reports a backup whose SHA-256 does not match', async () => {
  const path = writeObjects({
    'configmaps/shop/a': { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } },
  });
  writeFileSync(path, Buffer.concat([readFileSync(path), Buffer.alloc(32, 1)]));
  const { findings, verdict } = await extract(path, {});
  assert.deepEqual([verdict, findings.map(({ code }) => code)], ['partial', ['backup.digest']]);
});

test('reports a loss if the input comes from a partial recovery', async () => {
  const path = join(folder, 'partial.db');
  const state = { consistentIndex: 20, revision: 2, members: [MEMBER] };
  const origin = encodeOrigin({ command: 'recover', changes: [], isLossy: true }, state);
  const records = [put(2, '/registry/configmaps/a/b', { value: '{"apiVersion":"v1","kind":"ConfigMap"}' })];
  writeFileSync(path, buildDatabase({ records, buckets: { meta: metaRows({ [ORIGIN_KEY]: origin }) } }));
  assert.deepEqual(
    (await extract(path, {})).findings.map(({ code }) => code),
    ['recover.loss'],
  );
});

const backupWith = (writes: ObjectWrites): string =>
  writeKubeBackup(join(folder, `state-${++count}.db`), writes);

test('puts a definition where kubectl apply does not read it, also if it is selected', async () => {
  const path = backupWith([WIDGET_DEFINITION, ['example.com/widgets/a/w', WIDGET]]);
  const definition = 'definitions/01_customresourcedefinitions_widgets.example.com.yaml';
  const needed = await extract(path, { kind: 'wg', name: 'w' });
  assert.deepEqual(Object.keys(needed.files), ['10_widgets.example.com_a_w.yaml', definition]);
  assert.deepEqual(
    needed.next.map((command) => /kubectl (?:create|wait|apply --server-side|patch)/.exec(command)?.[0]),
    ['kubectl create', 'kubectl wait', 'kubectl apply --server-side', 'kubectl patch'],
  );
  const selected = await extract(path, { kind: 'crd' });
  assert.deepEqual(Object.keys(selected.files), [definition]);
  assert.doesNotMatch(selected.next.join(), /apply/);
});

test('names the cluster-wide objects that refer to the manifests', async () => {
  const binding = (namespace: string, role: string) =>
    [
      'ClusterRoleBinding',
      { subjects: [{ kind: 'ServiceAccount', namespace, name: 'op' }], roleRef: { name: role } },
    ] as const;
  const writes: ObjectWrites = [
    ['serviceaccounts/a/op', ['ServiceAccount']],
    ['services/specs/a/hook', ['Service']],
    ['clusterroles/own', ['ClusterRole']],
    [
      'clusterroles/view',
      ['ClusterRole', { metadata: { labels: { 'kubernetes.io/bootstrapping': 'rbac-defaults' } } }],
    ],
    ['clusterrolebindings/first', binding('a', 'own')],
    ['clusterrolebindings/other', binding('b', 'own')],
    ['clusterrolebindings/second', binding('a', 'view')],
    [
      'validatingwebhookconfigurations/hook',
      [
        'ValidatingWebhookConfiguration',
        { webhooks: [{ clientConfig: { service: { namespace: 'a', name: 'hook' } } }] },
      ],
    ],
  ];
  const path = backupWith(writes);
  const names = ({ referrers }: Extracted): string[] => referrers.map((referrer) => referrer.split('/')[1]!);
  const all = await extract(path, { namespace: 'a' });
  assert.deepEqual(names(all), ['first', 'own', 'second', 'hook']);
  assert.equal((await extract(path, { kind: all.referrers.join() })).fileCount, 4);
  assert.deepEqual(
    names(await extract(path, { namespace: 'a', missingFrom: backupWith(writes.slice(2, -1)) })),
    ['hook'],
  );
});

test('writes only what a newer input lacks, with the namespace if that is gone too', async () => {
  const kept: ObjectWrites = [
    ['namespaces/a', ['Namespace']],
    ['secrets/a/kept', ['Secret']],
  ];
  const path = backupWith([
    ...kept,
    ['secrets/a/lost', ['Secret']],
    ['namespaces/b', ['Namespace']],
    ['secrets/b/lost', ['Secret']],
  ]);
  const { files } = await extract(path, { kind: 'secrets', missingFrom: backupWith(kept) });
  assert.deepEqual(Object.keys(files), [
    '00_namespaces_b.yaml',
    '04_secrets_a_lost.yaml',
    '04_secrets_b_lost.yaml',
  ]);
});

test('is partial if the newer input is damaged, because its keys can look missing', async () => {
  const missingFrom = backupWith([['namespaces/a', ['Namespace']]]);
  writeFileSync(
    missingFrom,
    Buffer.concat([readFileSync(missingFrom).subarray(0, -32), Buffer.alloc(32, 1)]),
  );
  assert.equal(
    (await extract(backupWith([['secrets/a/b', ['Secret']]]), { missingFrom })).verdict,
    'partial',
  );
});

test('writes into no directory that has files', async (t) => {
  const own = new Folder(t);
  own.write('k8s.db', readFileSync(kubernetesDatabase('k8s-small')));
  own.write('out/file', 'foreign');
  await own.runKeeping('k8s extract k8s.db -n shop -o out', { exitCode: 4 });
});

/** Returns a folder with `k8s.db`. After revision 4, one ConfigMap is edited, one deleted, and one created again. */
function folderWithChanges(t: TestContext): Folder {
  const own = new Folder(t);
  const key = (name: string): string => `/registry/configmaps/a/${name}`;
  const value = (name: string, state: string): string =>
    JSON.stringify({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name, namespace: 'a' },
      data: { state },
    });
  const records = [
    ...['again', 'edited', 'gone'].map((name, i) => put(i + 2, key(name), { value: value(name, 'old') })),
    deletion(5, key('again')),
    deletion(6, key('gone')),
    put(7, key('again'), { value: value('again', 'new') }),
    put(8, key('edited'), { value: value('edited', 'new'), createRevision: 3, version: 2 }),
  ];
  own.write('k8s.db', buildDatabase({ records }));
  return own;
}

const REVERT = 'k8s diff k8s.db@4 k8s.db -n a --revert -o out';

test('--deleted writes no object that still exists, or exists again', async (t) => {
  const own = folderWithChanges(t);
  await own.run('k8s extract k8s.db --deleted --rev 4 -o out');
  assert.deepEqual(own.list('out'), ['04_configmaps_a_gone.yaml']);
});

test('--revert writes into no directory that has files', async (t) => {
  const own = folderWithChanges(t);
  own.write('out/file', 'foreign');
  await own.runKeeping(REVERT, { exitCode: 4 });
});

for (const line of ['k8s extract k8s.db -o out', REVERT])
  test(`${line} keeps a directory that is filled during the run`, (t) =>
    assertKeepsLateFile(folderWithChanges(t), line, 'out/file'));
