/** `compare`: checks the members of a cluster for damage and divergence, and recommends the member to keep. */
import { disposableList } from '../../base/closing.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { isDirectoryKind } from '../../datadir/paths.ts';
import { UsageError } from '../../errors.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { assertUnchanged, openDatabase } from '../../store/database.ts';
import type { RunOptions } from '../../ui/options.ts';
import { type Agreement, findAgreement } from './agreement.ts';
import { type Conflict, findRelations } from './conflicts.ts';
import { describeContent } from './content.ts';
import { findDivergence, type Divergence } from './divergence.ts';
import { type ComparedMember, examineMember, type OpenMember, comparedPath } from './member.ts';
import { judgeCompleteness, type RankedMember, rankMembers } from './ranking.ts';
import type { RecordRange } from './records.ts';
import { type CompareReport, type CompareResult, type MemberDivergence, toCompareResult } from './result.ts';

/** The options of `compare`. It has only those of every function. */
export interface CompareOptions extends RunOptions {}

/** Compares data directories, databases and backups. Throws if an input is missing or changes while it is read. */
export async function compareInputs(
  inputs: string | readonly string[],
  _options: CompareOptions,
  context: Context,
): Promise<CompareResult> {
  const report = await compareMembers([inputs].flat(), context);
  if (report.members.length === 1 && !isDirectoryKind(report.members[0]!.kind))
    throw new UsageError('usage.arguments', 'compare needs a second input');
  return toCompareResult(report);
}

/** Examines each input, and relates it to the others. */
export async function compareMembers(paths: readonly string[], context: Context): Promise<CompareReport> {
  context.expectPhases?.(2 * paths.length);
  // All inputs stay open, because each is read more than once.
  using inputs = disposableList<OpenedInput>();
  for (const path of paths) inputs.push(await openInput(path, {}, context));
  const members: ComparedMember[] = [];
  for (const input of inputs) members.push(await examineMember(input));
  const open: OpenMember = (member) =>
    openDatabase(comparedPath(inputs[members.indexOf(member)]!, member.receivedIndex));
  const clusters = groupByCluster(members);
  if (clusters.length > 1) {
    return {
      members,
      clusters,
      agreement: undefined,
      conflicts: [],
      isForked: false,
      recommended: [],
      divergences: [],
      ranking: [],
      completeness: undefined,
    };
  }
  const { conflicts, continued, unlinked } = await findRelations(members, inputs, open);
  const agreement = await findAgreement(members, conflicts, open, context);
  const differ = (pair: Conflict['members']): boolean => haveOtherData(pair, conflicts, agreement);
  const forks = [
    ...conflicts.filter(({ kind }) => kind === 'entries' || kind === 'keys').map((one) => one.members),
    ...unlinked.filter(differ),
  ];
  const isForked = forks.length > 0;
  for (const [at, member] of isForked ? members.entries() : [])
    if (member.damageCount === 0 && member.isRead) member.content = await describeContent(inputs[at]!);
  const ranking = rankMembers(members, agreement, isForked ? [...forks, ...unlinked] : []);
  // The position in raft does not show which of two versions of the data is right.
  const unsuspected = ranking.flatMap(({ member, isSuspect }) => (isSuspect ? [] : member));
  const best = ranking.flatMap(({ member, rank }) => (rank === 1 ? member : []));
  const isContested = best.some((member) =>
    [...best, ...unsuspected].some((other) => differ([member, other])),
  );
  const recommended = isForked || isContested ? [] : best;
  const divergences = agreement ? await findDivergences(agreement, ranking, open, context) : [];
  const versions = agreement?.groups.filter((group) =>
    group.members.some(({ damageCount }) => damageCount === 0),
  );
  const completeness = judgeCompleteness(ranking, {
    isSplit: conflicts.length > 0 || (versions?.length ?? 0) > 1,
    uncompared: (agreement?.leftOut ?? members).filter(
      (member) => !continued.some((pair) => pair.includes(member) && pair.includes(ranking[0]!.member)),
    ),
  });
  return {
    members,
    clusters,
    agreement,
    conflicts,
    isForked,
    recommended,
    divergences,
    ranking,
    completeness,
  };
}

function haveOtherData(
  pair: Conflict['members'],
  conflicts: readonly Conflict[],
  agreement: Agreement | undefined,
): boolean {
  const hashes = pair.flatMap(
    (member) => agreement?.groups.find(({ members }) => members.includes(member))?.hash ?? [],
  );
  return (
    new Set(hashes).size > 1 ||
    conflicts.some(({ members }) => members.every((member) => pair.includes(member)))
  );
}

/**
 * Groups members by the cluster id in their WAL. A backup has no cluster id, so it is assigned to a cluster by the
 * member ids that it lists.
 */
function groupByCluster(members: readonly ComparedMember[]): ComparedMember[][] {
  const clusters: ComparedMember[][] = [];
  for (const member of members) {
    const own = clusters.find((cluster) => cluster.every((other) => isSameCluster(member, other)));
    if (own) own.push(member);
    else clusters.push([member]);
  }
  return clusters;
}

function isSameCluster(a: ComparedMember, b: ComparedMember): boolean {
  if (a.clusterId !== undefined && b.clusterId !== undefined) return a.clusterId === b.clusterId;
  const isUnknown = a.knownIds.length === 0 || b.knownIds.length === 0;
  return isUnknown || a.knownIds.some((id) => b.knownIds.includes(id));
}

async function findDivergences(
  { groups, revision, compactRevision }: Agreement,
  ranking: readonly RankedMember[],
  open: OpenMember,
  context: Context,
): Promise<MemberDivergence[]> {
  const ranked = ranking.map(({ member }) => member);
  const from = ranked.find((member) => groups.some((group) => group.members.includes(member)));
  const divergences: MemberDivergence[] = [];
  for (const { members } of groups) {
    if (!from || members.includes(from)) continue;
    const [member] = members as [ComparedMember];
    const divergence = await comparePair(from, member, { revision, compactRevision }, open, context);
    if (divergence) divergences.push({ from, member, divergence });
  }
  return divergences;
}

async function comparePair(
  ours: ComparedMember,
  theirs: ComparedMember,
  range: RecordRange,
  open: OpenMember,
  context: Context,
): Promise<Divergence | undefined> {
  using ourData = open(ours);
  using theirData = open(theirs);
  const progress = context.progress?.(`comparing ${theirs.path}`);
  const pacer = new Pacer({ signal: context.signal, progress });
  const sources = { ours: ourData.source, theirs: theirData.source };
  const divergence = await findDivergence(sources, range, pacer);
  for (const database of [ourData, theirData]) assertUnchanged(database);
  return divergence;
}
