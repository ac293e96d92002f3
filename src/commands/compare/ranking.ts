/**
 * Ranks members to choose the one to keep. Undamaged members that agree with the majority come first. Ties are broken
 * as in a raft election: by the term of the last entry, then by its index. Between two histories, neither a
 * majority, a term nor a revision is evidence, so only damage puts one below the other. This module does no I/O.
 */
import type { Agreement } from './agreement.ts';
import type { ComparedMember, WalPosition } from './member.ts';

/** Term of the entries that a member writes before the first election. */
const BOOTSTRAP_TERM = 1;

export interface RankedMember {
  /** Rank, starting at 1. Members that tie share a rank. */
  rank: number;
  member: ComparedMember;
  /** Reasons for the rank, most important first. */
  reasons: string[];
  /** Whether it is damaged, has the alarm CORRUPT, or differs from the majority. */
  isSuspect: boolean;
}

interface Judged extends Omit<RankedMember, 'rank'> {
  /** The merits that count between histories too. */
  health: readonly number[];
  /** Sort key, compared lexicographically. Higher is better. */
  merits: readonly number[];
}

/** Returns the members from best to worst, and otherwise in their order. `forks` are the pairs that may have different histories. */
export function rankMembers(
  members: readonly ComparedMember[],
  agreement: Agreement | undefined,
  forks: ReadonlyArray<readonly ComparedMember[]> = [],
): RankedMember[] {
  const judged = members.map((member) => judge(member, members, agreement, forks.length > 0));
  const outranks = (a: Judged, b: Judged): boolean =>
    forks.some((pair) => pair.includes(a.member) && pair.includes(b.member))
      ? compareMerits(a.health, b.health) > 0
      : compareMerits(a.merits, b.merits) > 0;
  const ranked = judged.map((own) => {
    const { member, reasons, isSuspect } = own;
    return { rank: judged.filter((other) => outranks(other, own)).length + 1, member, reasons, isSuspect };
  });
  return ranked.sort((a, b) => a.rank - b.rank);
}

function compareMerits(a: readonly number[], b: readonly number[]): number {
  const index = a.findIndex((merit, i) => merit !== b[i]);
  return index < 0 ? 0 : a[index]! - b[index]!;
}

function judge(
  member: ComparedMember,
  members: readonly ComparedMember[],
  agreement: Agreement | undefined,
  isForked: boolean,
): Judged {
  const { damageCount, memberId, commit = 0, applied, revision } = member;
  const isAccused = members.some(({ corruptIds }) => memberId !== undefined && corruptIds.includes(memberId));
  const vote = voteOn(member, agreement);
  const place = latestPosition(member);
  const reasons: string[] = [];
  if (damageCount > 0) reasons.push('it is damaged');
  if (isAccused) reasons.push('etcd raised the alarm CORRUPT for it');
  if (isForked) reasons.push(member.content ?? `it has revision ${revision}`);
  if (vote && !isForked) reasons.push(vote.reason);
  if (place.index > 0 && !isForked) reasons.push(describePlace(member, members));
  const health = [damageCount > 0 ? 0 : 1, isAccused ? 0 : 1];
  return {
    member,
    reasons,
    health,
    isSuspect: damageCount > 0 || isAccused || vote?.isLost === true,
    merits: [...health, vote?.isLost ? 0 : 1, place.term, place.index, commit, applied?.index ?? 0, revision],
  };
}

/** Compares a member's data with the majority. Returns undefined if there is no disagreement. */
function voteOn(
  member: ComparedMember,
  agreement: Agreement | undefined,
): { isLost: boolean; reason: string } | undefined {
  if (!agreement) return undefined;
  const { groups, revision } = agreement;
  const own = groups.find((group) => group.members.includes(member));
  if (!own) return { isLost: false, reason: `its data at revision ${revision} cannot be compared` };
  if (groups.length === 1) return undefined;
  const [first, second] = groups.map((group) => group.members.length) as [number, number];
  if (own.members.length < first) return { isLost: true, reason: 'its data differs from the majority' };
  const count = groups.reduce((sum, group) => sum + group.members.length, 0);
  const reason =
    first === second
      ? 'no version of the data has a majority'
      : `${first} of ${count} members have the same data`;
  return { isLost: false, reason };
}

/** Returns the member's last WAL entry, or its last applied entry if it has no WAL. */
const latestPosition = ({ last, applied }: ComparedMember): WalPosition =>
  last ?? applied ?? { term: 0, index: 0 };

