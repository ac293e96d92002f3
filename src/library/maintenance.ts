/** The functions that rewrite a database, or write keys to a cluster. */
import * as keys from '../ops/cluster/restore-keys.ts';
import * as conversion from '../ops/maintenance/convert.ts';
import * as defrag from '../ops/maintenance/defrag.ts';
import * as edit from '../ops/maintenance/edit.ts';
import { parseChanges } from '../ops/maintenance/edit/change-flags.ts';
import * as migration from '../ops/maintenance/migrate.ts';
import { parseTarget } from '../ops/maintenance/migrate/plan.ts';
import { defragTargetOf } from '../ops/maintenance/defrag-target.ts';
import type { SupportedVersion } from '../store/versions.ts';
import {
  type CallContext,
  contextOf,
  type CommonOptions,
  listOf,
  lockTimeoutOf,
  type MemberOptions,
  type PointOptions,
  required,
  scanRangeOfKey,
  serverOf,
  type ConnectOptions,
  untilOf,
} from './options.ts';
import { assertCall } from './schemas.ts';

/** The flags of `defrag`. A data directory is replaced by default. A file needs `output` or `inPlace`. */
export interface DefragOptions extends CommonOptions {
  /** Path of the new database. */
  output?: string | undefined;
  /** Replaces the input after the result has been verified. */
  inPlace?: boolean | undefined;
  /** Reports the result without writing it. */
  dryRun?: boolean | undefined;
}

/** Rewrites a database without its free space. Sizes are in bytes. Throws `CorruptError`, and `RefusedError` if etcd runs on it. */
export async function defragment(
  input: string,
  options: DefragOptions = {},
  context: CallContext = {},
): Promise<defrag.DefragReport> {
  assertCall('defragment', [input], options, context);
  const own = { timeoutMs: lockTimeoutOf(options), isDryRun: options.dryRun ?? false };
  return await defrag.defragment(defragTargetOf(input, options), own, contextOf(options, context));
}

/** The flags of `edit`. At least one change is required. */
export interface EditDatabaseOptions extends MemberOptions {
  /** Path of the new backup. A dry run needs none. */
  output?: string | undefined;
  /** Drops the history before this revision, or with `true` all of it. */
  compact?: number | boolean | undefined;
  /** Keys to delete. */
  delete?: string | readonly string[] | undefined;
  /** Prefixes whose keys to delete. */
  deletePrefix?: string | readonly string[] | undefined;
  /** Clears all alarms. */
  disarm?: boolean | undefined;
  /** Ids in hex of the leases to revoke, or `expired`. */
  revokeLease?: string | readonly string[] | undefined;
  /** Turns authentication off. */
  auth?: 'disable' | undefined;
  /** A user and the new password. */
  password?: { user: string; password: string } | undefined;
  /** Edits a member even if the result may lack writes. */
  acceptLoss?: boolean | undefined;
  /** Reports the result without writing it. */
  dryRun?: boolean | undefined;
}

/**
 * Writes a changed backup of a backup or a stopped member. The result starts a new history, so all members must be
 * restored from it. Throws `edit.rejected`, `CorruptError`, and `recover.loss` unless `acceptLoss` is set.
 */
export async function editDatabase(
  input: string,
  options: EditDatabaseOptions,
  context: CallContext = {},
): Promise<edit.EditReport> {
  assertCall('editDatabase', [input], options, context);
  const { output, walDir, compact, password, dryRun: isDryRun, acceptLoss: acceptsLoss } = options;
  const changes = parseChanges({
    compact: compact === true ? 'latest' : compact === false ? undefined : compact?.toString(),
    delete: listOf(options.delete),
    'delete-prefix': listOf(options.deletePrefix),
    'revoke-lease': listOf(options.revokeLease),
    disarm: options.disarm ?? false,
    auth: options.auth,
    password: password?.user,
  });
  return await edit.editDatabase(
    input,
    { changes: { ...changes, password }, output, walDir, isDryRun, acceptsLoss },
    contextOf(options, context),
  );
}

