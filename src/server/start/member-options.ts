/** Options and results for opening a member's directory. */
import type { Disk } from '../../base/fs/disk.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { Member } from '../../format/proto/member-json.ts';
import type { MemberPaths } from '../../datadir/paths.ts';
import type { Applier, ApplierOptions } from '../../store/apply/applier.ts';
import type { DurableBackend } from '../../store/backend/backend.ts';
import type { EngineName } from '../../store/backend/engine-name.ts';
import type { SupportedVersion, Version } from '../../store/versions.ts';
import type { BoltOptions } from '../backend/bolt.ts';
import type { ServerLog } from '../log.ts';
import type { LogStats, RaftLog } from '../raft-log/raft-log.ts';
import type { RequestIds } from './request-ids.ts';

export interface OpenMemberOptions {
  dataDir: string;
  /** WAL directory. Defaults to the one inside the data directory. */
  walDir?: string | undefined;
  name: string;
  advertiseClientUrls: readonly string[];
  /** Returns the initial member. Called only for a new directory. */
  firstMember: () => Promise<{ clusterId: bigint; member: Member }>;
  /** Returns the applier's options, such as the minimum lease TTL and the quota check. */
  applying?: ((backend: DurableBackend) => Omit<ApplierOptions, 'hasTerm'>) | undefined;
  /** Version whose encoding is written. Defaults to the directory's version, or 3.6 for a new directory. */
  emulate?: SupportedVersion | undefined;
  /** Whether to turn the member into a single-member cluster (`--force-new-cluster`). */
  isForcedNew?: boolean | undefined;
  /** Whether to accept a WAL whose cluster id differs from that of the database. */
  ignoreClusterId?: boolean | undefined;
  disk: Disk;
  pacer: Pacer;
  log: ServerLog;
  /** Storage engine. Defaults to the directory's engine, or bolt for a new directory. */
  engine?: EngineName | undefined;
  /** Overrides the function that opens the backend. */
  openBackend?: ((disk: Disk, path: string, options: BoltOptions) => Promise<DurableBackend>) | undefined;
  nowMs?: (() => number) | undefined;
  /** How long to wait for a lock held by another process; 0 waits indefinitely. Defaults to a single attempt. */
  lockTimeoutMs?: number | undefined;
  /** Whether to continue if the host does not support file locks. */
  noLock?: boolean | undefined;
  segmentBytes?: number | undefined;
  snapshotsMax?: number | undefined;
  walsMax?: number | undefined;
  stats?: LogStats | undefined;
}

/**
 * A member that is ready for new entries: its WAL is applied and its term has started. An unfinished compaction may
 * remain in `applier.keys.pending`.
 */
export interface StartedMember {
  backend: DurableBackend;
  applier: Applier;
  log: RaftLog;
  identity: { memberId: bigint; clusterId: bigint; name: string };
  /** Term for new entries. */
  term: number;
  /** Index of the last WAL entry, which is committed and applied. */
  lastIndex: number;
  /** Index of the newest raft snapshot that a server would start from, or 0. */
  snapshotIndex: number;
  confState: { voters: bigint[]; learners: bigint[] };
  /** Version whose encoding is written. 3.4 and 3.5 use the same encoding. */
  version: Version;
  /** Stored cluster version, such as `3.6.0`. */
  clusterVersion: string | undefined;
  isNew: boolean;
  /** Whether a torn write at the end of the WAL was repaired. */
  isRepaired: boolean;
  requestIds: RequestIds;
}

export interface OpenedMember extends StartedMember {
  paths: MemberPaths;
  /** Commits, closes all files and unlocks the directory. */
  release(): Promise<void>;
}
