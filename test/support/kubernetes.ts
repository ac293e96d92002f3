/** Kubernetes objects in the fixtures, and their expected decoding by Kubernetes' Go types. */
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { parseRegistryKey } from '../../src/format/kube/registry.ts';
import { type JsonObject, parseJson } from '../../src/format/proto/json-ids.ts';
import { keyValue } from '../../src/format/proto/mvccpb.ts';
import { buildDatabase, deletion, put, sealed } from '../store/database-builder.ts';
import { readDatabaseRows } from './database-rows.ts';
import { readFixture, unpacked } from './fixtures.ts';

/** Before and after the namespace `shop` was deleted. */
export const KUBERNETES_DATABASES = ['k8s-small', 'k8s-small-after'] as const;

export function kubernetesDatabase(name: (typeof KUBERNETES_DATABASES)[number]): string {
  return unpacked(`kubernetes/${name}-3.6.db.gz`, `${name}-3.6.db`);
}

/** Puts the database after the deletion into a directory, as `cluster.db`. */
export function copyCluster(directory: string): void {
  copyFileSync(kubernetesDatabase('k8s-small-after'), join(directory, 'cluster.db'));
}

/** A row of `keys` in the expected file. Lease ids are strings. */
export interface ExpectedKey {
  key: string;
  createRevision: number;
  modRevision: number;
  version: number;
  lease?: string;
  valueBytes: number;
  encoding: 'protobuf' | 'json' | 'text' | 'aescbc';
  apiVersion?: string;
  kind?: string;
  namespace?: string;
  name?: string;
  object?: JsonObject;
  text?: string;
}

export function expectedKeys(name: (typeof KUBERNETES_DATABASES)[number]): ExpectedKey[] {
  const { keys } = parseJson(readFixture(`kubernetes/${name}.expected.json`)) as JsonObject;
  return keys as unknown as ExpectedKey[];
}

/** Returns the stored values by revision. */
export function storedValues(path: string): Map<number, Uint8Array> {
  const values = new Map<number, Uint8Array>();
  for (const [name, row] of readDatabaseRows(path)) {
    if (!/^key\/.{34}$/.test(name)) continue;
    const { modRevision, value } = keyValue.decode(Buffer.from(row, 'latin1'));
    values.set(modRevision, value);
  }
  return values;
}

export interface KubernetesVector {
  name: string;
  value: Uint8Array;
  object: JsonObject;
}

/** Returns six objects for each of 67 kinds: one empty and five with unusual content. */
export function kubernetesVectors(): KubernetesVector[] {
  const lines = gunzipSync(readFixture('kubernetes/k8s-vectors.jsonl.gz')).toString().trim().split('\n');
  return lines.map((line) => {
    const { name, value, object } = parseJson(line) as { name: string; value: string; object: JsonObject };
    return { name, value: Buffer.from(value, 'base64'), object };
  });
}

/** Returns an object of the API version `v1`, unless `fields` has another, named after the end of its key. */
function objectAtKey(key: string, kind: string, fields: object = {}): object {
  const { namespace, name } = parseRegistryKey(`/registry/${key}`)!;
  const { metadata, ...rest } = fields as { metadata?: object };
  return { apiVersion: 'v1', kind, metadata: { name, namespace, ...metadata }, ...rest };
}

/** Values by their key below `/registry/`. A pair is a kind and further fields, a string is stored as it is, and null deletes. */
export type ObjectWrites = ReadonlyArray<
  readonly [key: string, value: string | null | readonly [string, object?]]
>;

/** Writes a backup with one revision for each write, and returns its path. */
export function writeKubeBackup(path: string, writes: ObjectWrites): string {
  writeFileSync(path, buildKubeBackup(writes));
  return path;
}

/** Returns the bytes of such a backup. */
export function buildKubeBackup(writes: ObjectWrites): Buffer {
  const records = writes.map(([key, value], at) => {
    if (value === null) return deletion(at + 2, `/registry/${key}`);
    const text = typeof value === 'string' ? value : JSON.stringify(objectAtKey(key, ...value));
    return put(at + 2, `/registry/${key}`, { value: text });
  });
  return Buffer.from(sealed(buildDatabase({ records })));
}

/** A Secret at revision 2, whose value and status are changed at revision 3. */
export const EDITED_SECRET: ObjectWrites = ['b2xk', 'bmV3'].map((password) => [
  'secrets/shop/db',
  [
    'Secret',
    {
      metadata: { uid: 'u', managedFields: [{ manager: 'helm' }] },
      data: { password },
      status: { length: password.charCodeAt(1) },
    },
  ],
]);

export const WIDGET_DEFINITION = [
  'apiextensions.k8s.io/customresourcedefinitions/widgets.example.com',
  [
    'CustomResourceDefinition',
    {
      apiVersion: 'apiextensions.k8s.io/v1',
      spec: {
        group: 'example.com',
        scope: 'Namespaced',
        names: { plural: 'widgets', kind: 'Widget', shortNames: ['wg', 'po'], categories: ['all'] },
        versions: [{ name: 'v1', served: true, storage: true }],
      },
    },
  ],
] as const;

export const WIDGET = ['Widget', { apiVersion: 'example.com/v1' }] as const;

/** Returns the JSON text `inner` within `depth` objects. */
export const nestedJson = (depth: number, inner: string): string =>
  `${'{"a":'.repeat(depth)}${inner}${'}'.repeat(depth)}`;

/** Returns the JSON of the custom resource `w` in the namespace `a`. */
export const widgetJson = (spec: string): string =>
  `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w","namespace":"a"},"spec":${spec}}`;
