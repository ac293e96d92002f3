/**
 * Plans schema migrations between minor versions, as ordered and reversible bucket edits. Performs no I/O. The
 * `upstream` texts are the messages that etcdutl prints. Source: etcd v3.7 server/storage/schema/migration.go,
 * schema.go.
 */
import { UnsupportedError } from '../../errors.ts';
import type { BucketEdit, Edits } from '../rewrite.ts';
import {
  formatFull,
  formatMinor,
  type MinorVersion,
  NEWEST_VERSION,
  parseVersion,
  SUPPORTED_VERSIONS,
  traitsOf,
  type Version,
} from '../versions.ts';
import { ADDED_META_FIELDS, type BucketName, type MetaField } from './buckets.ts';
import type { SchemaState } from './state.ts';

/** One step to an adjacent minor version. */
export interface SchemaStep {
  to: MinorVersion;
  edits: Edits;
}

/** Returns the schema version. Throws `migrate.unsupported` for 3.4, which stores neither a version nor a term. */
export function detectSchema(state: SchemaState, file: string): MinorVersion {
  const stored = state.storageVersion === undefined ? undefined : parseVersion(state.storageVersion);
  if (stored) return stored;
  if ((state.term ?? 0) > 0) return parseVersion('3.5')!;
  throw new UnsupportedError('migrate.unsupported', `${file} carries no term: missing term information`, {
    where: { file },
    hint: 'the data is of etcd 3.4 or older: start etcd 3.5 on it once, stop it, then migrate',
    upstream: 'missing term information',
  });
}

/** Returns the steps from one schema to another; none if they are equal. Throws `migrate.unsupported`. */
export function planMigration(from: MinorVersion, to: MinorVersion): SchemaStep[] {
  if (from.major !== to.major) throw unplannable('changing major storage version is not supported');
  const steps: SchemaStep[] = [];
  for (let at = from; at.minor !== to.minor;) {
    const isUpgrade = at.minor < to.minor;
    const next = { major: at.major, minor: at.minor + (isUpgrade ? 1 : -1) };
    const higher = isUpgrade ? next : at;
    const version = SUPPORTED_VERSIONS.find((known) => known === formatMinor(higher));
    if (!version) throw unplannable(`version "${formatFull(higher)}" is not supported`);
    steps.push({ to: next, edits: stepEdits(ADDED_META_FIELDS[version], next, isUpgrade) });
    at = next;
  }
  return steps;
}

function unplannable(reason: string): UnsupportedError {
  const message = `cannot create migration plan: ${reason}`;
  const known = `${SUPPORTED_VERSIONS.slice(0, -1).join(', ')} and ${NEWEST_VERSION}`;
  return new UnsupportedError('migrate.unsupported', message, {
    hint: `this build knows the schemas of etcd ${known}`,
  });
}

/** Returns the edits of one step. An upgrade sets only the storage version; the server writes the other fields. */
function stepEdits(fields: readonly MetaField[], next: MinorVersion, isUpgrade: boolean): Edits {
  const edits: Edits = new Map();
  if (!isUpgrade) for (const key of fields) setRow(edits, 'meta', key, undefined);
  return traitsOf(next).hasStorageVersion ? mergeEdits(edits, storageVersionEdits(next)) : edits;
}

/** Returns edits that set the storage version unconditionally, or remove it for a version before 3.6. */
export function storageVersionEdits(version: MinorVersion): Edits {
  const edits: Edits = new Map();
  const value = traitsOf(version).hasStorageVersion ? Buffer.from(formatFull(version)) : undefined;
  setRow(edits, 'meta', 'storageVersion', value);
  return edits;
}

/** Sets a row, or deletes it if `value` is undefined. */
export function setRow(edits: Edits, bucket: BucketName, key: string, value: Uint8Array | undefined): void {
  const edit: BucketEdit = edits.getOrInsert(bucket, {});
  edit.rows ??= new Map();
  edit.rows.set(key, value);
}

/** Merges edits. Later ones take precedence. */
export function mergeEdits(...parts: readonly Edits[]): Edits {
  const merged: Edits = new Map();
  for (const part of parts) {
    for (const [bucket, { clear, rows }] of part) {
      const before = clear ? undefined : merged.get(bucket);
      const isCleared = clear || before?.clear;
      merged.set(bucket, {
        ...(isCleared ? { clear: true } : {}),
        rows: new Map([...(before?.rows ?? []), ...(rows ?? [])]),
      });
    }
  }
  return merged;
}

/** Returns the merged edits of all steps. */
export function editsOf(steps: readonly SchemaStep[]): Edits {
  return mergeEdits(...steps.map(({ edits }) => edits));
}

/** Returns the rows of bucket `meta` that change between two known versions. An undefined value deletes the row. */
export function schemaEdits(from: Version, to: Version): ReadonlyMap<string, Uint8Array | undefined> {
  return editsOf(planMigration(parseVersion(from)!, parseVersion(to)!)).get('meta')?.rows ?? new Map();
}
