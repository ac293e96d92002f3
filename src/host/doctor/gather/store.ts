/** Derives the facts about this member's data: its identity and position, a better copy, and damage. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { identityIfVisible } from '../../../base/fs/open-file-holders.ts';
import { openFile } from '../../../base/fs/source.ts';
import { plural } from '../../../base/text/humanize.ts';
import { Pacer } from '../../../base/work/pacer.ts';
import { countsAsDamage } from '../../../check/outcome.ts';
import type { VerifyReport } from '../../../check/report.ts';
import { verifyWal } from '../../../check/verify-wal.ts';
import { verify } from '../../../check/verify.ts';
import { affectedBy, type ErrorCode, type Finding, ToolError } from '../../../errors.ts';
import { guessPageSize } from '../../../format/bolt/page-scan.ts';
import { MEMBER_DIRECTORY } from '../../../format/datadir.ts';
import { formatId } from '../../../format/ids.ts';
import type { Context } from '../../../context.ts';
import { memberDatabasePath } from '../../../datadir/paths.ts';
import { scanLastPosition } from '../../../recovery/evidence/last-position.ts';
import { EMPTY_STORE_REVISION } from '../../../store/mvcc/newest-revision.ts';
import { formatMinor, isEarlierPatch, knownVersion, TRAITS } from '../../../store/versions.ts';
import { dataDirOf, hostWalDirOf, settingPath } from '../../host.ts';
import { findUnmounted } from '../../mounts.ts';
import { settingText } from '../../settings/launch.ts';
import type { DoctorFacts, LocalFault, StoreFacts } from '../facts.ts';
import { isNewer, V2_CHECK_SKIP } from '../../../datadir/upgrade.ts';
import { COPY_SUFFIX, isUnusedRestore, type NearbyMember } from './nearby.ts';
import type { Observation } from './observation.ts';
import { toListedMember } from './peers.ts';
import { readWalReach } from './wal-reach.ts';

/** The reason why a member is not observed if its process or its files change meanwhile. */
export const CRASH_LOOP = 'etcd keeps starting and ending; stop its service, and try again';

const FINDINGS_SHOWN = 2;
/** The findings for a database and a WAL that do not fit together. */
const START_CODES: readonly ErrorCode[] = ['log.start', 'log.database-behind'];

const idText = (id: bigint | undefined): string | undefined => (id === undefined ? undefined : formatId(id));

/** The running member answers for files that this process may not read, and for entries that its database lacks yet. */
export function storeOf(seen: Observation, local: readonly LocalFault[]): StoreFacts {
  const { data, own } = seen;
  const { members: stored = [], removedMembers = [], clusterVersion = '', term = 0 } = data.schema ?? {};
  const members = own.peerAnswer?.members ?? stored;
  const revision = data.revision ?? 0;
  // etcd 3.4 never updates a term that a later version has stored.
  const version = knownVersion(clusterVersion);
  const hasKeys = Math.max(revision, own.status?.revision ?? 0) > EMPTY_STORE_REVISION;
  const mayHaveKeys =
    data.hasKeyWrites === true || data.wal === 'unknown' || data.isDatabaseUnreadable === true;
  return {
    wal: data.wal,
    walReach: readWalReach(hostWalDirOf(seen.host)),
    isFounded: data.isBootstrapped === true,
    hasKeys: hasKeys || mayHaveKeys,
    memberId: idText(data.memberId ?? own.metrics?.id),
    clusterId: idText(data.clusterId ?? own.peerAnswer?.clusterId),
    members: members.map(toListedMember),
    hasLiveMembers: own.peerAnswer?.members !== undefined,
    removedIds: removedMembers.filter((id) => members.every((one) => one.id !== id)).map(formatId),
    namedIds: data.schema?.members.flatMap(({ id, name }) => (name === '' ? [] : formatId(id))),
    revision,
    index: data.schema?.consistentIndex ?? 0,
    term: version && TRAITS[version].storesTerm ? term : 0,
    hasUsers: data.schema?.isAuthEnabled || undefined,
    downgradeTo: data.schema?.downgrade?.isEnabled ? data.schema.downgrade.targetVersion : undefined,
    betterCopy: findCopy(seen, { hasKeys, local }),
    isUnsaved: seen.isRunning && local.some(({ id }) => id === 'data-detached' || id === 'data-off-volume'),
  };
}

