/**
 * The buckets and fields of etcd's schema, and the versions that added them. Source: etcd v3.6 server/storage/schema.
 */

/** A minor version of etcd, such as `3.6`. */
export type Version = '3.4' | '3.5' | '3.6' | '3.7';
export const VERSIONS: readonly Version[] = ['3.4', '3.5', '3.6', '3.7'];

/** The buckets that every server since 3.0 creates at startup, sorted by name. */
export const BUCKETS = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const;
export type BucketName = (typeof BUCKETS)[number];

/** Fields of bucket `meta`, with the version that added each. */
export const META_FIELDS = {
  consistent_index: '3.4',
  term: '3.5',
  confState: '3.5',
  storageVersion: '3.6',
  scheduledCompactRev: '3.4',
  finishedCompactRev: '3.4',
} as const satisfies Record<string, Version>;
export type MetaField = keyof typeof META_FIELDS;

/** Fields of bucket `cluster`. */
export const CLUSTER_VERSION = 'clusterVersion';
export const DOWNGRADE = 'downgrade';

/** Returns a negative number, zero or a positive number as `a` is older than, equal to or newer than `b`. */
export function compareVersions(a: Version, b: Version): number {
  return VERSIONS.indexOf(a) - VERSIONS.indexOf(b);
}

/** Returns the minor version of a text such as `3.6.0` or `3.6`, if this build knows it. */
export function knownVersion(text: string): Version | undefined {
  const match = /^(\d+\.\d+)(?:\.\d+.*)?$/.exec(text);
  return VERSIONS.find((version) => version === match?.[1]);
}
