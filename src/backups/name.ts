/**
 * The names that `backup` gives its files, such as
 * `etcd-20260302T090000.000Z-cdf818194e3a8c32-prod-r3200-k398-n7d14-s48213-5f0c9a1e.db.gz`. They sort by time. They hold
 * all that the catalog needs, so it takes neither a download nor a secret key. docs/reference/formats.md has the versions.
 */

/**
 * How the run of a backup ended. An `incomplete` one has a good database, but lacks an included file or the writes of
 * some endpoints. An `unencrypted` one is good, but S3 has not confirmed its encryption. A `damaged` or `unchecked` one
 * has not passed its check.
 */
export type BackupMark = (typeof BACKUP_MARKS)[number];
export const BACKUP_MARKS = ['good', 'incomplete', 'unencrypted', 'damaged', 'unchecked'] as const;

/** The size and the digest of the stored bytes. */
export interface Seal {
  sizeBytes: number;
  /** The start of their SHA-256, in hex. */
  digest: string;
}

export interface BackupName {
  /** Time at which the backup was requested, in milliseconds since 1970. */
  timeMs: number;
  clusterId: bigint;
  /** The job that stored it. Undefined in a name of version 1. */
  source: string | undefined;
  revision: number;
  keyCount: number;
  /** Its consistent index. Only `backup --follow` records it. */
  index?: number | undefined;
  /** The rules of its run, as `formatRules` writes them. Empty if it had none, and before version 3. */
  rules: string;
  /** Undefined before version 3. */
  seal: Seal | undefined;
  extension: `.db.${'gz' | 'zst'}` | `.${'db' | 'tar'}.${'gz' | 'zst'}.age`;
  mark: BackupMark;
}

export const NAME_START = 'etcd-';
/** The end of the name of a backup that has not passed its checks. */
export const FAILED_SUFFIX = /\.(?:damaged|unchecked)$/;
const DIGEST_DIGITS = 8;
export const SOURCE = /[\w.-]{1,63}/.source;

/** The part of a name from the revision to the extension. Before version 3, the digest is a random number. */
export const NAME_FIGURES = [
  /-r(?<revision>\d+)-k(?<keys>\d+)(?:-i(?<index>\d+))?/.source,
  /(?:(?:-(?<rules>(?:[npdwm]\d+)+))?-s(?<size>\d+))?/.source,
  /-(?<digest>[0-9a-f]{8})(?:-(?<shortfall>incomplete|unencrypted))?/.source,
].join('');

/** The time and the cluster, with which the names of backups and of pieces begin. */
export const NAME_HEAD = /^etcd-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)-(?<cluster>[0-9a-f]{16})/.source;

const NAME = new RegExp(
  [
    NAME_HEAD,
    `(?:-(?<source>${SOURCE}))?`,
    NAME_FIGURES,
    /(?<extension>\.db\.(?:gz|zst)|\.(?:db|tar)\.(?:gz|zst)\.age)(?:\.(?<failed>damaged|unchecked))?$/.source,
  ].join(''),
);

/** Returns whether a name can carry this source. */
export const isValidSource = (source: string): boolean => new RegExp(`^${SOURCE}$`).test(source);

/** Returns whether the database of a backup has passed its check. */
export const isUsable = ({ mark }: Pick<BackupName, 'mark'>): boolean =>
  mark !== 'damaged' && mark !== 'unchecked';

/** Returns the digest of a name, from the SHA-256 of the file. */
export const shortenDigest = (sha256: Uint8Array): string => sha256.toHex().slice(0, DIGEST_DIGITS);

export function formatNameStart({
  timeMs,
  clusterId,
  source,
}: Pick<BackupName, 'timeMs' | 'clusterId'> & { source: string }): string {
  const time = new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
  return NAME_START + [time, clusterId.toString(16).padStart(16, '0'), source].join('-');
}

/** Returns the time in a match of {@link NAME_HEAD}, or NaN. */
export function parseNameTime([, year, month, dayAndHour, minute, second]: RegExpExecArray): number {
  return Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${second}`);
}

export function formatBackupName(backup: BackupName & { source: string; seal: Seal }): string {
  const { revision, keyCount, index, rules, seal, extension, mark } = backup;
  const position = [`r${revision}`, `k${keyCount}`, index === undefined ? '' : `i${index}`];
  const parts = [formatNameStart(backup), ...position, rules, `s${seal.sizeBytes}`, seal.digest];
  const stem = parts.filter(Boolean).join('-');
  if (mark === 'good') return `${stem}${extension}`;
  // A backup that can be restored keeps its extension.
  return isUsable(backup) ? `${stem}-${mark}${extension}` : `${stem}${extension}.${mark}`;
}

/** Returns undefined for any name that `backup` has never written. */
export function parseBackupName(name: string): BackupName | undefined {
  const match = NAME.exec(name);
  if (!match) return undefined;
  const timeMs = parseNameTime(match);
  if (Number.isNaN(timeMs)) return undefined;
  const {
    cluster,
    source,
    revision,
    keys,
    index,
    rules = '',
    size,
    digest,
    extension,
    shortfall,
    failed,
  } = match.groups!;
  return {
    timeMs,
    clusterId: BigInt(`0x${cluster}`),
    source,
    revision: Number(revision),
    keyCount: Number(keys),
    ...(index !== undefined && { index: Number(index) }),
    rules,
    seal: size === undefined ? undefined : { sizeBytes: Number(size), digest: digest! },
    extension: extension as BackupName['extension'],
    mark: (failed ?? shortfall ?? 'good') as BackupMark,
  };
}