function writtenMsIn(memberDir: string): number {
  const database = memberDatabasePath(memberDir);
  return identityIfVisible(database) ? statSync(database).mtimeMs : 0;
}

/**
 * A restore can keep the cluster id and lower the revision. So beside data with keys, a copy must also be written later.
 * Between two clusters, only that time counts.
 */
function findCopy(
  { host, data, nearby, replacedIds }: Observation,
  { hasKeys, local }: { hasKeys: boolean; local: readonly LocalFault[] },
): StoreFacts['betterCopy'] {
  const isUnmounted = local.some(({ id, level }) => id === 'disk-unmounted' && level === 'cause');
  if (isUnmounted) return { path: findUnmounted(host)?.point ?? dataDirOf(host), revision: 0 };
  const name = settingText(host.settings, 'name');
  const writtenMs = writtenMsIn(join(dataDirOf(host), MEMBER_DIRECTORY));
  const isBetter = ({ memberDir, data: other, isGivenUp }: NearbyMember): boolean => {
    const isOwn =
      other.schema?.members.some((one) => one.id === other.memberId && one.name === name) === true;
    const isReplaced = replacedIds.some((id) => id === idText(other.clusterId));
    const isOtherCluster = (other.clusterId ?? data.clusterId) !== (data.clusterId ?? other.clusterId);
    const revisionToBeat = Math.max(isOtherCluster ? 0 : (data.revision ?? 0), EMPTY_STORE_REVISION);
    // etcd has never run on the copy of an interrupted install, so it has no write that its backup lacks.
    if (memberDir.endsWith(COPY_SUFFIX)) return false;
    if (isGivenUp || isReplaced || !isOwn || (other.revision ?? 0) <= revisionToBeat) return false;
    return !hasKeys || (!isUnusedRestore(other) && writtenMsIn(memberDir) > writtenMs);
  };
  const copies = nearby
    .filter(isBetter)
    .sort((a, b) => writtenMsIn(b.memberDir) - writtenMsIn(a.memberDir))
    .map(({ memberDir, data: other }) => ({
      path: memberDir,
      revision: other.revision!,
      clusterId: idText(other.clusterId),
    }));
  const ofLatestCluster = copies.filter(({ clusterId }) => clusterId === copies[0]!.clusterId);
  return ofLatestCluster.sort((a, b) => b.revision - a.revision)[0];
}

/** Checks the files in full, and adds the results to the facts. */
export async function addVerification(
  facts: DoctorFacts,
  seen: Observation,
  context: Context,
): Promise<void> {
  const { host, isRunning, version } = seen;
  const { signal, progress } = context;
  const walDir = settingPath(host, 'wal-dir');
  const report = await verify(dataDirOf(host), { walDir, signal, progress: progress?.('verifying') });
  const { store } = facts;
  store.damage = damageIn(report, seen) ?? findLostEntries(report, seen);
  const obstacle = findStartObstacle(report, seen);
  if (obstacle !== undefined && !store.damage && !isRunning && store.wal !== 'absent') {
    const oldest = report.starts.find((one) => one.obstacle === undefined)?.version;
    if (oldest && isNewer(oldest, version!)) store.neededVersion = oldest;
    const id = store.neededVersion ? 'binary-too-old' : 'data-incompatible';
    facts.local.push({ id, level: 'cause', proof: [obstacle] });
  }
  if (isRunning) return;
  if (report.verdict === 'CHANGED WHILE READ') facts.unobserved ??= CRASH_LOOP;
  // The full check ends at a database that it cannot open, and damage can hide the last revisions from the tree.
  const committed =
    report.facts.logCommit ?? (await verifyWal(hostWalDirOf(host), { signal })).facts.logCommit;
  store.index = Math.max(store.index, committed ?? 0);
  if (store.damage) store.revision = Math.max(store.revision, await scanRevision(seen, signal));
}

