import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { k8sDeleted } from '../../../src/commands/k8s/deleted.ts';
import { k8sExtract } from '../../../src/commands/k8s/extract.ts';
import { k8sGet } from '../../../src/commands/k8s/get.ts';
import type { Incident } from '../../../src/commands/k8s/incidents.ts';
import {
  buildDatabase,
  compactedAt,
  deletion,
  type Pair,
  put,
  sealed,
  text,
} from '../../store/database-builder.ts';
import { runCommand } from '../../support/command.ts';
import { type ObjectWrites, WIDGET, WIDGET_DEFINITION, writeKubeBackup } from '../../support/kubernetes.ts';
import { runPrinted } from '../../support/printed-command.ts';
import { scratch } from '../../support/scratch.ts';

const timeAt = (minute: number): string => `2026-03-02T09:${String(minute).padStart(2, '0')}:00Z`;

function objectAt(main: number, key: string, kind: string, metadata: object): Pair {
  const object = { apiVersion: 'v1', kind, metadata: { name: key.split('/').at(-1), ...metadata } };
  return put(main, `/registry/${key}`, { value: text(JSON.stringify(object)) });
}

const mapAt = (main: number, name: string, minute: number): Pair =>
  objectAt(main, `configmaps/shop/${name}`, 'ConfigMap', {
    namespace: 'shop',
    creationTimestamp: timeAt(minute),
  });
const mapDeletedAt = (main: number, name: string): Pair =>
  deletion(main, `/registry/configmaps/shop/${name}`);

async function findIncidents(t: TestContext, records: Pair[], since?: string): Promise<Incident[]> {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, sealed(buildDatabase({ records })));
  return (await k8sDeleted(path, { since, onFinding: ({ message }) => assert.fail(message) }, plainContext()))
    .incidents;
}

const listManifests = (folder: string): string[] =>
  readdirSync(folder).filter((name) => name.endsWith('.yaml'));

const listNames = (incidents: Incident[]): string[][] =>
  incidents.map(({ objects }) => objects.map(({ name }) => name));

test('prints a command that writes neither a surviving object nor one that exists again', async (t) => {
  const records = [
    mapAt(2, 'kept', 0),
    mapAt(3, 'gone', 0),
    mapAt(4, 'again', 0),
    mapDeletedAt(5, 'gone'),
    mapDeletedAt(6, 'again'),
    mapAt(7, 'again', 1),
  ];
  const incidents = await findIncidents(t, records);
  assert.deepEqual(listNames(incidents), [['gone', 'again']]);
  const cwd = scratch(t);
  runPrinted(incidents[0]!.command!, cwd);
  assert.match(listManifests(join(cwd, 'shop-4')).join(), /^[^,]*gone[^,]*$/);
  runPrinted(incidents[0]!.earlierCommand!, cwd);
  assert.match(readdirSync(join(cwd, 'shop-5-old')).join(), /again/);
});

test('names a revision for an empty listing only if it has deleted objects', async (t) => {
  const findLastRevision = async (records: Pair[]): Promise<number | null | undefined> => {
    const path = join(scratch(t), 'backup.db');
    writeFileSync(path, sealed(buildDatabase({ records })));
    const options = { kind: 'configmaps', namespace: 'shop', onFinding: () => assert.fail() };
    return (await k8sGet(path, { ...options, onItem: () => true }, plainContext())).deletions?.lastRevision;
  };
  const created = [mapAt(2, 'a', 0), mapAt(3, 'b', 0)];
  const namespaceGone = (main: number): Pair => deletion(main, '/registry/namespaces/shop');
  const terminating = objectAt(4, 'namespaces/shop', 'Namespace', { deletionTimestamp: timeAt(5) });
  const gone = [mapDeletedAt(5, 'a'), mapDeletedAt(6, 'b')];
  assert.equal(await findLastRevision([...created, terminating, ...gone, namespaceGone(7)]), 3);
  assert.equal(await findLastRevision([...created, ...gone, namespaceGone(7)]), null);
  assert.equal(await findLastRevision([namespaceGone(2), mapAt(3, 'a', 0), mapDeletedAt(5, 'a')]), 4);
});

test('brings back the last version of an object that was deleted twice', async (t) => {
  const versionAt = (main: number, v: string): Pair =>
    objectAt(main, 'configmaps/shop/a', 'ConfigMap', { namespace: 'shop', labels: { v } });
  const records = [
    mapAt(2, 'b', 0),
    versionAt(3, 'old'),
    mapDeletedAt(4, 'b'),
    mapDeletedAt(5, 'a'),
    versionAt(6, 'current'),
    mapDeletedAt(7, 'a'),
  ];
  const [incident] = await findIncidents(t, records);
  const cwd = scratch(t);
  for (const command of [incident!.command!, incident!.earlierCommand!]) runPrinted(command, cwd);
  const textIn = (name: string): string =>
    listManifests(join(cwd, name))
      .map((file) => readFileSync(join(cwd, name, file), 'utf8'))
      .join();
  assert.match(textIn('shop-3'), /v: current/);
  assert.match(textIn('shop-4-old'), /v: old/);
});

