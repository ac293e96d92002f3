/**
 * The names that `backup` gives its files, such as `etcd-20260302T090000.000Z-cdf818194e3a8c32-r3200-i3210-o2x9c1e-5f0c9a1e.db.gz`.
 * They sort by time. They describe the cluster and its history, so that pruning needs neither a download nor a secret key.
 */
import { randomBytes } from 'node:crypto';

export interface BackupName {
  /** Time at which the backup was requested, in milliseconds since 1970. */
  timeMs: number;
  clusterId: bigint;
  revision: number;
  /** Consistent index. */
  index?: number | undefined;
  /** Revision and hex digest of the oldest record. */
  oldest?: { revision: number; digest: string } | undefined;
}

export const NAME_START = 'etcd-';
/** The end of the name of a backup that has not passed its checks. */
export const FAILED_SUFFIX = /\.(?:damaged|unchecked|disputed)$/;
const NAME =
  /^etcd-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)-([0-9a-f]{16})-r(\d+)(?:-i(\d+))?(?:-o(\d+)x([0-9a-f]+))?-[0-9a-f]{8}\.db\.gz(?:\.age)?$/;

/** Returns a new name. Its random part keeps the names of two jobs apart. */
export function formatBackupName(
  { timeMs, clusterId, revision, index, oldest }: BackupName,
  isEncrypted: boolean,
): string {
  const time = new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
  const cluster = clusterId.toString(16).padStart(16, '0');
  const suffix = isEncrypted ? '.db.gz.age' : '.db.gz';
  const marks = (index ? `-i${index}` : '') + (oldest ? `-o${oldest.revision}x${oldest.digest}` : '');
  return `${NAME_START}${time}-${cluster}-r${revision}${marks}-${randomBytes(4).toString('hex')}${suffix}`;
}

/** Returns undefined for any name that {@link formatBackupName} does not return. */
export function parseBackupName(name: string): BackupName | undefined {
  const [, year, month, dayAndHour, minute, second, cluster, revision, index, oldest, digest] =
    NAME.exec(name) ?? [];
  const timeMs = Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${second}`);
  if (cluster === undefined || Number.isNaN(timeMs)) return undefined;
  return {
    timeMs,
    clusterId: BigInt(`0x${cluster}`),
    revision: Number(revision),
    ...(index && { index: Number(index) }),
    ...(digest && { oldest: { revision: Number(oldest), digest } }),
  };
}
