/** Determines the etcd version of a member's data. */
import { type Finding, throwDamage } from '../errors.ts';
import { type SchemaState, schemaVersionOf } from '../store/schema/state.ts';
import {
  compareMinor,
  compareVersions,
  DEFAULT_VERSION,
  formatMinor,
  isFutureVersion,
  isProvisional,
  knownVersion,
  NEWEST_VERSION,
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

type StoredVersions = Pick<SchemaState, 'storageVersion' | 'clusterVersion'>;

/**
 * Returns a finding for the data of an etcd that is newer than this build, whose rules are unknown. An upgrade reaches
 * the WAL first, then the cluster version of the database, and then its storage version.
 */
export function newerVersionFinding(
  schema: StoredVersions | undefined,
  wal: Pick<EffectiveWal, 'cluster'> | undefined,
  file: string,
): Finding | undefined {
  const found = (mark: string, bucket?: string): Finding => ({
    code: 'schema.unsupported',
    severity: 'fatal',
    where: { file, ...(bucket && { bucket }) },
    message: `${mark} is not known to this build`,
    hint: 'use a newer etcdkit',
  });
  const { storageVersion, clusterVersion } = schema ?? {};
  if (isFutureVersion(storageVersion)) return found(`storage version ${storageVersion}`, 'meta');
  // A row has no checksum. Beside an older storage version, such a cluster version is damage.
  if (knownVersion(storageVersion ?? '') === NEWEST_VERSION && isFutureVersion(clusterVersion))
    return found(`cluster version ${clusterVersion}`, 'cluster');
  const inWal = wal?.cluster.events.findLast((event) => event.kind === 'version');
  if (!inWal || !isFutureVersion(inWal.version)) return undefined;
  return found(`cluster version ${inWal.version} in entry ${inWal.index} of the WAL`);
}

/** Throws `schema.unsupported` for the data of an etcd that is newer than this build. */
export function assertNotNewer(...data: Parameters<typeof newerVersionFinding>): void {
  const finding = newerVersionFinding(...data);
  if (finding) throwDamage(finding);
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