test('separates deletions that are minutes apart, and keeps one that may be after --since', async (t) => {
  const records = [
    mapAt(2, 'a', 0),
    mapDeletedAt(3, 'a'),
    mapAt(4, 'b', 10),
    mapDeletedAt(5, 'b'),
    mapAt(6, 'c', 30),
  ];
  assert.deepEqual(listNames(await findIncidents(t, records, timeAt(5))), [['a'], ['b']]);
  assert.deepEqual(listNames(await findIncidents(t, records, timeAt(20))), [['b']]);
});

test('takes all of a namespace that is still terminating', async (t) => {
  const namespace = objectAt(4, 'namespaces/shop', 'Namespace', { deletionTimestamp: timeAt(5) });
  const [incident] = await findIncidents(t, [
    mapAt(2, 'a', 0),
    mapAt(3, 'b', 0),
    namespace,
    mapDeletedAt(5, 'a'),
  ]);
  assert.deepEqual(listNames([incident!]), [['shop', 'a']]);
  assert.match(incident!.command!, / -n shop --rev 3 --apply-ready /);
});

test('writes each object of an incident as it was just before its own deletion', async (t) => {
  const versionAt = (main: number, name: string, metadata: object): Pair =>
    objectAt(main, `configmaps/shop/${name}`, 'ConfigMap', { namespace: 'shop', ...metadata });
  const [incident] = await findIncidents(t, [
    mapAt(2, 'first', 0),
    mapAt(3, 'changed', 0),
    mapDeletedAt(4, 'first'),
    versionAt(5, 'changed', { labels: { state: 'last' } }),
    versionAt(6, 'new', { labels: { state: 'last' } }),
    versionAt(7, 'changed', { labels: { state: 'going' }, deletionTimestamp: timeAt(0) }),
    mapDeletedAt(8, 'new'),
  ]);
  const cwd = scratch(t);
  runPrinted(incident!.command!, cwd);
  const texts = listManifests(join(cwd, 'shop-3')).map((name) =>
    readFileSync(join(cwd, 'shop-3', name), 'utf8'),
  );
  assert.deepEqual(
    texts.map((manifest) => /state: (\w+)/.exec(manifest)?.[1]),
    ['last', undefined, 'last'],
  );
});

test('lists a deletion after the last dated write for any --since', async (t) => {
  const incidents = await findIncidents(t, [mapAt(2, 'a', 0), mapDeletedAt(3, 'a')], timeAt(50));
  assert.deepEqual(listNames(incidents), [['a']]);
});

test('dates a deletion that a finalizer has delayed by its removal', async (t) => {
  const held = objectAt(2, 'configmaps/shop/a', 'ConfigMap', {
    namespace: 'shop',
    deletionTimestamp: timeAt(1),
  });
  const records = [held, mapAt(3, 'b', 40), mapDeletedAt(4, 'a'), mapAt(5, 'c', 41)];
  assert.deepEqual(listNames(await findIncidents(t, records, timeAt(30))), [['a']]);
});

test('ignores a lease from a node whose clock is ahead', async (t) => {
  const leaseAt = (main: number, renewTime: string): Pair =>
    put(main, `/registry/leases/kube-node-lease/n${main}`, {
      value: text(JSON.stringify({ apiVersion: 'v1', kind: 'Lease', metadata: {}, spec: { renewTime } })),
    });
  const records = [
    mapAt(2, 'a', 0),
    leaseAt(3, '2026-03-03T09:00:00Z'),
    leaseAt(4, timeAt(1)),
    mapDeletedAt(5, 'a'),
    leaseAt(6, timeAt(2)),
  ];
  assert.equal((await findIncidents(t, records))[0]!.objects[0]!.deletedAt, timeAt(1));
  assert.deepEqual(await findIncidents(t, records, timeAt(30)), []);
});

