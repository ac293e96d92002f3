/** The data that `member install` replaces. It can be in any state, and what is unreadable is unknown. */
import { dirname, join } from 'node:path';
import { isDirectory, listNames } from '../../base/fs/directory.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { listUnstarted } from '../../datadir/membership.ts';
import { readFinalCluster } from '../../datadir/reader.ts';
import {
  hasMemberData,
  listPastMembers,
  type MemberSummary,
  readMemberSummary,
} from '../../datadir/summary.ts';
import type { SourceRecord } from '../../datadir/source-record.ts';
import { ToolError } from '../../errors.ts';
import { MEMBER_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import { formatId, parseId } from '../../format/ids.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { KEPT_PREFIX } from '../../host/doctor/gather/nearby.ts';
import { haveCommonUrl, isInstallPending } from '../../host/doctor/model.ts';
import { type DataPlace, dataPlaceOf } from '../../host/host.ts';
import { listUnjoined, readRestoreRecord } from '../../host/replaced.ts';
import { initialMembersOf } from '../../host/settings/launch.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { decodeSchema } from '../../store/schema/state.ts';
import { readRevisionBound } from '../../inspect/old-revision.ts';
import type { LocalMember } from './local-member.ts';

export interface OldFiles {
  memberDir: string;
  walDir: string;
}

/** Returns the paths of the old data. After an interruption, that is the data which was set aside last. */
export function findOldData({ dataDir, walDir }: DataPlace): OldFiles | undefined {
  const latestIn = (directory: string, prefix: string): string[] =>
    (isDirectory(directory) ? listNames(directory) : [])
      .map((name) => join(directory, name))
      .filter((path) => path.startsWith(prefix))
      .sort()
      .slice(-1);
  const walDirs = walDir === undefined ? [] : [walDir, ...latestIn(dirname(walDir), `${walDir}.old-`)];
  return [join(dataDir, MEMBER_DIRECTORY), ...latestIn(dataDir, join(dataDir, KEPT_PREFIX))]
    .filter(isDirectory)
    .map((memberDir) => ({ memberDir, walDir: walDirs.find(isDirectory) ?? join(memberDir, WAL_DIRECTORY) }))
    .find(hasData);
}

/** Like {@link findOldData}, but data that was set aside counts only while the install that did so is unfinished. */
export function findCurrentData({ host, model }: LocalMember): OldFiles | undefined {
  const place = dataPlaceOf(host);
  const old = findOldData(place);
  return old?.memberDir === join(place.dataDir, MEMBER_DIRECTORY) || isInstallPending(model.facts)
    ? old
    : undefined;
}

/** Returns whether the readable data shows that no key was ever written. */
export function isEmptyCluster({
  wal,
  hasKeyWrites,
  revision = 0,
  isDatabaseUnreadable,
}: MemberSummary): boolean {
  return wal !== 'unknown' && !hasKeyWrites && !isDatabaseUnreadable && revision <= EMPTY_STORE_REVISION;
}

/** A member that fails to join leaves an empty database, and no WAL. */
function hasData(paths: OldFiles): boolean {
  const summary = readMemberSummary(paths);
  const { wal, revision = 0, schema, isDatabaseUnreadable } = summary;
  const isEmpty = revision <= EMPTY_STORE_REVISION && !schema?.consistentIndex && !isDatabaseUnreadable;
  return hasMemberData(summary) && !(wal === 'absent' && isEmpty);
}

/** The old data of a place, and the highest revision that it can have reached, if that is known. */
export interface OldData {
  memberDir: string;
  revision: number | undefined;
}

/** The bound is as tight as the comparison with the restored revision needs. */
export async function readOldData(
  place: DataPlace,
  restored: { revision: number },
  context: Context,
): Promise<OldData | undefined> {
  const old = findOldData(place);
  if (!old) return undefined;
  const revision = await readRevisionBound(old, restored.revision, context).catch((error: unknown) => {
    const isFinal =
      !(error instanceof ToolError) || ['interrupted', 'mvcc.revision-key'].includes(error.code);
    if (isFinal) throw error;
    return undefined;
  });
  return { memberDir: old.memberDir, revision };
}

export interface OldCluster {
  clusterId: bigint | undefined;
  /** Every member that the old data lists, also in outdated rows. */
  members: readonly Member[];
  /** The current members besides its own. */
  peers: readonly Member[];
  /** The members that were added, and have not started. */
  unstarted: readonly Member[];
}

/**
 * Returns the old cluster with every member that may still run it. Data that is missing, empty or founded anew names
 * none, so the settings count then, and the source of the restore if it lists this host.
 */
export async function countOldMembers(
  member: LocalMember,
  { source, others }: { source: SourceRecord | undefined; others: readonly Member[] },
  context: Context,
): Promise<OldCluster> {
  const { host } = member;
  const { name, peerUrls: ownUrls } = member.model.facts.settings;
  const old = await readOldCluster(dataPlaceOf(host), others, context);
  const toMember = (known: { id?: string; name: string; peerUrls: string[] }): Member => ({
    id: parseId(known.id ?? '') ?? 0n,
    name: known.name,
    peerUrls: known.peerUrls,
    clientUrls: [],
    isLearner: false,
  });
  const { awaited = [] } =
    readRestoreRecord(host, old.clusterId === undefined ? undefined : formatId(old.clusterId)) ?? {};
  const further = listUnjoined(
    awaited,
    old.members.map((one) => ({ ...one, hasStarted: true })),
  ).map(toMember);
  if (!namesPeers(findCurrentData(member), old)) {
    const { members: listed = [] } = source ?? {};
    if (listed.some(({ peerUrls }) => haveCommonUrl(peerUrls, ownUrls)))
      further.push(...listed.map(toMember));
    const initial = initialMembersOf(host.settings);
    if (initial.has(name))
      further.push(...Array.from(initial, ([other, peerUrls]) => toMember({ name: other, peerUrls })));
  }
  // Without its WAL, the data does not show which row is its own.
  const peers = old.peers.filter(({ peerUrls }) => !haveCommonUrl(peerUrls, ownUrls));
  for (const candidate of further.filter(({ peerUrls }) => peerUrls.length > 0))
    if (
      ![ownUrls, ...peers.map(({ peerUrls }) => peerUrls)].some((urls) =>
        haveCommonUrl(urls, candidate.peerUrls),
      )
    )
      peers.push(candidate);
  return { ...old, peers, members: [...old.members, ...peers] };
}

/** The first node of kubeadm founds a cluster of its own whenever it starts without data. */
function namesPeers(files: OldFiles | undefined, { members }: OldCluster): boolean {
  const summary = files && readMemberSummary(files);
  if (!summary || isEmptyCluster(summary) || members.length === 0) return false;
  const isAlone =
    members.every(({ id }) => id === summary.memberId) && !summary.schema?.removedMembers.length;
  return !(isAlone && summary.isBootstrapped);
}

/** Reads the WAL too, because the rows of the database can lack the start of a member. `others` are further rows. */
async function readOldCluster(
  place: DataPlace,
  others: readonly Member[],
  { signal }: Context,
): Promise<OldCluster> {
  const old = findOldData(place);
  if (!old) return { clusterId: undefined, members: [], peers: [], unstarted: [] };
  const summary = readMemberSummary(old);
  const { clusterId, memberId, schema = decodeSchema(new Map(), { file: old.memberDir }) } = summary;
  const recorded = (await readFinalCluster(schema, old, new Pacer({ signal })))?.members ?? [];
  const current = [recorded, schema.members].find(({ length }) => length > 0) ?? listPastMembers(old);
  return {
    clusterId,
    members: [...current, ...schema.members],
    peers: current.filter(({ id }) => id !== memberId),
    unstarted: listUnstarted({ recording: [recorded], others: [schema.members, others] }),
  };
}
