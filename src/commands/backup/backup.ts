/**
 * `backup`: saves a backup from a healthy member to a directory or an S3 prefix, and then prunes older ones.
 *
 * Two jobs at once need no lock. A job lists the destination before it asks the cluster for anything, and compares with
 * and prunes only the files of that list. They are older than its own backup, which it has read back by then. So a job
 * never removes a newer backup, and two jobs cannot remove each other's.
 */
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onDispose } from '../../base/closing.ts';
import { MORE_ROOM_HINT } from '../../base/fs/temporary-directory.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { assertAccessible, countsAsDamage } from '../../check/outcome.ts';
import { leavesUnchecked } from '../../check/report.ts';
import { verify } from '../../check/verify.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import { CorruptError, type Finding, RefusedError, ToolError, UsageError } from '../../errors.ts';
import { startEncryption } from '../../format/archive/age.ts';
import { exceedsRatio } from '../../format/archive/archive.ts';
import { formatId } from '../../format/ids.ts';
import type { HostOptions } from '../../host/find.ts';
import { Root } from '../../host/root.ts';
import { type BackupName, describeFall, formatBackupName, parseBackupName } from '../../input/backup-name.ts';
import type { Context } from '../../context.ts';
import { childPath } from '../../input/folder-entry.ts';
import { readFolder } from '../../input/folder.ts';
import { ScratchDirectory } from '../../input/scratch-directory.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { createFile, outputTo } from '../../store/new-file.ts';
import { ArrivingFile } from './arriving-file.ts';
import { type BackupDestination, openDestination } from './destination.ts';
import {
  chooseMembers,
  failureOfMember,
  type HealthyMember,
  withMember,
} from '../../client/member-choice.ts';
import { listMissingPaths, readIncludedFiles } from './included.ts';
import { type PackOptions, Packer } from './packing.ts';
import { planRetention } from './retention.ts';
import type { ConnectionOptions } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import { readConnectionOrHost, readHostOptions } from '../../host/options.ts';
import type { RunOptions } from '../../ui/options.ts';
import { streamBackup } from '../../output/fetch.ts';
import { hintSteps, step } from '../../base/text/step.ts';

/** No job runs this long, so an older temporary file belongs to a killed job. */
const LEFTOVER_AGE_MS = 24 * 3_600_000;

/** The options of `backup`. Without `endpoints`, it uses the etcd of this host. */
export interface BackupOptions extends RunOptions, ConnectionOptions, HostOptions {
  /** Number of this cluster's backups to keep, including the new one. By default nothing is removed. */
  keep?: number | undefined;
  /** Public keys of age, `age1…`. Each of their secret keys can decrypt the backup. */
  encryptTo?: readonly string[] | undefined;
  /** Files and folders to store with the backup, such as `/etc/kubernetes/pki`. It needs `encryptTo`. */
  include?: readonly string[] | undefined;
  /** Receives the error whose code is in `failure` of the result. */
  onFailure?: ((error: ToolError) => void) | undefined;
}

/** The result of `backup`. */
export interface BackupResult {
  /** Path or URL of the new backup. */
  output: string;
  /** The member that has sent it. */
  endpoint: string;
  /** Id of the cluster. */
  clusterId: string;
  /** Revision of the backup. */
  revision: number;
  /** Number of live keys. */
  keyCount: number;
  /** Size of the stored file. */
  sizeBytes: number;
  /** The keys and the CA that Kubernetes needs in order to use the backup. Null for other data. */
  kubernetes: KubeNeeds | null;
  /** Number of files that are stored with it. */
  includedCount: number;
  /** Paths on this kubeadm host that a new host would need, and that are not stored with it. */
  missingPaths: string[];
  /** Paths of the backups that were removed. */
  prunedPaths: string[];
  /** Number of this cluster's good backups that remain, including the new one. */
  keptCount: number;
  /** Members that were passed over, alarms, and the backups that are kept for earlier falls. */
  warnings: string[];
  /** Code of an error after the backup was stored: `backup.regressed`, or one of pruning. Null if the job has passed. */
  failure: string | null;
  /** Duration of the job. */
  tookMs: number;
}

interface Fetched extends BackupName {
  file: ArrivingFile;
  endpoint: string;
  /** The running compression, which the receiver must dispose of. */
  packing: Packer;
  /** The first finding of the check, if it is not a note. */
  damage: Finding | undefined;
  kubernetes: KubeNeeds | undefined;
}

/**
 * Takes, verifies, stores and reads back a backup, and then prunes. Throws if no good backup was stored, and then has
 * removed no good one. A backup that fails its check is still stored, with the suffix `.damaged` or `.unchecked`.
 */
