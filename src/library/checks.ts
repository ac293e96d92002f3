/** The functions that judge files or a host, and change nothing. */
import type { Layer, VerifyReport } from '../check/report.ts';
import { ToolError } from '../errors.ts';
import { verifyAgainstCluster } from '../ops/cluster/cluster-match.ts';
import * as doctor from '../ops/doctor.ts';
import * as compare from '../ops/inspect/compare.ts';
import * as hashkv from '../ops/inspect/hashkv.ts';
import * as upgrade from '../ops/inspect/upgrade/check.ts';
import * as v2store from '../ops/maintenance/v2store.ts';
import * as status from '../ops/snapshot/status.ts';
import * as verify from '../ops/snapshot/verify.ts';
import type { SupportedVersion } from '../store/versions.ts';
import {
  type CallContext,
  contextOf,
  type Duration,
  type CommonOptions,
  listOf,
  type MemberOptions,
  millisecondsOf,
  required,
  serverOf,
  type ConnectOptions,
  versionOf,
} from './options.ts';
import { assertCall, operandsOf } from './schemas.ts';

/** The flags of `verify`. With `endpoints`, the input is also compared with that cluster. */
export interface VerifySnapshotOptions extends MemberOptions, ConnectOptions {
  /** Checks only the SHA-256 and the meta pages. */
  quick?: boolean | undefined;
  /** Layers to check. Defaults to all. */
  layers?: readonly Layer[] | undefined;
}

/**
 * Verifies one backup, database or data directory. Damage is not an error: read `verdict` and `findings`. Sizes are in
 * bytes. Throws `io.not-found` if the input does not exist, and `rpc.status` if a given cluster does not answer.
 */
export async function verifySnapshot(
  input: string,
  options: VerifySnapshotOptions = {},
  context: CallContext = {},
): Promise<VerifyReport> {
  assertCall('verifySnapshot', [input], options, context);
  const own = { walDir: options.walDir, layers: options.layers, isQuick: options.quick ?? false };
  const [server, full] = [serverOf(options), contextOf(options, context)];
  const report = await (server
    ? verifyAgainstCluster(input, { ...own, server }, full)
    : verify.verifySnapshot(input, own, full));
  const absence = report.findings.find(({ code }) => code === 'io.not-found');
  if (absence && report.verdict === 'UNCHECKED')
    throw new ToolError(absence.code, absence.message, { where: absence.where });
  return report;
}

/**
 * Returns the hash, revision, key count and size in bytes of a backup or database, as `status` does. `digest` is
 * `mismatch` if its SHA-256 is wrong. Throws `CorruptError` for unreadable pages, and `io.` errors.
 */
export async function snapshotStatus(
  input: string,
  options: CommonOptions = {},
  context: CallContext = {},
): Promise<status.StatusReport> {
  assertCall('snapshotStatus', [input], options, context);
  return await status.snapshotStatus(input, contextOf(options, context));
}

/** The flags of `hashkv`. */
export interface HashKVOptions extends CommonOptions {
  /** Revision to hash up to. Defaults to the newest. */
  rev?: number | undefined;
}

/** Returns the CRC-32C that a server with the same data answers to HashKV. Throws `mvcc.compacted`, `mvcc.future` and `CorruptError`. */
export async function hashKV(
  input: string,
  options: HashKVOptions = {},
  context: CallContext = {},
): Promise<hashkv.HashKVReport> {
  assertCall('hashKV', [input], options, context);
  return await hashkv.hashKV(input, { revision: options.rev ?? 0 }, contextOf(options, context));
}

/** Compares stopped members or backups, and ranks them. Damage is part of the report. Throws `io.` errors. */
export async function compareMembers(
  inputs: readonly string[],
  options: CommonOptions = {},
  context: CallContext = {},
): Promise<compare.CompareReport> {
  assertCall('compareMembers', operandsOf(inputs), options, context);
  return await compare.compareMembers(listOf(inputs), contextOf(options, context));
}

/** The flags of `upgrade check`. */
export interface UpgradeOptions extends MemberOptions {
  /** Version of etcd to check against. */
  targetVersion: SupportedVersion;
  /** Quota of the server in bytes. The default is 2 GiB, and a negative value means none. */
  quotaBackendBytes?: number | undefined;
  /** Learner limit of the server. Defaults to 1. */
  maxLearners?: number | undefined;
}

/**
 * Checks whether another etcd version can start from the files. It can if no finding is more severe than a note. The
 * settings of the host are not checked. Throws `io.` errors.
 */
export async function checkUpgrade(
  input: string,
  options: UpgradeOptions,
  context: CallContext = {},
): Promise<upgrade.UpgradeReport> {
  assertCall('checkUpgrade', [input], options, context);
  const { walDir, quotaBackendBytes: quotaBytes = 0, maxLearners: learnersMax = 1 } = options;
  const to = required('targetVersion', versionOf(options));
  return await upgrade.checkUpgrade(
    input,
    { to, walDir, quotaBytes, learnersMax },
    contextOf(options, context),
  );
}

/** Lists the data of the v2 API in a stopped member. Throws `RefusedError` if etcd runs on it, and `CorruptError`. */
export async function checkV2Store(
  dataDir: string,
  options: MemberOptions = {},
  context: CallContext = {},
): Promise<v2store.V2StoreReport> {
  assertCall('checkV2Store', [dataDir], options, context);
  return await v2store.checkV2Store({ dataDir, walDir: options.walDir }, contextOf(options, context));
}

/** The flags of `doctor`. */
export interface DoctorOptions {
  /** Directory below which the files of the host lie. Defaults to `/`. */
  root?: string | undefined;
  /** Selects one of several installations, by its kind or by the path that defines it. */
  installation?: string | undefined;
  /** Peer URLs to ask besides those in the data and the settings. */
  peer?: string | readonly string[] | undefined;
  /** Time to wait for each answer of a member. Defaults to 2 s. */
  timeout?: Duration | undefined;
}

/** Explains why the etcd of this host is down. Throws `host.none`, `host.several`, `host.unresolved` and `io.` errors. */
export async function diagnoseHost(
  options: DoctorOptions = {},
  context: CallContext = {},
): Promise<doctor.DoctorReport> {
  assertCall('diagnoseHost', [], options, context);
  const { root, installation, peer, timeout } = options;
  return await doctor.diagnoseHost(
    { root, installation, peerUrls: listOf(peer), timeoutMs: millisecondsOf(timeout) },
    contextOf({}, context),
  );
}
