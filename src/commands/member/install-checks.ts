/** The conditions of `member install`: the restored directory, this host, the old revision, and the peers. */
import { readdirSync, statfsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isFile, isWithin, resolveLinks } from '../../base/fs/directory.ts';
import { humanizeBytes, joinWithAnd } from '../../base/text/humanize.ts';
import { describeUnusableKeys, type KubeNeeds } from '../../check/kube-needs.ts';
import { worstOutcome } from '../../check/outcome.ts';
import { verify } from '../../check/verify.ts';
import { mayHaveName } from '../../datadir/membership.ts';
import { RefusedError } from '../../errors.ts';
import { MEMBER_DIRECTORY, RANDOM_TOKEN_NAME, WAL_DIRECTORY } from '../../format/datadir.ts';
import { formatId, isMemberCalled } from '../../format/ids.ts';
import type { Keyring } from '../../format/kube/encryption.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { SEGMENT_SIZE } from '../../format/wal/layout.ts';
import type { ApiServerKeys } from '../../host/api-server-files.ts';
import { CAUSES, describeFault } from '../../host/doctor/causes.ts';
import type { DoctorFacts } from '../../host/doctor/facts.ts';
import { isUnusedRestore } from '../../host/doctor/gather/nearby.ts';
import { REFUSED_CONNECTION } from '../../host/doctor/gather/probes.ts';
import { haveCommonUrl } from '../../host/doctor/model.ts';
import type { DataPlace, Host } from '../../host/host.ts';
import { findMountPoint } from '../../host/mounts.ts';
import { Root } from '../../host/root.ts';
import type { Context } from '../../context.ts';
import { findMemberDir, memberDatabasePath } from '../../datadir/paths.ts';
import { DEFAULT_QUOTA } from '../../datadir/start.ts';
import { type MemberSummary, readMemberSummary } from '../../datadir/summary.ts';
import { CLOCK_REVISION_MIN } from '../../store/mvcc/newest-revision.ts';
import { statusCommand } from '../status/command.ts';
import { readSourceRecord, SOURCE_RECORD_NAME, type SourceRecord } from '../../datadir/source-record.ts';
import { sizeOfEarlierCopy } from './exchange.ts';
import { refusal } from './local-member.ts';
import { findOldData, type OldCluster, type OldData } from './old-data.ts';

const RESTORE_AGAIN = 'Restore again with --all-members, and without --initial-cluster-token.';
const ASK_DOCTOR = 'Correct that first. etcdkit doctor shows how.';
/** The faults that a restore ends, because they lie in the old data. */
const FAULTS_OF_DATA = ['permissions', 'wal-misplaced', 'stray-entry', 'binary-too-old', 'data-incompatible'];

/** A member's directory from `restore`. Ids are in hex. */
export interface RestoredDirectory {
  memberDir: string;
  clusterId: string;
  memberId: string;
  own: Member;
  others: Member[];
  revision: number;
  /** The revision of the users and roles. etcd sets it to 1 at its first start. */
  authRevision: number;
  sizeBytes: number;
  /** The reason why a version of etcd cannot start from it, by that version. */
  obstacles: Map<string, string | undefined>;
  kubernetes: KubeNeeds | undefined;
  /** Absent if the release that has restored it wrote no record. */
  source: SourceRecord | undefined;
}

const refuse = (reason: string, hint: string): RefusedError => refusal('install', reason, hint);

/**
 * Checks every byte of the directory, and tries the keyring on its objects. Throws `member.refused` unless it is a sound
 * restore with a random token.
 */
