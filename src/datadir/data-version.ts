/** Determines the etcd version of a member's data. */
import { type SchemaState, schemaVersionOf } from '../store/schema/state.ts';
import {
  compareMinor,
  compareVersions,
  DEFAULT_VERSION,
  formatMinor,
  isProvisional,
  knownVersion,
  parseVersion,
  type Version,
  VERSIONS,
} from '../store/versions.ts';
import type { EffectiveWal } from './effective-wal.ts';

/**
 * Returns the newer of the database's schema version and cluster version. For a missing or new database, returns the
 * last cluster version in the WAL, or else `fallback`.
 */
export function detectDataVersion(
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

/**
 * Returns the version of data that is older than every known version, such as `3.2`. The last cluster version in the
 * WAL counts as well, because the database of an upgraded member can lag behind it.
 */
export function findUnsupportedVersion(
  schema: SchemaState | undefined,
  wal: Pick<EffectiveWal, 'cluster'> | undefined,
): string | undefined {
  const inWal = wal?.cluster.events.findLast((event) => event.kind === 'version')?.version;
  const versions = [schema?.clusterVersion, inWal].flatMap((mark) => parseVersion(mark ?? '') ?? []);
  const newest = versions.sort(compareMinor).at(-1);
  const hasNewerFields = schema?.term !== undefined || schema?.storageVersion !== undefined;
  if (!newest || isProvisional(newest) || hasNewerFields) return undefined;
  return compareMinor(newest, parseVersion(VERSIONS[0]!)!) < 0 ? formatMinor(newest) : undefined;
}