test('does not offer a volume whose disk was deleted with it', async (t) => {
  const volumeAt = (main: number, name: string, persistentVolumeReclaimPolicy: string): Pair => {
    const spec = { persistentVolumeReclaimPolicy, claimRef: { name } };
    const value = text(
      JSON.stringify({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec }),
    );
    return put(main, `/registry/persistentvolumes/${name}`, { value });
  };
  const [incident] = await findIncidents(t, [
    volumeAt(2, 'gone', 'Delete'),
    volumeAt(3, 'kept', 'Retain'),
    deletion(4, '/registry/persistentvolumes/kept'),
    deletion(5, '/registry/persistentvolumes/gone'),
  ]);
  const cwd = scratch(t);
  runPrinted(incident!.command!, cwd);
  assert.deepEqual(readdirSync(join(cwd, 'cluster-3', 'volumes')), [
    '07_persistentvolumes_kept.yaml',
    '07_persistentvolumes_kept.yaml.managers',
  ]);
});

test('does not take the write that a compaction has left for the start of a deletion', async (t) => {
  const path = join(scratch(t), 'backup.db');
  const records = [objectAt(9, 'namespaces/shop', 'Namespace', { deletionTimestamp: timeAt(5) })];
  const buckets = { meta: compactedAt({ scheduled: 9, finished: 9 }) };
  writeFileSync(path, sealed(buildDatabase({ records, buckets })));
  const options = { onFinding: () => assert.fail() };
  const { next } = await k8sDeleted(path, options, plainContext());
  assert.deepEqual(next, [`etcdkit k8s deleted OLDER-BACKUP ${path}`]);
  const until = 'before-delete:/registry/namespaces/shop';
  await assert.rejects(
    k8sExtract(path, { ...options, until, output: `${path}.out`, applyReady: true }, plainContext()),
    { code: 'mvcc.compacted', hint: / --until before-delete:/ },
  );
});

test('gives a claim its volume back if that was retained after the revision, and is still free', async (t) => {
  const stored = (main: number, key: string, kind: string, spec: object): Pair => {
    const metadata = { name: key.split('/').at(-1) };
    return put(main, `/registry/${key}`, {
      value: text(JSON.stringify({ apiVersion: 'v1', kind, metadata, spec })),
    });
  };
  const volumeAt = (main: number, policy: string, name: string): Pair =>
    stored(main, 'persistentvolumes/pv', 'PersistentVolume', {
      persistentVolumeReclaimPolicy: policy,
      claimRef: { namespace: 'shop', name },
    });
  const keptWith = async (last: Pair): Promise<readonly string[]> => {
    const path = join(scratch(t), 'backup.db');
    const claim = stored(3, 'persistentvolumeclaims/shop/data', 'PersistentVolumeClaim', {
      volumeName: 'pv',
    });
    writeFileSync(path, sealed(buildDatabase({ records: [volumeAt(2, 'Delete', 'data'), claim, last] })));
    const options = { namespace: 'shop', rev: 3, output: `${path}.out`, applyReady: true };
    return (await k8sExtract(path, { ...options, onFinding: () => assert.fail() }, plainContext()))
      .keptVolumes;
  };
  assert.deepEqual(await keptWith(volumeAt(4, 'Retain', 'data')), ['pv']);
  assert.deepEqual(await keptWith(volumeAt(4, 'Retain', 'other')), []);
});

test('keeps the commands for a deleted namespace complete under a kind, and marks encrypted objects', async (t) => {
  const path = join(scratch(t), 'backup.db');
  const records = [
    objectAt(2, 'namespaces/shop', 'Namespace', { creationTimestamp: timeAt(0) }),
    put(3, '/registry/secrets/shop/pw', { value: text('k8s:enc:aescbc:v1:key:0123') }),
    deletion(4, '/registry/secrets/shop/pw'),
    deletion(5, '/registry/namespaces/shop'),
  ];
  writeFileSync(path, sealed(buildDatabase({ records })));
  const { incidents } = await k8sDeleted(path, { kind: 'ns', onFinding() {} }, plainContext());
  assert.deepEqual(listNames(incidents), [['pw'], ['shop']]);
  assert.equal(incidents[0]!.objects[0]!.encrypted, true);
});

const WIDGETS: ObjectWrites = [
  ['namespaces/a', ['Namespace']],
  WIDGET_DEFINITION,
  ['example.com/widgets/a/first', WIDGET],
  ['example.com/widgets/b/second', WIDGET],
];

/** Runs the only command of a report, and returns the names of its manifests. */
function extractOnly(t: TestContext, incidents: readonly Incident[]): string[] {
  assert.equal(incidents.length, 1);
  const cwd = scratch(t);
  runPrinted(incidents[0]!.command!, cwd);
  const files = readdirSync(cwd, { recursive: true, encoding: 'utf8' });
  return files.flatMap((file) => /_([^_]+)\.yaml$/.exec(file)?.[1] ?? []).sort();
}

