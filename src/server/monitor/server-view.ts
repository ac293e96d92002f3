/** A live, read-only view of a running server for metrics and HTTP endpoints. No property is cached. */
import type { KeyTally } from '../../store/mvcc/key-change.ts';
import type { LeaseCounts } from '../lessor.ts';

/** An alarm that restricts the server's operations. */
export interface ActiveAlarm {
  memberId: bigint;
  /** Name as in `AlarmType`. */
  type: 'NOSPACE' | 'CORRUPT';
}

export interface ServerView {
  readonly memberId: bigint;
  /** Emulated etcd release, such as `3.6.18`. */
  readonly serverVersion: string;
  /** Cluster version, such as `3.6.0`. Undefined until the version has been decided. */
  readonly clusterVersion: string | undefined;
  /** Storage version, such as `3.6.0`. Undefined if none is stored, as in etcd 3.5 and earlier. */
  readonly storageVersion: string | undefined;
  readonly term: number;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  /** Revision of the last compaction, or -1 if the store was never compacted. */
  readonly compactRevision: number;
  /** Number of live keys. */
  readonly keyCount: number;
  /** Counters of key requests. */
  readonly tally: Readonly<KeyTally>;
  readonly leases: Readonly<LeaseCounts>;
  readonly watcherCount: number;
  /** Number of unsynced watchers. */
  readonly slowWatcherCount: number;
  readonly databaseBytes: number;
  readonly databaseInUseBytes: number;
  /** Maximum database size in bytes. Negative if there is no limit. */
  readonly quotaBytes: number;
  readonly authRevision: number;
  readonly alarms: readonly ActiveAlarm[];
  /**
   * Reads an arbitrary key as a client would, and throws the error that a client would get. Unless the read is
   * serializable, all acknowledged writes must have been applied.
   */
  read(options: { isSerializable: boolean }): Promise<void>;
}
