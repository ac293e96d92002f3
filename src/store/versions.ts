/**
 * The etcd versions that this build knows, and how their files differ. Code tests a trait, never a version number.
 * Differences that concern one topic are in a `Record<Version, …>` beside that topic. To add a version, extend
 * {@link Version} and add a row to each table that the compiler reports.
 */

/** A minor version of etcd, such as `3.6`. */
export type Version = '3.4' | '3.5' | '3.6' | '3.7';

/** A version that can be emulated, matched by `--compat`, and chosen as the target of a migration. */
export type SupportedVersion = Exclude<Version, '3.4'>;

export interface Traits {
  /** Version that serves and migrates data of this version. */
  supportedAs: SupportedVersion;
  /** Release of `supportedAs` that etcdkit was compared against, and that it reports. */
  release: string;
  /** Whether bucket `meta` holds the term and the `confState`, and WAL snapshot records hold the `confState`. */
  storesTerm: boolean;
  /** Whether the small buckets, such as `members` and `cluster`, match the consistent index. */
  keepsBucketsCurrent: boolean;
  /** Whether every release writes the start of a member to its row. etcd 3.5.19 never updated a row. */
  updatesMemberRows: boolean;
  /** Whether bucket `meta` holds the storage version. */
  hasStorageVersion: boolean;
  /** Whether a cluster of this version stores the remaining TTL of leases. */
  storesCheckpoints: boolean;
  /** Whether the members and the cluster version are read from the v2 store and set by v2 requests. */
  usesV2Store: boolean;
  /** Whether the server starts from a .snap file. Otherwise, it reads only the WAL and the database. */
  readsSnapFile: boolean;
  /** Whether the server refuses to start with more learners than `--max-learners`. */
  limitsLearners: boolean;
  /** Whether the protobuf library rejects strings that are not UTF-8. */
  requiresUtf8: boolean;
  /** Encoding of protobuf fields whose value is zero. proto2 allows omitting them. */
  zeros: 'write' | 'omit';
}

/** Traits of each version, oldest first. */
export const TRAITS: Readonly<Record<Version, Traits>> = {
  '3.4': {
    supportedAs: '3.5',
    release: '3.5.37',
    storesTerm: false,
    keepsBucketsCurrent: false,
    updatesMemberRows: true,
    hasStorageVersion: false,
    storesCheckpoints: false,
    usesV2Store: true,
    readsSnapFile: true,
    limitsLearners: false,
    requiresUtf8: false,
    zeros: 'write',
  },
  '3.5': {
    supportedAs: '3.5',
    release: '3.5.37',
    storesTerm: true,
    keepsBucketsCurrent: true,
    updatesMemberRows: false,
    hasStorageVersion: false,
    storesCheckpoints: false,
    usesV2Store: true,
    readsSnapFile: true,
    limitsLearners: false,
    requiresUtf8: false,
    zeros: 'write',
  },
  '3.6': {
    supportedAs: '3.6',
    release: '3.6.18',
    storesTerm: true,
    keepsBucketsCurrent: true,
    updatesMemberRows: true,
    hasStorageVersion: true,
    storesCheckpoints: true,
    usesV2Store: false,
    readsSnapFile: true,
    limitsLearners: true,
    requiresUtf8: false,
    zeros: 'write',
  },
  '3.7': {
    supportedAs: '3.7',
    release: '3.7.5',
    storesTerm: true,
    keepsBucketsCurrent: true,
    updatesMemberRows: true,
    hasStorageVersion: true,
    storesCheckpoints: true,
    usesV2Store: false,
    readsSnapFile: false,
    limitsLearners: true,
    requiresUtf8: true,
    zeros: 'omit',
  },
};

export const VERSIONS = Object.keys(TRAITS) as readonly Version[];
export const SUPPORTED_VERSIONS: readonly SupportedVersion[] = VERSIONS.filter(isSupportedVersion);
export const NEWEST_VERSION = VERSIONS.at(-1)!;
/** Version of a new data directory, and of data that does not record its version. */
export const DEFAULT_VERSION: SupportedVersion = '3.6';

export function isSupportedVersion(version: Version): version is SupportedVersion {
  return TRAITS[version].supportedAs === version;
}

/** Returns a negative number, zero or a positive number as `a` is older than, equal to or newer than `b`. */
export function compareVersions(a: Version, b: Version): number {
  return VERSIONS.indexOf(a) - VERSIONS.indexOf(b);
}

/** Returns the minor version of a text such as `3.6.0` or `3.6`, if this build knows it. */
export function knownVersion(text: string): Version | undefined {
  const match = /^(\d+\.\d+)(?:\.\d+.*)?$/.exec(text);
  return VERSIONS.find((version) => version === match?.[1]);
}

/** A version as stored or requested, which this build may not know. etcd always stores patch 0. */
export interface MinorVersion {
  major: number;
  minor: number;
}

/** Formats a version as `3.6`. */
export function formatMinor({ major, minor }: MinorVersion): string {
  return `${major}.${minor}`;
}

/** Formats a version as `3.6.0`, the form used in buckets and requests. */
export function formatFull(version: MinorVersion): string {
  return `${formatMinor(version)}.0`;
}

/** Returns the minor version of `3.6`, `3.6.0` or `3.6.0-rc.1`, or undefined if `text` is not a version. */
export function parseVersion(text: string): MinorVersion | undefined {
  const found = /^(\d{1,9})\.(\d{1,9})(?:\.\d+(?:[-+].*)?)?$/.exec(text);
  return found ? { major: Number(found[1]), minor: Number(found[2]) } : undefined;
}

/** Returns a negative number, zero or a positive number as `a` is older than, equal to or newer than `b`. */
export function compareMinor(a: MinorVersion, b: MinorVersion): number {
  return a.major - b.major || a.minor - b.minor;
}

/** Returns whether a text names a later version than this build knows, of the same or the next major version. */
export function isFutureVersion(text: string | undefined): boolean {
  const version = parseVersion(text ?? '');
  const newest = parseVersion(NEWEST_VERSION)!;
  return version !== undefined && compareMinor(version, newest) > 0 && version.major <= newest.major + 1;
}

/** Returns whether a release such as `3.7.1` precedes `first`, a release of the same minor version. */
export function isEarlierPatch(release: string, first: string): boolean {
  const readPatch = (text: string): number => Number.parseInt(text.split('.')[2] ?? '0', 10);
  return readPatch(release) < readPatch(first);
}

/** Returns the known version whose rules apply to `version`. Beyond the table, that is the oldest or the newest. */
export function nearestVersion(version: MinorVersion): Version {
  return VERSIONS.find((known) => compareMinor(version, parseVersion(known)!) <= 0) ?? NEWEST_VERSION;
}

/** Returns the traits of the nearest known version. */
export function traitsOf(version: MinorVersion): Traits {
  return TRAITS[nearestVersion(version)];
}

/** Returns whether a cluster version is the one that a new cluster has until all of its members have connected. */
export const isProvisional = (version: MinorVersion | undefined): boolean => version?.minor === 0;
