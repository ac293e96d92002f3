/**
 * Groups members with identical data by hashing each at the highest revision they have in common. Equal hashes say
 * nothing about later revisions, so the members of a group must also be free of conflicts.
 */
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { assertUnchanged } from '../../store/database.ts';
import { hashKv } from '../../store/mvcc/hash.ts';
import type { Conflict } from './conflicts.ts';
import { type ComparedMember, type OpenMember } from './member.ts';

export interface Agreement {
  revision: number;
  /** Highest compaction revision, or −1 if no member was compacted. */
  compactRevision: number;
  /**
   * Whether the hashes equal those that running servers would report. They do not if the members have different
   * compaction revisions.
   */
  isAsServed: boolean;
  /** Groups of members with identical data, largest first. */
  groups: HashGroup[];
  /** Members that lack the revision or whose records are unreadable. */
  leftOut: ComparedMember[];
}

export interface HashGroup {
  hash: number;
  members: ComparedMember[];
}

/**
 * Groups members by hash. Returns undefined if no two members have a revision in common. If all agree, compares those
 * that are further ahead, so that a lagging member cannot hide a later difference.
 */
export async function findAgreement(
  members: readonly ComparedMember[],
  conflicts: readonly Conflict[],
  open: OpenMember,
  context: Context,
): Promise<Agreement | undefined> {
  const common = await groupByHash(members, conflicts, open, context);
  if (common?.groups.length !== 1) return common;
  const ahead = common.groups[0]!.members.filter(
    ({ revision, damageCount }) => revision > common.revision && damageCount === 0,
  );
  const later = ahead.length > 1 ? await findAgreement(ahead, conflicts, open, context) : undefined;
  if (!later || later.groups.length < 2) return common;
  const hashed = later.groups.flatMap((group) => group.members);
  return { ...later, leftOut: members.filter((member) => !hashed.includes(member)) };
}

async function groupByHash(
  members: readonly ComparedMember[],
  conflicts: readonly Conflict[],
  open: OpenMember,
  context: Context,
): Promise<Agreement | undefined> {
  const sound = members.filter(({ damageCount }) => damageCount === 0);
  const revision = commonRevision(sound.length > 1 ? sound : members);
  const holders = members.filter((member) => holds(member, revision));
  if (holders.length < 2) return undefined;
  const compactRevision = Math.max(...holders.map((member) => member.compactRevision));
  const isAsServed = holders.every((member) => member.compactRevision === compactRevision);

  const groups: HashGroup[] = [];
  for (const member of holders) {
    const options = { revision, compactRevision: isAsServed ? undefined : compactRevision };
    const hash = await hashMember(member, options, open, context);
    if (hash === undefined) continue;
    const opponents = conflicts.flatMap((conflict) =>
      conflict.members.includes(member) ? conflict.members : [],
    );
    const group = groups.find(
      (group) => group.hash === hash && !group.members.some((other) => opponents.includes(other)),
    );
    if (group) group.members.push(member);
    else groups.push({ hash, members: [member] });
  }
  groups.sort((a, b) => b.members.length - a.members.length);
  const hashed = new Set(groups.flatMap((group) => group.members));
  const leftOut = members.filter((member) => !hashed.has(member));
  return { revision, compactRevision, isAsServed, groups, leftOut };
}

const holds = (member: ComparedMember, revision: number): boolean =>
  revision > 0 && member.revision >= revision && member.compactRevision <= revision;

/** Returns the revision that is available on the most members. In a tie, the highest revision wins. */
function commonRevision(members: readonly ComparedMember[]): number {
  const holderCount = (revision: number): number =>
    members.filter((member) => holds(member, revision)).length;
  const revisions = members.map(({ revision }) => revision).sort((a, b) => b - a);
  return revisions.reduce((best, revision) => (holderCount(revision) > holderCount(best) ? revision : best));
}

/** Returns the member's hash, or undefined if its records are damaged. */
async function hashMember(
  member: ComparedMember,
  options: { revision: number; compactRevision: number | undefined },
  open: OpenMember,
  context: Context,
): Promise<number | undefined> {
  using database = open(member);
  try {
    const pacer = new Pacer({
      signal: context.signal,
      progress: context.progress?.(`hashing ${member.path}`),
    });
    const { hash } = await hashKv(database.bolt, { ...options, pacer });
    assertUnchanged(database);
    return hash;
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    assertUnchanged(database);
    return undefined;
  }
}
