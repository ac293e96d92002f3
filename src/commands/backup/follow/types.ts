/** The options and the status of `backup --follow`. */
import type { BackupResult } from '../take.ts';

export interface FollowOptions {
  /** Also stores what the WAL of a member commits, and runs until `signal` aborts. It needs `keep`. */
  follow?: boolean | undefined;
  /** Milliseconds between two pieces. Defaults to 10 seconds. */
  interval?: number | undefined;
  /** Milliseconds between two backups. Defaults to an hour. `keep` counts these periods. */
  backupInterval?: number | undefined;
  /** Data directory of the member to follow. Defaults to that of this host's etcd. */
  dataDir?: string | undefined;
  /** Its WAL directory, if that is outside of it. */
  walDir?: string | undefined;
  /** Receives each backup of `follow`. */
  onBackup?: ((result: BackupResult) => void) | undefined;
  /** Receives the status of `follow` after each interval. */
  onStatus?: ((status: FollowStatus) => void | Promise<void>) | undefined;
}

/** The status of a job with `follow`. */
export interface FollowStatus {
  /** Time since the moment up to which every write of the cluster can be restored from the pieces of this job. */
  lagMs: number;
  /** False while logins are enabled, and the job does not encrypt. */
  storesPieces: boolean;
  /** The last backup. Null before the first one, and if the last attempt has failed. */
  backup: BackupResult | null;
  /** Time of the last backup that was stored. */
  backupAt: string | null;
  /** Code of the error that keeps pieces or backups from being stored. */
  failure: string | null;
}
