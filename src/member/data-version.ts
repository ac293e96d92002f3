/** Determines the etcd version of a member's data. */
import { type SchemaState, schemaVersionOf } from '../store/schema/state.ts';
import { compareVersions, DEFAULT_VERSION, knownVersion, type Version } from '../store/versions.ts';
import type { EffectiveWal } from './effective-wal.ts';

/**
 * Returns the newer of the database's schema version and cluster version. For a missing or new database, returns the
 * last cluster version in the WAL, or else `fallback`.
 */
export function dataVersionOf(
  schema: SchemaState | undefined,
  wal: EffectiveWal | undefined,
  fallback: Version = DEFAULT_VERSION,
): Version {
  const isUsed = schema?.consistentIndex !== undefined || schema?.storageVersion !== undefined;
  const marks = isUsed
    ? [schemaVersionOf(schema), schema.clusterVersion]
    : [wal?.cluster.events.findLast((event) => event.kind === 'version')?.version];
  const versions = marks.flatMap((mark) => knownVersion(mark ?? '') ?? []);
  return versions.sort(compareVersions).at(-1) ?? fallback;
}
