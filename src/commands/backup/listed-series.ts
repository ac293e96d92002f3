/** A series in the results of `backup ls` and `backup prune`. */
import type { Series, StoredBackup } from '../../backups/catalog.ts';
import type { BackupMark } from '../../backups/name.ts';
import type { KeepReason, Retention } from '../../backups/retention.ts';
import { formatId } from '../../format/ids.ts';

/** A file that `backup` has stored. */
export interface ListedSeriesBackup {
  /** Path or URL. */
  path: string;
  /** Time in its name. */
  takenAt: string;
  /** Id of the cluster at that time. */
  clusterId: string;
  /** Revision of the backup. */
  revision: number;
  /** Number of live keys. */
  keyCount: number;
  /** Size of the file. Null if it cannot be examined. */
  sizeBytes: number | null;
  /** How its run ended, or `damaged` if the file contradicts its name. */
  state: BackupMark;
  /** The part of the name that was compared with the file: the size, or the digest too. Null for a name of an earlier release, which has neither. */
  compared: 'size' | 'digest' | null;
  /** The rules of its run, such as `n7d14`. Null if the name has none. */
  rules: string | null;
  /** The reasons why it stays. If there is none, the rules would prune it. */
  keptFor: KeepReason[];
}

/** Two consecutive backups, between which the revision fell, or more than half of the keys went. */
export interface ListedFall {
  /** Path of the earlier one. */
  earlierPath: string;
  /** Path of the later one. */
  laterPath: string;
  /** Whether the data is not back, and the later backups cover less than seven days. */
  open: boolean;
}

/** The backups of one source. If two clusters share a source, each has a series. */
export interface ListedSeries {
  /** The id that the cluster had last. */
  clusterId: string;
  /** The job that stored them. Null for the names of releases before 0.3.0, unless one job has continued them. */
  source: string | null;
  /** The backups, the oldest first. */
  backups: ListedSeriesBackup[];
  /** The newest usable backup that is not dated in the future. */
  newestBackup: ListedSeriesBackup | null;
  /** The falls, the oldest first. */
  falls: ListedFall[];
}

function findCompared({ seal, sizeBytes, digest }: StoredBackup): ListedSeriesBackup['compared'] {
  if (!seal || sizeBytes === undefined) return null;
  return digest === undefined ? 'size' : 'digest';
}

export function toListedSeries(series: Series, retention: Retention): ListedSeries {
  const backups = series.backups.map((backup): ListedSeriesBackup => ({
    path: backup.path,
    takenAt: new Date(backup.timeMs).toISOString(),
    clusterId: formatId(backup.clusterId),
    revision: backup.revision,
    keyCount: backup.keyCount,
    sizeBytes: backup.sizeBytes ?? null,
    state: backup.mark,
    compared: findCompared(backup),
    rules: backup.rules || null,
    keptFor: retention.get(backup)!,
  }));
  return {
    clusterId: formatId(series.clusterId),
    source: series.source ?? null,
    backups,
    newestBackup: backups.find(({ path }) => path === series.newest?.path) ?? null,
    falls: series.falls.map((fall) => ({
      earlierPath: fall.before.path,
      laterPath: fall.after.path,
      open: fall === series.openFall,
    })),
  };
}
