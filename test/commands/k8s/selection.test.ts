import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { SelectionOptions } from '../../../src/commands/k8s/selection.ts';
import { k8sDeleted, k8sExtract, k8sGet } from '../../../src/index.ts';
import { type ObjectWrites, WIDGET, WIDGET_DEFINITION, writeKubeBackup } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';

const LABELED = { metadata: { labels: { app: 'web' } } };
const OBJECTS: ObjectWrites = [
  ['deployments/a/deployment', ['Deployment', LABELED]],
  ['example.com/widgets/a/widget', WIDGET],
  ['minions/node', ['Node']],
  ['pods/a/pod', ['Pod', LABELED]],
  ['pods/b/other', ['Pod']],
  ['services/specs/a/service', ['Service']],
  ['serving.example.dev/services/b/served', ['Service', { apiVersion: 'serving.example.dev/v1' }]],
];

const folder = scratch({ after });
const full = writeKubeBackup(join(folder, 'full.db'), [WIDGET_DEFINITION, ...OBJECTS]);
const emptied = writeKubeBackup(join(folder, 'emptied.db'), [
  WIDGET_DEFINITION,
  ...OBJECTS,
  ...OBJECTS.map(([key]) => [key, null] as const),
]);

const CASES: ReadonlyArray<readonly [SelectionOptions, string]> = [
  ...['pods', 'po', 'Pod', 'pods.v1', 'PODS'].map((kind) => [{ kind }, 'other pod'] as const),
  ...['deploy', 'deployments.v1.apps', 'deployment.app'].map((kind) => [{ kind }, 'deployment'] as const),
  ...['wg', 'widget.v1beta1.example.com'].map((kind) => [{ kind }, 'widget'] as const),
  [{ kind: 'services' }, 'service'],
  [{ kind: 'services.serving' }, 'served'],
  [{ kind: 'all', namespace: 'a' }, 'deployment pod service widget'],
  [{ kind: 'no,po', namespace: 'a' }, 'node pod'],
  [{ kind: 'po', namespace: 'a', allNamespaces: true }, 'other pod'],
  [{ kind: 'po', name: 'other' }, 'other'],
  [{ kind: 'po/other,svc/service' }, 'other service'],
  [{ namespace: 'b' }, 'other served'],
  [{ selector: 'app=web' }, 'deployment pod'],
];

for (const [at, [options, expected]] of CASES.entries()) {
  test(`get, extract and deleted select ${expected} with ${JSON.stringify(options)}`, async () => {
    const listed: string[] = [];
    for await (const { name } of k8sGet(full, options)) listed.push(name);
    const output = join(folder, `out-${at}`);
    await k8sExtract(full, { ...options, output });
    const extracted = readdirSync(output).flatMap((file) => /([a-z]+)\.yaml$/.exec(file)?.[1] ?? []);
    const reports = [
      await k8sDeleted(emptied, options),
      await k8sDeleted(full, { ...options, missingFrom: emptied }),
    ];
    const deleted = reports.map(({ incidents }) =>
      incidents.flatMap(({ objects }) => objects.map(({ name }) => name)),
    );
    for (const names of [listed, extracted, ...deleted]) assert.equal(names.sort().join(' '), expected);
  });
}

test('rejects an unknown kind among known ones', async () => {
  await assert.rejects(k8sDeleted(full, { kind: 'pods,depoly' }), { code: 'kube.kind' });
});
