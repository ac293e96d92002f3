/** The options and the result of `snapshot save`. */
import type { RecoveryBaseKind } from '../../recovery/evidence/claim.ts';
import type { HostOptions } from '../../host/find.ts';
import type { Version } from '../../store/versions.ts';
import type { ConnectionOptions } from '../../ui/connection-flags.ts';
import type { RunOptions } from '../../ui/options.ts';

/** The options of `save`. Without `dataDir` and `endpoints`, it saves the etcd of this host. */
export interface SaveOptions extends RunOptions, ConnectionOptions, HostOptions {
  /** Path of the backup, which must not exist. A name that ends in `.gz` or `.zst` is compressed. */
  output: string;
  /** Data directory of a stopped member. The options below require it. */
  dataDir?: string | undefined;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** The etcd version whose rules apply the WAL. Defaults to the version of the data. */
  targetVersion?: Version | undefined;
  /** Applies the WAL even if it belongs to another cluster than the database. */
  ignoreClusterId?: boolean | undefined;
  /** Also applies the entries that are not known to be committed. */
  keepTail?: boolean | undefined;
  /** Saves what is left, even if data is lost or may be lost. */
  acceptLoss?: boolean | undefined;
}

/** The result of `save`. */
export interface SaveResult {
  /** The data directory as given. Null for a server. */
  path: string | null;
  /** The server. Null for a data directory. */
  endpoint: string | null;
  /** Path of the backup. */
  output: string;
  /**
   * `consistent`: the cluster had this state, and the files suggest no later one. `partial`: something is lost, guessed
   * or unexplained. Null for a server.
   */
  verdict: 'consistent' | 'partial' | null;
  /** Revision of the backup. */
  revision: number;
  /** Number of live keys. Null for a data directory. */
  keyCount: number | null;
  /** Storage version that the server has reported. Null for a data directory, and before etcd 3.6. */
  storageVersion: string | null;
  /** Size of the backup before any compression. */
  sizeBytes: number;
  /** CRC of all buckets, as `status` prints it. Null for a server. */
  hash: number | null;
  /** The SHA-256 with which the backup ends, in hex. */
  sha256: string;
  /** The application of the WAL. Null for a server. */
  replay: SaveReplay | null;
  /** Losses, and other facts to consider before a restore. */
  warnings: string[];
  /** Duration of the call. */
  tookMs: number;
}

/** The application of a stopped member's WAL to its database. */
export interface SaveReplay {
  /** The verdict as a sentence. */
  summary: string;
  /** The state that the WAL was applied to. */
  baseKind: RecoveryBaseKind;
  /** Last entry that the base had applied. */
  baseIndex: number;
  /** Revision of the base. */
  baseRevision: number;
  /** Last entry that the backup has applied. */
  appliedIndex: number;
  /** Last entry of the WAL. Entries after `appliedIndex` are not known to be committed. */
  lastIndex: number;
  /** The applied entries, by their kind of request. */
  requests: RequestTally[];
  /** The entries without an effect. They failed in the cluster too. */
  rejected: RejectedRequest[];
  /** The voters whose WALs end at the backup. Null if no WAL reaches it. */
  walEnds: SaveWalEnds | null;
  /** Facts that the files cannot show. */
  limits: string[];
  /** Number of live values that no checksum and no second copy cover. Null if nothing bounds the loss. */
  unconfirmedValueCount: number | null;
}

/** The applied entries of one kind. */
export interface RequestTally {
  /** Kind of request, such as `put`. */
  kind: string;
  /** Number of entries. */
  entryCount: number;
}

/** An entry whose request has failed. */
export interface RejectedRequest {
  /** Index of the entry. */
  index: number;
  /** Kind of request, such as `put`. */
  kind: string;
  /** The error of etcd. */
  reason: string;
}

/** The evidence that the cluster had no later write. */
export interface SaveWalEnds {
  /** Number of voters whose WALs end there. */
  endedCount: number;
  /** Number of voters in the cluster. */
  voterCount: number;
  /** The entry at which they are counted, if uncommitted entries follow it. */
  commitIndex: number | null;
}