export async function backup(
  folder: string,
  options: BackupOptions,
  context: Context,
): Promise<BackupResult> {
  const server = await readConnectionOrHost(options, context);
  if (!server)
    throw new UsageError(
      'usage.arguments',
      `backup needs ${flagText('endpoints')}, because this host has no etcd`,
      {
        hint: 'pass the client URLs of the members, or set ETCDCTL_ENDPOINTS',
      },
    );
  assertValid(options);
  const { encryptTo = [], include = [] } = options;
  const root = new Root(readHostOptions(options, context.environment).root);
  const included = readIncludedFiles(include, root);
  const began = performance.now();
  context.expectPhases?.(5);
  const isEncrypted = encryptTo.length > 0;
  // An invalid key fails before any work.
  if (isEncrypted) await startEncryption(encryptTo);
  const destination = await openDestination(folder, context);
  const { entries, isMember } = await readFolder(folder, context);
  if (isMember)
    throw new RefusedError('restore.target-exists', `${folder} holds the files of a member`, {
      hint: 'keep the backups in a directory of their own, on another disk',
    });

  const scratch = new ScratchDirectory(folder);
  using _ = onDispose(() => scratch.remove());
  const warnings: string[] = [];
  const fetched = await fetchFromAny(
    server,
    { directory: scratch.path, warnings, encryptTo, included },
    context,
  );
  const { endpoint, clusterId, revision, keyCount, damage } = fetched;
  await using packing = fetched.packing;
  const createCheck = await packing.finish();
  const { packed } = packing;
  const isUnchecked = damage !== undefined && leavesUnchecked(damage);
  const suffix = damage ? (isUnchecked ? '.unchecked' : '.damaged') : '';
  const encrypted = included.size > 0 ? '.tar.gz.age' : '.db.gz.age';
  const name = formatBackupName(fetched, isEncrypted ? encrypted : '.db.gz') + suffix;
  const path = childPath(folder, name);
  await destination.store(name, packed, createCheck(path));

  const { expired, falls, good } = planRetention(entries, name, options.keep);
  const pruning = await prune(destination, expired, context);
  if (!pruning.failure) await removeLeftovers(destination, clusterId, context);
  if (damage) {
    const message = `the backup of ${endpoint} fails its check: ${damage.message}; it is kept as ${path}`;
    throw new (isUnchecked ? ToolError : CorruptError)(damage.code, message, {
      hint: step('', sh`etcdkit verify ${argument(path)}`),
    });
  }
  if (exceedsRatio({ unpackedBytes: fetched.file.size, packedBytes: packed.size }))
    warnings.push('the backup exceeds the limit on the compression ratio: unpack it with gunzip to use it');
  if (good.length === 1 && entries.some((entry) => isOfOtherCluster(entry.name, clusterId)))
    warnings.push(
      `the other backups in ${folder} are not of cluster ${formatId(clusterId)}: it may be new or wiped`,
    );
  if (good.at(-1)!.name !== name)
    warnings.push(`${good.at(-1)!.name} has a later time than the new backup: check the clock`);

  let { failure } = pruning;
  for (const fall of falls) {
    const paths = [fall.before, fall.after].map((side) => childPath(folder, side.name));
    const message = `${describeFall(fall)}, so ${paths.join(' and ')} are kept until you delete them`;
    if (fall.after.name === name)
      failure = new CorruptError('backup.regressed', message, {
        hint: 'if the cluster has lost data, restore the first of the two',
      });
    else warnings.push(message);
  }
  if (pruning.failure && pruning.failure !== failure) warnings.push(pruning.failure.message);
  if (failure) options.onFailure?.(failure);
  return {
    output: path,
    endpoint,
    clusterId: formatId(clusterId),
    revision,
    keyCount,
    sizeBytes: packed.size,
    kubernetes: fetched.kubernetes ?? null,
    includedCount: included.size,
    missingPaths: listMissingPaths(root, fetched.kubernetes, included),
    prunedPaths: pruning.removed.map((removed) => childPath(folder, removed)),
    keptCount: good.filter((stored) => !pruning.removed.includes(stored.name)).length,
    warnings,
    failure: failure?.code ?? null,
    tookMs: Math.round(performance.now() - began),
  };
}

function assertValid({ encryptTo = [], include = [], keep = 1 }: BackupOptions): void {
  // An unset variable in the shell must not turn the encryption off.
  if (encryptTo.includes('')) throw new UsageError('usage', `${flagText('encrypt-to')} is empty`);
  if (include.length > 0 && encryptTo.length === 0)
    throw new UsageError(
      'usage',
      `${flagText('include')} needs ${flagText('encrypt-to')}, because such files are the master keys of the cluster`,
      { hint: 'create a key with age-keygen, and keep its secret part away from this host' },
    );
  if (!(Number.isInteger(keep) && keep >= 1))
    throw new UsageError('usage', 'the number of backups to keep must be at least 1');
}

const isOfOtherCluster = (name: string, clusterId: bigint): boolean =>
  (parseBackupName(name)?.clusterId ?? clusterId) !== clusterId;