/** The flags of `migrate`. */
export interface MigrateOptions extends MemberOptions {
  /** Version of etcd to migrate to. */
  targetVersion: SupportedVersion;
  /** Lowers the cluster version and writes a raft snapshot if the target needs it. */
  fixClusterVersion?: boolean | undefined;
  /** Continues even if the target would reject the data. */
  force?: boolean | undefined;
  /** Reports the plan without writing. */
  dryRun?: boolean | undefined;
}

/** Migrates a stopped member in place. Throws `migrate.blocked`, `migrate.diverges`, `CorruptError`, and `RefusedError` if etcd runs on it. */
export async function migrate(
  dataDir: string,
  options: MigrateOptions,
  context: CallContext = {},
): Promise<migration.MigrateReport> {
  assertCall('migrate', [dataDir], options, context);
  const { walDir, force = false, fixClusterVersion = false, dryRun: isDryRun = false } = options;
  const target = parseTarget(required('targetVersion', options.targetVersion));
  const own = {
    dataDir,
    walDir,
    target,
    force,
    fixClusterVersion,
    isDryRun,
    timeoutMs: lockTimeoutOf(options),
  };
  return await migration.migrate(own, contextOf(options, context));
}

/** The flags of `convert`. */
export interface ConvertOptions extends MemberOptions {
  /** Storage engine of the result. */
  to: 'bolt' | 'level';
  /** Path of the new database or data directory. */
  output: string;
}

/** Copies a database or a stopped member to the other storage engine. Sizes are in bytes. Throws `restore.target-exists` and `CorruptError`. */
export async function convert(
  input: string,
  options: ConvertOptions,
  context: CallContext = {},
): Promise<conversion.ConvertReport> {
  assertCall('convert', [input], options, context);
  const own = {
    path: input,
    walDir: options.walDir,
    to: required('to', options.to),
    output: required('output', options.output),
  };
  return await conversion.convert(own, contextOf(options, context));
}

/** The flags of `kv restore`. `endpoints` is required. */
export interface RestoreKeysOptions extends MemberOptions, PointOptions, ConnectOptions {
  /** Restores all keys that begin with the key. */
  prefix?: boolean | undefined;
  /** Condition for writing a key. Defaults to `absent`. `unchanged` needs `previewRev`. */
  if?: 'absent' | 'unchanged' | 'any' | undefined;
  /** Revision of the cluster at a reviewed dry run. A key that has changed since is skipped. */
  previewRev?: number | undefined;
  /** Treatment of keys that have a lease. Required if there are any. */
  leases?: 'recreate' | 'drop' | undefined;
  /** Path of the file to which each write is appended, with the value that it has replaced. A dry run needs none. */
  record?: string | undefined;
  /** Makes only the preview. */
  dryRun?: boolean | undefined;
}

/** Writes keys of a backup to a running cluster. Keys that were not written are in `missed`. Throws `rpc.status`, `kv.preview` and `CorruptError`. */
export async function restoreKeys(
  input: string,
  key: string,
  options: RestoreKeysOptions,
  context: CallContext = {},
): Promise<keys.RestoreKeysReport> {
  assertCall('restoreKeys', [input, key], options, context);
  const {
    walDir,
    leases,
    rev: revision,
    if: guard = 'absent',
    previewRev: previewRevision,
    dryRun: isDryRun = false,
  } = options;
  const own = {
    range: scanRangeOfKey(key, options),
    server: required('endpoints', serverOf(options)),
    record: isDryRun ? (options.record ?? '') : required('record', options.record),
    until: untilOf(options, context),
  };
  return await keys.restoreKeys(
    input,
    { ...own, walDir, leases, revision, guard, previewRevision, isDryRun },
    contextOf(options, context),
  );
}
