/** The functions that make, restore and recover backups. Each output appears only after it has been verified. */
import { UsageError } from '../errors.ts';
import * as backup from '../ops/backup.ts';
import * as bundle from '../ops/bundle/create.ts';
import { bundleContainerOf } from '../ops/bundle/name.ts';
import * as drills from '../ops/drill.ts';
import type { RecoverReport } from '../ops/recover-summary.ts';
import * as recovery from '../ops/recover.ts';
import { type FetchReport, fetchSnapshot } from '../ops/snapshot/fetch.ts';
import { prepareHost } from '../ops/snapshot/restore-host.ts';
import * as restore from '../ops/snapshot/restore.ts';
import { parseOwner } from '../ops/snapshot/restore/owner.ts';
import { targetOf } from '../ops/snapshot/restore/target-flags.ts';
import * as save from '../ops/snapshot/save.ts';
import { VERSION } from '../ops/version.ts';
import type { RecoveryOptions } from '../recovery/plan.ts';
import type { Version } from '../store/versions.ts';
import {
  type CallContext,
  contextOf,
  type Duration,
  type CommonOptions,
  listOf,
  type MemberOptions,
  millisecondsOf,
  type Point,
  required,
  serverOf,
  type ConnectOptions,
  untilOf,
  versionOf,
} from './options.ts';
import { assertCall, operandsOf } from './schemas.ts';

/** The flags of commands that apply a WAL up to a point. */
export interface RecoveryPointOptions extends CommonOptions {
  /** Point to stop at. By default everything is applied. */
  until?: Point | undefined;
  /** Also applies the WAL entries that are not known to be committed. */
  keepTail?: boolean | undefined;
}

function recoveryOf(
  options: RecoveryPointOptions & Pick<RestoreOptions, 'ignoreClusterId' | 'targetVersion'>,
  context: CallContext,
): RecoveryOptions {
  return {
    until: untilOf(options, context),
    keepsTail: options.keepTail,
    isClusterIdIgnored: options.ignoreClusterId,
    targetVersion: versionOf(options),
  };
}

/** The flags of `restore`. Pass `allMembers` for a whole cluster, or `dataDir` for one member. */
export interface RestoreOptions extends RecoveryPointOptions {
  /** Directory that receives one data directory for each member. */
  allMembers?: string | undefined;
  /** Data directory of the one member. Defaults to `NAME.etcd`. */
  dataDir?: string | undefined;
  /** WAL directory of the one member. */
  walDir?: string | undefined;
  /** Name of the one member. Defaults to `default`. */
  name?: string | undefined;
  /** Peer URLs of the one member. Defaults to those in `initialCluster`. */
  initialAdvertisePeerUrls?: string | undefined;
  /** Members as `name=url,name=url`. With `allMembers`, defaults to those of the input. */
  initialCluster?: string | undefined;
  /** Defaults to a random token if the call restores the whole cluster. */
  initialClusterToken?: string | undefined;
  /** Names of the members that do not vote. */
  learner?: string | readonly string[] | undefined;
  /** Number of revisions to add, which are marked compacted. Defaults to `auto` for a whole cluster of Kubernetes. */
  bumpRevision?: number | 'auto' | undefined;
  /** Data directories of the old cluster, whose revisions the result must exceed. */
  oldDataDir?: string | readonly string[] | undefined;
  /** Owner of the created files: `uid:gid`, or a user name. Defaults to the owner of the target or of its parent. */
  owner?: string | undefined;
  /** Version of etcd to write for. Defaults to that of the input. */
  targetVersion?: Version | undefined;
  /** WAL directory of the input, if it is outside its data directory. */
  sourceWalDir?: string | undefined;
  /** Applies a WAL of another cluster. */
  ignoreClusterId?: boolean | undefined;
  /** Restores what is left of a damaged input. */
  acceptLoss?: boolean | undefined;
  /** Accepts a backup whose SHA-256 is missing or wrong. */
  skipHashCheck?: boolean | undefined;
  /** Runs all checks without writing. */
  dryRun?: boolean | undefined;
}

