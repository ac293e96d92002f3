/** The options, the preview and the result of `kv restore`. */
import type { ConnectionOptions } from '../../ui/connection-flags.ts';
import type { OptionalHostOptions } from '../../host/options.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';

/** The options of `kvRestore`. It needs `endpoints` or `host`. */
export interface KvRestoreOptions extends RunOptions, ConnectionOptions, OptionalHostOptions {
  /** Selects all keys that begin with the key. An empty key then selects all keys. */
  prefix?: boolean | undefined;
  /** Exclusive end of a range that starts at the key. */
  rangeEnd?: string | undefined;
  /** Writes the keys under this prefix, in place of the selected one. It needs `prefix`. */
  toPrefix?: string | undefined;
  /**
   * Also deletes the keys under the target prefix that the input lacks, except those with a lease. It needs `prefix`, and
   * implies the condition `unchanged`.
   */
  deleteExtra?: boolean | undefined;
  /** Revision at which the input is read. Defaults to the latest. */
  rev?: number | undefined;
  /** Point at which the input is read: a revision, a time, `index:N` or `before-delete:KEY`. */
  until?: string | number | Date | undefined;
  /** A backup, a folder or an `s3://` prefix. A compacted point is rebuilt from it, and from the WAL of the input. */
  backups?: string | undefined;
  /** Condition for writing a key: it is `absent` (the default), it is `unchanged` since `previewRev`, or `any` for none. */
  if?: 'absent' | 'unchanged' | 'any' | undefined;
  /**
   * Revision of the cluster at a reviewed dry run. A key that has changed since is not written. The condition
   * `unchanged` requires it for writing, and `any` rejects it.
   */
  previewRev?: number | undefined;
  /** The `previewId` of that dry run. The call fails for another cluster, or for other keys to restore or delete. */
  previewId?: string | undefined;
  /** Treatment of keys that have a lease. Required if any of them is to be written. */
  leases?: 'recreate' | 'drop' | undefined;
  /** Private file to which the writes, the replaced values and the new leases are appended. Defaults to `kv-restore.jsonl`. */
  record: string;
  /** Compares the keys with the cluster, but writes nothing. */
  dryRun?: boolean | undefined;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** Receives the preview before anything is written. */
  onPreview?: ((preview: KvRestorePreview) => void) | undefined;
}

/**
 * The action for one key. `same`: the cluster has this value. `keep`: the condition `absent` protects the live key.
 * `conflict`: the key has changed since the reviewed preview. `skip`: the key belongs to a lock or an election.
 * `delete`: the input lacks the key. `leave`: the input lacks it, but it has a lease.
 */
export type KeyAction = 'create' | 'overwrite' | 'keep' | 'conflict' | 'same' | 'skip' | 'delete' | 'leave';

/**
 * The reason why a key does not have its value. `conflict`: another client changed it, and this run did not write it.
 * `too-large`: the server rejected the request. `expired`: its new lease has ended. `lost`: the cluster acknowledged
 * the write, but has an older state.
 */
export type MissReason = 'conflict' | 'too-large' | 'expired' | 'lost';

/** A selected key. */
export interface NamedKey {
  /** The key as UTF-8, in which invalid bytes are replaced. */
  key: string;
  /** The exact key. */
  keyBase64: string;
}

/** A key in a preview. */
export interface PreviewedKey extends NamedKey {
  /** The planned action. */
  action: KeyAction;
}

/** A key that was not restored, or not deleted. */
export interface MissedKey extends NamedKey {
  /** The reason for that. */
  reason: MissReason;
}

/** The comparison of the selected keys with the cluster, before any write. */
export interface KvRestorePreview {
  /** The input as given. */
  path: string;
  /** The members of the cluster that were given. */
  endpoints: string[];
  /** Revision at which the input was read. */
  sourceRevision: number;
  /** Revision of the cluster at the comparison. */
  clusterRevision: number;
  /** Number of keys to write that are absent in the cluster. */
  createCount: number;
  /** Number of keys to write that differ in the cluster. */
  overwriteCount: number;
  /** Number of keys to delete. */
  deleteCount: number;
  /** Number of keys that differ in the cluster, and stay as they are. */
  keepCount: number;
  /** Number of keys that have changed since the reviewed preview. */
  conflictCount: number;
  /** Number of keys that are equal in the cluster. */
  sameCount: number;
  /** Number of keys of locks and elections, which are never written. */
  skipCount: number;
  /**
   * Number of live keys under the target prefix that the input lacks, and that are left as they are. Null without `prefix`, or if
   * the user may not read the whole range.
   */
  extraCount: number | null;
  /** Number of keys to write that have a lease. */
  leasedCount: number;
  /** Number of keys to write that are Kubernetes objects. */
  kubernetesCount: number;
  /** Every key that is kept, skipped, deleted or left, and the first ten keys of each other action except `same`. */
  previewedKeys: PreviewedKey[];
}

/** The result of `kvRestore`. */
export interface KvRestoreResult extends KvRestorePreview, Warned {
  /** Whether this was a dry run. */
  dryRun: boolean;
  /** Whether the keys were restored, and none is missed. */
  complete: boolean;
  /** Number of keys that were written. */
  writtenCount: number;
  /** Number of keys that were deleted. */
  deletedCount: number;
  /** Revision of the last write. */
  revision: number | null;
  /** Number of keys of the input that had its value in the final read. */
  equalCount: number;
  /** Number of keys that a client changed or deleted after this run wrote or deleted them. */
  changedCount: number;
  /** All other keys, except those that the preview names as kept, skipped or left. */
  missedKeys: MissedKey[];
  /** Path of the record. Null after a dry run. */
  record: string | null;
  /** After a dry run, the `previewRev` for the real run. Null if the condition is `any`. */
  previewRev: number | null;
  /** After a dry run, the `previewId` for the real run. */
  previewId: string | null;
  /** The time that `until` names. */
  untilAt: string | null;
  /** After a dry run on the command line, the command for the real run. */
  next: string[];
  /** Lines to read before running that command. */
  notes: string[];
}