export async function readRestoredDirectory(
  path: string,
  context: Context,
  keyring?: Keyring,
): Promise<RestoredDirectory> {
  const memberDir = findMemberDir(path);
  if (memberDir === undefined)
    throw refuse(`${path} has no directory member`, 'Name the directory NAME.etcd that restore has written.');
  // Root would follow a link, and give its target to the user of etcd.
  const odd = readdirSync(memberDir, { recursive: true, withFileTypes: true }).find(
    (entry) => !entry.isFile() && !entry.isDirectory(),
  );
  if (odd)
    throw refuse(`${join(odd.parentPath, odd.name)} is not a regular file`, 'Copy or restore it again.');
  const report = await verify(path, {
    keyring,
    signal: context.signal,
    progress: context.progress?.('verifying'),
  });
  if (worstOutcome([report]) !== 'good')
    throw refuse(
      `${path} is ${report.verdict}`,
      'Copy or restore it again. etcdkit verify shows the findings.',
    );
  const summary = readMemberSummary({ memberDir, walDir: join(memberDir, WAL_DIRECTORY) });
  const { clusterId, memberId, schema, revision = 0, sizeBytes = 0 } = summary;
  const own = schema?.members.find(({ id }) => id === memberId);
  if (!isUnusedRestore(summary) || !own) throw refuse(`${path} is not an unused restore`, RESTORE_AGAIN);
  // With a chosen token, the directories of two different backups would form one cluster.
  const marker = join(memberDir, RANDOM_TOKEN_NAME);
  if (!isFile(marker)) throw refuse(`${path} may share its token with another restore`, RESTORE_AGAIN);
  // etcd has no checksum that covers the values.
  const { notice: _, ...quiet } = context;
  const { hash } = await statusCommand.callWithin(memberDatabasePath(memberDir), {}, quiet);
  if (!['', String(hash)].includes(new Root().read(resolve(marker))!))
    throw refuse(`the database in ${path} has changed since the restore`, 'Copy or restore it again.');
  return {
    memberDir,
    clusterId: formatId(clusterId!),
    memberId: formatId(own.id),
    own,
    others: schema!.members.filter((member) => member !== own),
    revision,
    authRevision: schema!.authRevision || 1,
    sizeBytes,
    obstacles: new Map(report.starts.map(({ version, obstacle }) => [version, obstacle])),
    kubernetes: report.facts.kubernetes,
    source: readSourceRecord(join(memberDir, SOURCE_RECORD_NAME)),
  };
}

function readSummaryAt({ dataDir, walDir }: DataPlace): MemberSummary {
  const memberDir = join(dataDir, MEMBER_DIRECTORY);
  return readMemberSummary({ memberDir, walDir: walDir ?? join(memberDir, WAL_DIRECTORY) });
}

/** Returns whether the data in that place began as the directory. */
export function isInstalled(place: DataPlace, restored: RestoredDirectory): boolean {
  const { clusterId, memberId, schema } = readSummaryAt(place);
  const { id } = restored.own;
  const isListed = schema?.members.some((member) => member.id === id) === true;
  return isListed && memberId === id && formatId(clusterId!) === restored.clusterId;
}

/** Returns the refusal of a directory that an earlier command has installed. */
export const nothingRestored = (reason: string): RefusedError =>
  new RefusedError(
    'member.refused',
    `nothing was restored: this directory was installed before, and ${reason}`,
    {
      hint: 'To return to a backup, run etcdkit restore again, and install its new directories. To keep the data as it is, start etcd, as with etcdkit member start.',
    },
  );

/** Throws if the installed data, or a member at `peerRevision`, has writes that the directory lacks. */
export function assertUnwritten(place: DataPlace, restored: RestoredDirectory, peerRevision = 0): void {
  const { hasKeyWrites, revision = 0, schema } = readSummaryAt(place);
  const hasChangedUsers = (schema?.authRevision ?? 0) > restored.authRevision;
  if (hasKeyWrites || hasChangedUsers || Math.max(revision, peerRevision) > restored.revision)
    throw nothingRestored('its cluster has taken writes since');
}

/** Throws if the data in that place has run in the restored cluster, as after a replacement of this member. */
export function assertNotOfSameCluster(place: DataPlace, restored: RestoredDirectory): void {
  const { wal, clusterId } = readSummaryAt(place);
  if (wal === 'used' && formatId(clusterId!) === restored.clusterId)
    throw nothingRestored(`${place.dataDir} has later data of its cluster`);
}

