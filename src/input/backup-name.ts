/**
 * The names that `backup` gives its files, such as `etcd-20260302T090000.000Z-cdf818194e3a8c32-prod-r3200-k398-5f0c9a1e.db.gz`.
 * They sort by time. They hold all that retention needs, so it takes neither a download nor a secret key.
 */
import { randomBytes } from 'node:crypto';

/**
 * How the run of a backup ended. An `incomplete` one has a good database, but lacks an included file or the writes of
 * some endpoints. A `damaged` or `unchecked` one has not passed its check.
 */
export type BackupMark = (typeof BACKUP_MARKS)[number];
export const BACKUP_MARKS = ['good', 'incomplete', 'damaged', 'unchecked'] as const;

export interface BackupName {
  /** Time at which the backup was requested, in milliseconds since 1970. */
  timeMs: number;
  clusterId: bigint;
  /** The job that stored it. Undefined in a name of version 1. */
  source: string | undefined;
  revision: number;
  keyCount: number;
  extension: '.db.gz' | '.db.gz.age' | '.tar.gz.age';
  mark: BackupMark;
}

export const NAME_START = 'etcd-';
/** The end of the name of a backup that has not passed its checks. */
export const FAILED_SUFFIX = /\.(?:damaged|unchecked)$/;
const SOURCE = /[\w.-]{1,63}/.source;
const NAME = new RegExp(
  [
    /^etcd-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)/.source,
    `-(?<cluster>[0-9a-f]{16})(?:-(?<source>${SOURCE}))?`,
    /-r(?<revision>\d+)-k(?<keys>\d+)-[0-9a-f]{8}(?:-(?<incomplete>incomplete))?/.source,
    /(?<extension>\.db\.gz|\.db\.gz\.age|\.tar\.gz\.age)(?:\.(?<failed>damaged|unchecked))?$/.source,
  ].join(''),
);

/** Returns whether a name can carry this source. */
export const isValidSource = (source: string): boolean => new RegExp(`^${SOURCE}$`).test(source);

/** Returns whether the database of a backup has passed its check. */
export const isUsable = ({ mark }: Pick<BackupName, 'mark'>): boolean =>
  mark === 'good' || mark === 'incomplete';

/** Returns a new name. Its random part keeps the names of two jobs apart. */
export function formatBackupName(backup: BackupName & { source: string }): string {
  const { timeMs, clusterId, source, revision, keyCount, extension, mark } = backup;
  const time = new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
  const cluster = clusterId.toString(16).padStart(16, '0');
  const stem = `${NAME_START}${time}-${cluster}-${source}-r${revision}-k${keyCount}-${randomBytes(4).toString('hex')}`;
  // An incomplete backup keeps its extension, because it can be restored.
  if (mark === 'incomplete') return `${stem}-${mark}${extension}`;
  return mark === 'good' ? `${stem}${extension}` : `${stem}${extension}.${mark}`;
}

/** Returns undefined for any name that `backup` has never written. */
export function parseBackupName(name: string): BackupName | undefined {
  const match = NAME.exec(name);
  if (!match) return undefined;
  const [, year, month, dayAndHour, minute, second] = match;
  const timeMs = Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${second}`);
  if (Number.isNaN(timeMs)) return undefined;
  const { cluster, source, revision, keys, extension, incomplete, failed } = match.groups!;
  return {
    timeMs,
    clusterId: BigInt(`0x${cluster}`),
    source,
    revision: Number(revision),
    keyCount: Number(keys),
    extension: extension as BackupName['extension'],
    mark: (failed ?? incomplete ?? 'good') as BackupMark,
  };
}
