/**
 * The buckets and fields of etcd's schema, and the versions that added them. Source: etcd v3.6 server/storage/schema.
 */
import type { Version } from '../versions.ts';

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

/** Fields of bucket `meta` that each version added, and that a downgrade removes. */
export const ADDED_META_FIELDS = {
  '3.4': ['consistent_index', 'scheduledCompactRev', 'finishedCompactRev'],
  '3.5': ['term', 'confState'],
  '3.6': ['storageVersion'],
  '3.7': [],
} as const satisfies Record<Version, readonly string[]>;
export const META_FIELDS = Object.values(ADDED_META_FIELDS).flat();
export type MetaField = (typeof META_FIELDS)[number];

/** Fields of bucket `cluster`. */
export const CLUSTER_VERSION = 'clusterVersion';
export const DOWNGRADE = 'downgrade';
