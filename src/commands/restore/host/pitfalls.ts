/** Notes and warnings about a successful restore whose result can fail later. */
import { argument, sh } from '../../../base/text/shell.ts';
import { withLogin } from '../../../check/advice.ts';
import { formatId } from '../../../format/ids.ts';
import type { Member } from '../../../format/proto/member-json.ts';
import { DEFAULT_PEER_URLS } from '../../../datadir/cluster-plan.ts';
import { nonUtf8Name } from '../../../datadir/upgrade.ts';
import type { SchemaState } from '../../../store/schema/state.ts';
import { parseVersion, type Version } from '../../../store/versions.ts';
import { step, type Step } from '../../../base/text/step.ts';
import type { Bump } from '../bump.ts';
import { ctlCommand, type PlannedMember } from './next-steps.ts';
import type { HostService } from '../request.ts';

/** The defaults that a restore applied, or could not apply. */
export interface Choices {
  isAllMembers: boolean;
  isTokenRandom: boolean;
  /** Whether the revision was raised by default. */
  isRaised: boolean;
  /** Whether one member of several was restored without a token, or from a data directory. */
  lacksToken: boolean;
  isDirectoryPerHost: boolean;
  /** Whether the bump is a fixed amount. */
  isBumpFixed: boolean;
  /** Whether several members were taken from rows that no raft configuration confirms. */
  hasUnconfirmedMembers: boolean;
}

/** Returns notes on the token and the revision that the restore chose. */
export function choiceNotes(
  { isTokenRandom, isRaised }: Choices,
  { bump, dryRun }: { bump: Bump | undefined; dryRun: boolean },
): string[] {
  const notes = (bump?.old ?? []).map(
    ({ path, revision, isLowerBound }) =>
      `${path} reached revision ${revision}${isLowerBound ? ' at least' : ' at most'}`,
  );
  if (isRaised)
    notes.push('the revision is raised, so that clients reload; --bump-revision 0 turns this off');
  if (isTokenRandom && dryRun) notes.push('the token is random, so a real run has other ids');
  return notes;
}

/** Returns a warning if an old directory has members that the restore does not replace. They may keep their quorum. */
export function leftMemberWarnings(
  members: ReadonlyArray<Pick<Member, 'peerUrls'>>,
  old: ReadonlyArray<{ members: readonly Member[] }>,
): string[] {
  const urls = members.flatMap(({ peerUrls }) => peerUrls);
  const missing = old
    .flatMap((directory) => directory.members)
    .filter(({ peerUrls }) => !peerUrls.some((url) => urls.includes(url)));
  const left = [...new Set(missing.map(({ name, peerUrls }) => name || peerUrls.join()))];
  if (left.length === 0) return [];
  return [
    `the old cluster also has ${left.sort().join(', ')}, which would go on serving as a second cluster`,
    'stop them for good, or add them with --initial-cluster',
  ];
}

/** Returns the ways in which old members or old revisions can come back. */
export function choiceWarnings(choices: Choices): string[] {
  const warnings: string[] = [];
  if (choices.isBumpFixed)
    warnings.push('if the cluster was restored or bumped after this backup, the bump must exceed that too');
  if (choices.lacksToken)
    warnings.push(
      'with the default token, a member of an earlier restore can join and split the cluster',
      'pass the same new --initial-cluster-token on every host, or use --all-members',
    );
  if (choices.hasUnconfirmedMembers)
    warnings.push('check the members: data from etcd 3.4 also lists those from before an earlier restore');
  if (choices.isDirectoryPerHost)
    warnings.push('restore every member from this same directory: those of other members hold other data');
  return warnings;
}

interface Restored {
  members: readonly PlannedMember[];
  services?: readonly HostService[] | undefined;
  targetVersion: Version;
}

/**
 * Returns a note if the only member has the default peer URL. etcd keeps using the stored URL even if it is started
 * with a different one.
 */
export function peerUrlNotes(restored: Restored, old: SchemaState): Step[] {
  const [member, ...others] = restored.members;
  if (others.length > 0 || member?.peerUrls.join() !== DEFAULT_PEER_URLS) return [];
  return [
    step(
      withLogin(
        `other hosts cannot reach the default peer URL ${DEFAULT_PEER_URLS}; before adding a member, run on its host`,
        old.isAuthEnabled,
      ),
      sh`${ctlCommand(restored)} member update ${argument(formatId(member.id))} --peer-urls=URL`,
    ),
  ];
}

/** Returns a warning for each etcd of this host that has the name of a member, and none of its peer URLs. */
export function otherUrlWarnings({ members, services = [] }: Restored): string[] {
  return members.flatMap((member) => {
    const namesakes = services.filter(({ name, peerUrls }) => name === member.name && peerUrls);
    const urls = namesakes.flatMap(({ peerUrls }) => peerUrls!);
    if (urls.length === 0 || urls.some((url) => member.peerUrls.includes(url))) return [];
    const effect = members.length > 1 ? 'its peers would not reach it' : 'no later member would reach it';
    return [
      `${member.name} is restored with the peer URL ${member.peerUrls.join()}, but this host's settings have ${urls.join()}, so ${effect}`,
      "if it is to run with those settings, restore again with each member's current URL in --initial-cluster",
    ];
  });
}

/** Returns the conditions under which etcd fails on the restored directories. `old` is the state in the backup. */
export function startWarnings({ members, targetVersion }: Restored, old: SchemaState): string[] {
  const warnings: string[] = [];
  // If a member id is reused, a leader of the old cluster that is still running recognises the member, and sends it a
  // commit index beyond the end of its new WAL.
  const isIdReused = members.some(({ id }) => old.members.some((member) => member.id === id));
  if (members.length > 1 && old.members.length > 1 && isIdReused) {
    warnings.push(
      'the new cluster reuses member ids of the old one: stop and restore all members, or etcd panics (tocommit is out of range)',
      'to replace one member of a running cluster instead, run etcdkit member replace on its host, or follow "etcdkit runbook corrupt-member"',
    );
  }
  const obstacle = nonUtf8Name(old, parseVersion(targetVersion));
  if (obstacle) warnings.push(`${obstacle.message}; restore with --target-version 3.6 and replace the name`);
  return warnings;
}