/** Formats a position as `entry 33 of term 2`. The term is omitted if unknown, as in a backup of etcd 3.4. */
export const placeText = ({ term, index }: WalPosition): string =>
  `entry ${index}${term > 0 ? ` of term ${term}` : ''}`;

const comparePlaces = (a: WalPosition, b: WalPosition): number => a.term - b.term || a.index - b.index;

function describePlace(member: ComparedMember, members: readonly ComparedMember[]): string {
  const place = latestPosition(member);
  const furthest = members.map(latestPosition).reduce((a, b) => (comparePlaces(b, a) > 0 ? b : a));
  const what = member.last ? 'its WAL' : 'its database';
  const at = placeText(place);
  const isTied = members.some(
    (other) => other !== member && comparePlaces(latestPosition(other), place) === 0,
  );
  if (comparePlaces(place, furthest) === 0)
    return isTied ? `${what} reaches ${at}` : `${what} goes furthest, to ${at}`;
  return `${what} ends at ${at}, but another member reaches ${placeText(furthest)}`;
}

/**
 * Reports whether the best-ranked member has every acknowledged write. Returns undefined if that member has no WAL or
 * its voters are unknown. `isSplit` means that undamaged members have different data or entries.
 */
export function judgeCompleteness(
  ranking: readonly RankedMember[],
  { isSplit = false, uncompared = [] }: { isSplit?: boolean; uncompared?: readonly ComparedMember[] } = {},
): { isComplete: boolean; reason: string } | undefined {
  const [best, ...others] = ranking.map(({ member }) => member);
  if (!best?.last || best.voterIds.length === 0) return undefined;
  if (isSplit) return { isComplete: false, reason: 'the members differ, and each may have accepted writes' };
  const running = [best, ...others].find(({ isRunning }) => isRunning);
  if (running) return { isComplete: false, reason: `etcd is running on ${running.path}` };
  const last = best.last;
  const ahead = others.find((member) => member.last && comparePlaces(member.last, last) > 0);
  if (ahead) {
    const reason = `the WAL of ${ahead.path} goes further, to ${placeText(ahead.last!)}`;
    return { isComplete: false, reason };
  }
  // An entry that any input has applied or committed was in the WALs of a majority, whatever is left of them.
  const informed = [best, ...others].find((member) => knownCommit(member) > last.index);
  if (informed)
    return {
      isComplete: false,
      reason: `${informed.path} shows that entry ${knownCommit(informed)} is committed`,
    };
  // A restore and `--force-new-cluster` keep the ids, so a member that only seems to lag may have its own writes.
  const stranger = uncompared.find((member) => member !== best && member.last && member.damageCount === 0);
  if (stranger)
    return { isComplete: false, reason: `nothing shows that ${stranger.path} has the same history` };
  // A member that has never had a leader may be one that etcd has recreated on an empty directory.
  const comparedIds = ranking.flatMap(({ member }) => {
    const hasHadLeader = (member.last?.term ?? 0) > BOOTSTRAP_TERM || last.term <= BOOTSTRAP_TERM;
    return member.last && member.damageCount === 0 && !member.endLoss && hasHadLeader
      ? (member.memberId ?? [])
      : [];
  });
  // A change of the members may or may not have taken effect, and either set can have acknowledged writes.
  const judged = [best.voterIds, best.committedVoterIds].map((voters) => judgeVoters(voters, comparedIds));
  const doubt = judged.find(({ isComplete }) => !isComplete);
  const open = [best, ...others].find(({ endLoss }) => endLoss);
  return doubt && open
    ? { ...doubt, reason: `the WAL of ${open.path} ${open.endLoss}` }
    : (doubt ?? judged[0]);
}

const knownCommit = ({ applied, commit = 0, snapIndex = 0 }: ComparedMember): number =>
  Math.max(applied?.index ?? 0, commit, snapIndex);

/**
 * An acknowledged write is in the WALs of a majority of the voters. If the voters that were not compared are fewer than a
 * majority, at least one compared voter has the write.
 */
function judgeVoters(
  voters: readonly bigint[],
  comparedIds: readonly bigint[],
): { isComplete: boolean; reason: string } {
  const heardCount = voters.filter((id) => comparedIds.includes(id)).length;
  const quorum = Math.floor(voters.length / 2) + 1;
  const compared = `${heardCount} of ${voters.length} voters were compared`;
  if (voters.length - heardCount < quorum)
    return { isComplete: true, reason: voters.length === 1 ? 'it is the only voter' : compared };
  return { isComplete: false, reason: `only ${compared}` };
}