/** Throws if the old data is that of another member of the restored cluster, as after a mix-up of two volumes. */
export function assertNotOfOtherMember(place: DataPlace, { own, others }: RestoredDirectory): void {
  const old = findOldData(place);
  const { memberId, schema } = old ? readMemberSummary(old) : {};
  const name = schema?.members.find(({ id }) => id === memberId)?.name;
  if (others.some((other) => other.name === name))
    throw refuse(
      `the directory is for ${own.name}, but ${place.dataDir} has the data of ${name}`,
      `Install ${name}.etcd here.`,
    );
}

/** Throws if a fault that new data does not end keeps etcd from starting. */
export function assertHostReady({ settings, local, host }: DoctorFacts, verb = 'install'): void {
  const fault = local.find(
    ({ id, level }) => (level === 'cause' || level === 'latent') && !FAULTS_OF_DATA.includes(id),
  );
  if (fault) throw refusal(verb, describeFault(fault), ASK_DOCTOR);
  if (settings.isForced)
    throw refusal(verb, `${CAUSES['force-new-cluster'].summary} in ${host.settingsPlace}`, ASK_DOCTOR);
}

/** Throws unless the next start of this host would run that member. */
export function assertHostFits(facts: DoctorFacts, { own, others, obstacles }: RestoredDirectory): void {
  const { settings } = facts;
  assertHostReady(facts);
  const isReachable = others.length === 0 || haveCommonUrl(own.peerUrls, settings.peerUrls);
  if (!mayHaveName(own, settings.name) || !isReachable)
    throw refuse(
      `the directory is for ${own.name} at ${own.peerUrls[0]}, but this host is ${settings.name} at ${settings.peerUrls[0]}`,
      'Install the directory of this host, or restore again with --initial-cluster.',
    );
  const version = `3.${settings.minor}`;
  const obstacle = obstacles.get(version);
  if (obstacle !== undefined) throw refuse(obstacle, `Restore again with --target-version ${version}.`);
}

/** Throws if the API server could not read the restored objects. It would then never become ready. */
export function assertDecryptable({ kubernetes }: RestoredDirectory, { label }: ApiServerKeys): void {
  const problems = describeUnusableKeys(kubernetes?.encryptionKeys ?? [], label);
  if (problems.length === 0) return;
  throw refuse(
    problems.join('; '),
    'Add the old key to the encryption configuration on every host, before any key of the same name. If it is lost, --allow-missing-keys goes on, and those objects must be deleted.',
  );
}

function freeBytesIn(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize;
}

/** Throws unless the directory can take the place of the data. */
export function assertRoom(
  place: DataPlace,
  { memberDir, sizeBytes }: RestoredDirectory,
  freeBytes = freeBytesIn(place.dataDir),
): void {
  const oldDir = resolveLinks(join(place.dataDir, MEMBER_DIRECTORY));
  if (isWithin(resolveLinks(memberDir), oldDir))
    throw refuse(`the directory lies inside ${oldDir}`, 'Move it elsewhere.');
  assertRoomFor(place, sizeBytes, { freeBytes, verb: 'install' });
}

/** Throws unless a database of that size fits beside the data, and the data can be renamed. */
export function assertRoomFor(
  place: DataPlace,
  sizeBytes: number,
  { freeBytes, verb }: { freeBytes: number; verb: string },
): void {
  const mountPoint = findMountPoint(place);
  if (mountPoint !== undefined)
    throw refusal(
      verb,
      `${mountPoint} is on a file system of its own, and cannot be renamed`,
      'Exchange the data by hand, as in "etcdkit runbook all-members-gone".',
    );
  const neededBytes = sizeBytes + 3 * SEGMENT_SIZE;
  const usableBytes = freeBytes + sizeOfEarlierCopy(place);
  if (usableBytes < neededBytes)
    throw refusal(
      verb,
      `it needs ${humanizeBytes(neededBytes)} beside the old data, but ${humanizeBytes(usableBytes)} are free`,
      'Free space outside of the data directory, or enlarge the volume.',
    );
}