test('prints one command for a definition and its objects in all namespaces', async (t) => {
  const [key, [kind, fields]] = WIDGET_DEFINITION;
  const terminating = [key, [kind, { ...fields, metadata: { deletionTimestamp: timeAt(5) } }]] as const;
  const removals = WIDGETS.slice(1).map(([removed]) => [removed, null] as const);
  const directory = scratch(t);
  const old = writeKubeBackup(join(directory, 'old.db'), WIDGETS);
  const now = writeKubeBackup(join(directory, 'now.db'), [...WIDGETS, terminating, ...removals.toReversed()]);
  for (const options of [{}, { kind: 'widgets' }]) {
    for (const { incidents } of [
      await k8sDeleted(now, options, plainContext()),
      await k8sDeleted(old, { ...options, missingFrom: now }, plainContext()),
    ])
      assert.deepEqual(extractOnly(t, incidents), ['first', 'second', 'widgets.example.com']);
  }
});

test('counts the objects that were deleted just before their definition to its incident', async (t) => {
  const removals = WIDGETS.slice(1).map(([removed]) => [removed, null] as const);
  const path = writeKubeBackup(join(scratch(t), 'now.db'), [...WIDGETS, ...removals.toReversed()]);
  const { incidents } = await k8sDeleted(path, {}, plainContext());
  assert.deepEqual(extractOnly(t, incidents), ['first', 'second', 'widgets.example.com']);
});

test('prints one command for the objects of a definition that was installed again', async (t) => {
  const directory = scratch(t);
  const old = writeKubeBackup(join(directory, 'old.db'), [
    ...WIDGETS,
    ['example.com/widgets/c/kept', WIDGET],
  ]);
  const missingFrom = writeKubeBackup(join(directory, 'now.db'), [
    WIDGETS[0]!,
    ['example.com/widgets/c/kept', WIDGET],
    WIDGET_DEFINITION,
  ]);
  const { incidents } = await k8sDeleted(old, { missingFrom }, plainContext());
  assert.deepEqual(extractOnly(t, incidents), ['first', 'second', 'widgets.example.com']);
});

test('takes a namespace that is terminating in the newer input for deleted', async (t) => {
  const directory = scratch(t);
  const writes: ObjectWrites = [
    ['namespaces/a', ['Namespace']],
    ['secrets/a/held', ['Secret']],
  ];
  const old = writeKubeBackup(join(directory, 'old.db'), writes);
  const terminating = [
    'namespaces/a',
    ['Namespace', { metadata: { deletionTimestamp: timeAt(5) } }],
  ] as const;
  const missingFrom = writeKubeBackup(join(directory, 'now.db'), [...writes, terminating]);
  const { incidents } = await k8sDeleted(old, { missingFrom }, plainContext());
  assert.equal(incidents[0]!.objects[0]!.endRevision, null);
  assert.deepEqual(extractOnly(t, incidents), ['a', 'held']);
});

test('gives a claim of a deleted namespace the volume that only the newer input retains', async (t) => {
  const directory = scratch(t);
  const volume = (persistentVolumeReclaimPolicy: string): ObjectWrites[number] => [
    'persistentvolumes/disk',
    [
      'PersistentVolume',
      { spec: { persistentVolumeReclaimPolicy, claimRef: { namespace: 'a', name: 'data' } } },
    ],
  ];
  const old = writeKubeBackup(join(directory, 'old.db'), [
    ['namespaces/a', ['Namespace']],
    ['persistentvolumeclaims/a/data', ['PersistentVolumeClaim', { spec: { volumeName: 'disk' } }]],
    volume('Delete'),
  ]);
  const missingFrom = writeKubeBackup(join(directory, 'now.db'), [volume('Retain')]);
  const { incidents } = await k8sDeleted(old, { missingFrom }, plainContext());
  assert.deepEqual(extractOnly(t, incidents), ['a', 'data', 'disk']);
});

test('exits with 3 from every command for an object that does not decode', async (t) => {
  const directory = scratch(t);
  const writes: ObjectWrites = [
    ['namespaces/a', ['Namespace']],
    ['secrets/a/b', '{"cut'],
  ];
  const old = writeKubeBackup(join(directory, 'old.db'), writes);
  const now = writeKubeBackup(join(directory, 'now.db'), [...writes, ['secrets/a/b', null]]);
  for (const words of [
    ['get', old],
    ['get', old, 'secrets'],
    ['get', old, 'secret', 'b'],
    ['get', old, 'secrets', '-l', 'app', '-o', 'yaml'],
    ['extract', old, '-o', join(directory, 'out')],
    ['deleted', now],
    ['deleted', old, now],
  ])
    assert.equal((await runCommand(['k8s', ...words])).exitCode, 3, words.join(' '));
});
