/** The result of `verify --recursive`. It keeps a few figures of each folder, and no report of a backup. */
import type { BackupState } from './states.ts';

/** The folders of backups below the inputs. */
export interface VerifiedFleet {
  /** The shard that was checked, such as `0/4`. */
  shard: string | null;
  /** Number of folders in all shards. */
  foundCount: number;
  /** The folders of this shard, in the order of the check. */
  series: VerifiedSeries[];
}

/** The backups in one folder. */
export interface VerifiedSeries {
  /** Path or URL of the folder. */
  path: string;
  /** The worst state of its backups, or `too-old` if all are good and the newest exceeds the maximum age. */
  verdict: BackupState | 'changed' | 'too-old';
  /** Time of the end of its check. */
  checkedAt: string;
  /** Number of good backups. */
  goodCount: number;
  /** The other backups, worst first. If the folder has no backup or is unreadable, it is the only item. */
  failures: SeriesFailure[];
  /** Number of entries that were not checked. */
  skippedCount: number;
  /** Time of the newest backup. With a maximum age, it is that of the last write of Kubernetes, if that is earlier. */
  newestAt: string | null;
  /** The same time of the newest good backup. */
  newestGoodAt: string | null;
  /** Size of that file. */
  sizeBytes: number | null;
  /** Its revision. */
  revision: number | null;
  /** Whether that revision is above that of the good backup before it. */
  advanced: boolean | null;
  /** Whether there is a maximum age, and the newest backup, or the last write of Kubernetes in it, exceeds it. */
  tooOld: boolean;
  /** Names of the alarms in its backups, such as `NOSPACE`. */
  alarms: string[];
  /** Doubts about the folder. They do not change the verdict. */
  warnings: string[];
}

/** A backup that is not good. */
export interface SeriesFailure {
  /** Path or URL of the backup. */
  path: string;
  /** The outcome of its check. */
  state: BackupState;
  /** The first finding, with its code. */
  reason: string;
}