/**
 * Creates the data directories of a new cluster from a backup or a stopped member: all of them, or none. Sizes are in
 * bytes. Throws `CorruptError` for a damaged input, `restore.target-exists`, `restore.space`, `recover.loss` unless
 * `acceptLoss` is set, and `restore.handover` on a server of k3s or RKE2.
 */
export async function restoreSnapshot(
  input: string,
  options: RestoreOptions = {},
  context: CallContext = {},
): Promise<restore.RestoreReport> {
  assertCall('restoreSnapshot', [input], options, context);
  const own: restore.RestoreOptions = {
    ...recoveryOf(options, context),
    target: targetOf(options),
    initialCluster: options.initialCluster,
    token: options.initialClusterToken,
    learners: listOf(options.learner),
    bump: options.bumpRevision,
    oldDataDirs: listOf(options.oldDataDir),
    owner: options.owner === undefined ? undefined : parseOwner(options.owner),
    sourceWalDir: options.sourceWalDir,
    acceptsLoss: options.acceptLoss,
    isHashCheckSkipped: options.skipHashCheck ?? false,
    isDryRun: options.dryRun ?? false,
  };
  const full = contextOf(options, context);
  const service = await prepareHost(input, { ...own, environment: {} }, full);
  const report = await restore.restoreSnapshot(input, { ...own, service }, full);
  restore.assertSpace(report.space);
  return report;
}

/** The flags of `recover`. */
export interface RecoverOptions extends RecoveryPointOptions, MemberOptions {
  /** Path of the new backup. Without it, only the plan is made. */
  output?: string | undefined;
  /** Path of a new file that lists every loss and every affected key, as JSON lines. */
  lost?: string | undefined;
  /** Globs of the files in a folder to skip. */
  exclude?: string | readonly string[] | undefined;
  /** Number of the newest backups to read from each folder. */
  newest?: number | undefined;
  /** Applies a WAL of another cluster. */
  ignoreClusterId?: boolean | undefined;
}

/**
 * Builds a sound backup from all that is left of one cluster. A loss is not an error: `verdict` is then `PARTIAL`. Throws
 * `recover.nothing`, `recover.until`, `agreement.cluster` for two histories, and `restore.target-exists`.
 */
export async function recover(
  inputs: string | readonly string[],
  options: RecoverOptions = {},
  context: CallContext = {},
): Promise<RecoverReport> {
  assertCall('recover', operandsOf(inputs), options, context);
  const { output, lost, newest, walDir } = options;
  const own = {
    ...recoveryOf(options, context),
    output,
    lost,
    newest,
    walDir,
    exclude: listOf(options.exclude),
  };
  return await recovery.recover(listOf(inputs), own, contextOf(options, context));
}

/** The flags of `save`. Pass either `dataDir` or one endpoint. */
export interface SaveOptions extends MemberOptions, ConnectOptions {
  /** Path of the new backup. `.gz` is gzip. */
  output: string;
  /** Data directory of a stopped member. */
  dataDir?: string | undefined;
  /** Also applies the WAL entries that are not known to be committed. */
  keepTail?: boolean | undefined;
  /** Saves what is left of a damaged member. */
  acceptLoss?: boolean | undefined;
}

/**
 * Saves a backup of a running server or a stopped member. `sizeBytes` is the size before compression. Throws
 * `rpc.status`, `restore.target-exists`, `CorruptError`, and `recover.loss` unless `acceptLoss` is set.
 */
export async function saveSnapshot(
  options: SaveOptions,
  context: CallContext = {},
): Promise<save.SaveReport | FetchReport> {
  assertCall('saveSnapshot', [], options, context);
  const { dataDir, walDir, keepTail: keepsTail, acceptLoss: acceptsLoss } = options;
  const [output, server, full] = [
    required('output', options.output),
    serverOf(options),
    contextOf(options, context),
  ];
  if (dataDir !== undefined && !server)
    return await save.saveSnapshot({ dataDir, output, walDir, keepsTail, acceptsLoss }, full);
  if (dataDir === undefined && server?.fallbacks?.length === 0)
    return await fetchSnapshot({ ...server, output }, full);
  throw new UsageError('usage.arguments', 'saveSnapshot takes either dataDir or one endpoint');
}