/** Tries the healthy members in order. Returns a damaged backup only if none has a good one. */
async function fetchFromAny(
  options: EndpointOptions,
  { directory, warnings, ...form }: PackOptions & { directory: string; warnings: string[] },
  context: Context,
): Promise<Fetched> {
  const { members, errors } = await chooseMembers(options, context);
  let damaged: Fetched | undefined;
  for (const [index, member] of members.entries()) {
    const { endpoint, alarms } = member;
    const path = join(directory, `backup ${index}`);
    const fetched = await fetchFrom(options, { member, path, form }, context).catch(failureOfMember);
    if (fetched instanceof ToolError) errors.push(fetched);
    else if (fetched.damage) {
      await fetched.packing[Symbol.asyncDispose]();
      damaged ??= fetched;
      warnings.push(`the backup of ${endpoint} fails its check: ${fetched.damage.message}`);
    } else {
      warnings.push(...errors.map(({ message }) => `a member was passed over: ${message}`));
      warnings.push(...alarms.map((alarm) => `${endpoint} reports ${alarm}`));
      return fetched;
    }
    if (damaged?.file.path !== path) rmSync(path, { force: true });
  }
  if (damaged)
    return { ...damaged, packing: new Packer(damaged.file, { ...form, timeMs: damaged.timeMs }, context) };
  const [first] = errors as [ToolError];
  const message = `cannot take a backup: ${errors.map((error) => error.message).join('; ')}`;
  throw new ToolError(first.code, message, { hint: hintSteps(first), cause: first });
}

/** Receives and verifies the backup of one member, and packs it meanwhile. */
async function fetchFrom(
  server: EndpointOptions,
  { member, path, form }: { member: HealthyMember; path: string; form: PackOptions },
  context: Context,
): Promise<Fetched> {
  const { disk, signal, progress } = context;
  const { endpoint, clusterId } = member;
  const file = new ArrivingFile(path);
  let timeMs = 0;
  let packing: Packer | undefined;
  const pacer = new Pacer({ signal, progress: progress?.('fetching') });
  try {
    await createFile(disk, path, (created) =>
      withMember(server, member, signal, (client) => {
        // The names of overlapping jobs keep the order of their revisions only if the time is that of this request.
        timeMs = Date.now();
        packing = new Packer(file, { ...form, timeMs }, context);
        return streamBackup(client, file.observe(outputTo(created)), pacer);
      }),
    ).catch(explainFullScratch);
    file.end();
    const facts = await verifyFetched(path, member, context);
    return { ...facts, file, packing: packing!, endpoint, timeMs, clusterId };
  } catch (error) {
    await packing?.[Symbol.asyncDispose]();
    throw error;
  }
}

function explainFullScratch(error: unknown): never {
  if (!(error instanceof ToolError) || error.code !== 'io.no-space') throw error;
  throw new ToolError(error.code, `no space is left in ${tmpdir()} for the backup`, { hint: MORE_ROOM_HINT });
}

async function verifyFetched(
  path: string,
  member: HealthyMember,
  { signal, progress }: Context,
): Promise<Pick<Fetched, 'revision' | 'keyCount' | 'damage' | 'kubernetes'>> {
  const report = await verify(path, { isStrict: true, signal, progress: progress?.('verifying') });
  assertAccessible(report);
  const damage = report.findings.find(countsAsDamage);
  const { revision = member.revision, keys: keyCount = 0, kubernetes } = report.facts;
  // A gRPC proxy can send each request of one connection to another member.
  if (!damage && revision < member.revision && member.revision > EMPTY_STORE_REVISION) {
    const message = `${member.endpoint} sent revision ${revision}, but its cluster has reached ${member.revision}`;
    throw new ToolError('backup.unhealthy', message);
  }
  return { revision, keyCount, damage, kubernetes };
}

/** Removes files until one removal fails. */
async function prune(
  destination: BackupDestination,
  names: readonly string[],
  { signal }: Context,
): Promise<{ removed: string[]; failure?: ToolError }> {
  const removed: string[] = [];
  try {
    for (const name of names) {
      new Pacer({ signal }).check();
      await destination.remove(name);
      removed.push(name);
    }
    return { removed };
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    const isInterrupted = error.code === 'interrupted';
    return {
      removed,
      failure: isInterrupted ? new ToolError('interrupted', 'interrupted while pruning') : error,
    };
  }
}

async function removeLeftovers(
  destination: BackupDestination,
  clusterId: bigint,
  context: Context,
): Promise<void> {
  try {
    for (const leftover of await destination.leftovers()) {
      const name = parseBackupName(leftover.name);
      if (name?.clusterId === clusterId && name.timeMs < Date.now() - LEFTOVER_AGE_MS)
        await leftover.remove();
    }
  } catch (error) {
    // The job needs no permission for this, and not every server lists its uploads.
    context.log.info({ error }, 'cannot remove the leftovers of killed jobs');
  }
}