/** Throws if etcd would reject writes to the restored database. */
export function assertQuota(host: Host, { sizeBytes }: { sizeBytes: number }, verb = 'install'): void {
  const quotaBytes = Number(host.settings.values.get('quota-backend-bytes')?.text) || DEFAULT_QUOTA;
  if (quotaBytes > 0 && sizeBytes >= quotaBytes)
    throw refusal(
      verb,
      `its database has ${humanizeBytes(sizeBytes)}, so etcd would reject writes`,
      'Raise quota-backend-bytes on every host.',
    );
}

/** Throws if clients could see the revision fall. An equal one is accepted, so that mixed runs can be repaired. */
export function assertRevisionHolds(old: OldData | undefined, { revision }: RestoredDirectory): void {
  if (!old || revision >= (old.revision ?? CLOCK_REVISION_MIN)) return;
  throw refuse(
    `its revision ${revision} ${old.revision ? `is below the ${old.revision}` : 'may be below that'} of ${old.memberDir}`,
    'Restore again on this host, or with a copy of that directory as --old-data-dir, and install that restore on all hosts. If you restart all clients, --allow-lower-revision goes on.',
  );
}

/**
 * Throws unless each old and new peer is stopped, runs the restored cluster, is named as gone, or is silent and unstarted.
 * A refused connection does not outlast a reboot, so a member that the restore leaves out must be named as gone.
 */
export function assertPeersReady(
  facts: DoctorFacts,
  restored: RestoredDirectory,
  { gone, unstarted, ...old }: OldCluster & { gone: readonly string[] },
): void {
  const known = [...restored.others, ...facts.store.members, ...old.members];
  for (const peer of facts.peers) {
    const { url, reach, clusterId, members, problem } = peer;
    const entries = [...members, ...known].filter(({ peerUrls }) => peerUrls.includes(url));
    const name = entries.find((entry) => entry.name !== '')?.name ?? url;
    if (clusterId !== undefined && clusterId !== restored.clusterId)
      throw refuse(
        `${name} runs the old cluster, or one of another restore: ${url} answers for cluster ${clusterId}`,
        'Run etcdkit member stop on its host. All hosts must install the directories of one restore.',
      );
    // Raft panics if a member has lost entries that it has acknowledged.
    const isAwaited = members.some(({ id, hasStarted }) => id === restored.memberId && !hasStarted);
    if (members.length > 0 && !isAwaited)
      throw refuse(
        `the restored cluster no longer waits for it, according to ${name}`,
        'Run etcdkit member replace.',
      );
    const isKnown = reach === 'answers' || problem === REFUSED_CONNECTION;
    const isGone = gone.some((text) => text === url || entries.some((entry) => isMemberCalled(entry, text)));
    const hasNeverRun =
      reach === 'silent' && name === url && unstarted.some((one) => isMemberCalled(one, url));
    if (!isKnown && !isGone && !hasNeverRun)
      throw refuse(
        `${name} may still run the old cluster: ${problem}`,
        'Run etcdkit member stop on its host. If that host is gone for good, name it with --gone.',
      );
  }
  const keptUrls = [restored.own, ...restored.others].flatMap(({ peerUrls }) => peerUrls);
  const isNamed = (member: Member): boolean =>
    gone.some((text) =>
      known.some((entry) => haveCommonUrl(entry.peerUrls, member.peerUrls) && isMemberCalled(entry, text)),
    );
  const leftOut = old.peers
    .filter(({ peerUrls }) => !haveCommonUrl(peerUrls, [...keptUrls, ...facts.settings.peerUrls]))
    .filter((member) => !isNamed(member) && unstarted.every(({ id }) => id !== member.id));
  if (leftOut.length === 0) return;
  const names = joinWithAnd([...new Set(leftOut.map(({ name, peerUrls }) => name || peerUrls.join()))]);
  throw refuse(
    `the restore leaves out ${names}, so the old cluster could run again after a reboot`,
    'Run etcdkit member stop on the host of each, unless that is gone for good. Then name each with --gone.',
  );
}