/** The flags of `backup`. `endpoints` is required. */
export interface BackupOptions extends CommonOptions, ConnectOptions {
  /** Number of this cluster's backups to keep. By default nothing is removed. */
  keep?: number | undefined;
  /** Public keys of age, `age1…`. */
  encryptTo?: string | readonly string[] | undefined;
}

/**
 * Stores a dated backup in a directory or at an `s3://` prefix, and prunes older ones. Throws `rpc.status`,
 * `backup.unhealthy`, `CorruptError` and `s3.` errors if no good backup was stored. A later failure is in `failure`.
 */
export async function takeBackup(
  destination: string,
  options: BackupOptions,
  context: CallContext = {},
): Promise<backup.BackupReport> {
  assertCall('takeBackup', [destination], options, context);
  const own = {
    ...required('endpoints', serverOf(options)),
    destination,
    keep: options.keep,
    recipients: listOf(options.encryptTo),
  };
  return await backup.takeBackup(own, contextOf(options, context));
}

/** The flags of `drill`. */
export interface DrillOptions
  extends
    RecoveryPointOptions,
    Pick<RestoreOptions, 'acceptLoss' | 'skipHashCheck' | 'targetVersion'>,
    Pick<RecoverOptions, 'exclude'> {
  /** Path of an etcd program. Defaults to the bundled server. */
  etcd?: string | undefined;
  /** Keeps the restored data directory at this new path. Its authentication is off. */
  output?: string | undefined;
  /** Time to wait for the server. Defaults to ten minutes. */
  startTimeout?: Duration | undefined;
}

/**
 * Restores a backup, starts a server on it, and reads every key. Times are in milliseconds. Throws a `drill.` error if
 * the server does not come up or has other keys, and the errors of {@link restoreSnapshot}.
 */
export async function drill(
  input: string,
  options: DrillOptions = {},
  context: CallContext = {},
): Promise<drills.DrillReport> {
  assertCall('drill', [input], options, context);
  const { etcd, output, acceptLoss: acceptsLoss, skipHashCheck: isHashCheckSkipped = false } = options;
  const own = {
    etcd,
    output,
    acceptsLoss,
    isHashCheckSkipped,
    exclude: listOf(options.exclude),
    startTimeoutMs: millisecondsOf(options.startTimeout),
  };
  return await drills.drill(input, { ...recoveryOf(options, context), ...own }, contextOf(options, context));
}

/** The flags of `bundle create`. With an endpoint, the database comes from that running member. */
export interface BundleOptions extends MemberOptions, ConnectOptions {
  /** Path of the new bundle, which ends in `.tar.gz`, `.tgz`, `.tar` or `.db.gz`. */
  output: string;
  /** Bundles a damaged input, and records the damage in the manifest. */
  acceptLoss?: boolean | undefined;
}

/** Puts a member or a backup into one file with a manifest. Throws `restore.target-exists`, and `CorruptError` unless `acceptLoss` is set. */
export async function createBundle(
  inputs: string | readonly string[],
  options: BundleOptions,
  context: CallContext = {},
): Promise<bundle.CreateReport> {
  assertCall('createBundle', operandsOf(inputs), options, context);
  const { walDir, acceptLoss: acceptsLoss = false } = options;
  const file = required('output', options.output);
  const own = {
    paths: listOf(inputs),
    to: { file },
    container: bundleContainerOf(file),
    server: serverOf(options),
    madeWith: `etcdkit ${VERSION}`,
  };
  return await bundle.createBundle({ ...own, walDir, acceptsLoss }, contextOf(options, context));
}