/** Returns why the installed etcd cannot start. Some obstacles depend on its patch release, or on a setting. */
function findStartObstacle({ starts }: VerifyReport, { host, version }: Observation): string | undefined {
  const { obstacle, needs } = starts.find((one) => version && one.version === formatMinor(version)) ?? {};
  if (!needs) return obstacle;
  const isTooEarly = version?.release !== undefined && isEarlierPatch(version.release, needs.release);
  const lacksSetting =
    needs.setting !== undefined && settingText(host.settings, 'v2-deprecation') !== V2_CHECK_SKIP.value;
  return isTooEarly || lacksSetting ? needs.obstacle : undefined;
}

function damageIn(report: VerifyReport, { host, data, version }: Observation): StoreFacts['damage'] {
  // The full check finds no member if only a separate WAL directory is left.
  if (data.isDatabaseMissing && data.wal === 'used' && report.verdict === 'UNCHECKED')
    return { id: 'database-damaged', proof: [`${dataDirOf(host)} has no member/snap/db`] };
  if (report.verdict !== 'DAMAGED') return undefined;
  const starting = report.starts.filter(({ obstacle }) => obstacle === undefined);
  // The full check judges the start of the version that has written the data, and the host may have another one.
  const canHostStart = starting.some((one) => version && one.version === formatMinor(version));
  const found = report.findings
    .filter(countsAsDamage)
    .filter(({ code }) => !canHostStart || code !== 'log.start')
    // etcd passes over a damaged raft snapshot that it does not need.
    .filter(({ where }) => starting.length === 0 || !where.file?.endsWith('.snap'));
  if (found.length === 0) return undefined;
  const isOfWal = (finding: Finding): boolean =>
    affectedBy(finding) === 'wal' && !(data.isBehindSnapshot && START_CODES.includes(finding.code));
  const proof = found.slice(0, FINDINGS_SHOWN).map(({ message }) => message);
  if (found.length > FINDINGS_SHOWN) proof.push(`there are ${plural(report.damageCount, 'finding')} in all`);
  return { id: found.every(isOfWal) ? 'wal-damaged' : 'database-damaged', proof };
}

/** Raft panics if the leader knows of entries that this member has acknowledged, and now lacks. */
function findLostEntries({ facts }: VerifyReport, { host, runs }: Observation): StoreFacts['damage'] {
  const panic = /tocommit\((\d+)\) is out of range \[lastIndex\((\d+)\)/;
  const [, committed, last] = panic.exec(runs.at(-1)?.lastError ?? '') ?? [];
  // The data may have been replaced since that run.
  if (last === undefined || (facts.logLastIndex ?? 0) > Number(last)) return undefined;
  const proof = [
    `in its log, the leader knows that it had entry ${committed}`,
    `${hostWalDirOf(host)} ends before that`,
  ];
  return { id: 'entries-lost', proof };
}

/** Returns the highest revision in any page of the database, or 0. */
async function scanRevision({ host }: Observation, signal: AbortSignal | undefined): Promise<number> {
  try {
    using source = openFile(memberDatabasePath(join(dataDirOf(host), MEMBER_DIRECTORY)));
    const file = { source, pageSize: guessPageSize(source), pacer: new Pacer({ signal }) };
    return (await scanLastPosition(file)).revision ?? 0;
  } catch (error) {
    if (error instanceof ToolError && error.code !== 'interrupted') return 0;
    throw error;
  }
}
