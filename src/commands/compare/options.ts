/** The options of `compare`, and its library function. */
import { formatId } from '../../format/ids.ts';
import type { CompareReport, MemberDivergence } from './compare.ts';
import type { ComparedMember } from './member.ts';
import { callFunction, inputListOf } from '../../ui/old-call.ts';
import { keyDocument } from '../../ui/key-items.ts';
import type { OptionsOf } from '../../ui/options.ts';

/** Compares stopped members or backups, and ranks them. Damage is part of the report. Throws `io.` errors and `kind.unknown`. */
export function compare(inputs: readonly string[], options: OptionsOf<{}> = {}): Promise<CompareResult> {
  const paths = inputListOf(inputs);
  return callFunction({ flags: {}, inputs: paths, options }, async (_, context) => {
    const { compareMembers } = await import('./compare.ts');
    return compareDocument(await compareMembers(paths, context));
  });
}

/** The report of {@link compare}, as `--json` prints it. */
export type CompareResult = ReturnType<typeof compareDocument>;

/** Returns the members in the order of their ranks. An unknown value is null. */
export function rankedMembers({ members, ranking, agreement }: CompareReport) {
  const ranked =
    ranking.length > 0 ? ranking : members.map((member) => ({ member, rank: null, reasons: [] }));
  return ranked.map(({ member, rank, reasons }) => ({
    rank,
    path: member.path,
    verdict: member.verdict,
    memberId: member.memberId === undefined ? null : formatId(member.memberId),
    name: member.name,
    clusterId: member.clusterId === undefined ? null : formatId(member.clusterId),
    schemaVersion: member.schemaVersion ?? null,
    lastTerm: member.last?.term ?? null,
    lastIndex: member.last?.index ?? null,
    commit: member.commit ?? null,
    consistentIndex: member.applied?.index ?? null,
    revision: member.revision || null,
    compactRevision: member.revision ? member.compactRevision : null,
    hashKv: agreement?.groups.find((group) => group.members.includes(member))?.hash ?? null,
    reasons,
  }));
}

export function compareDocument(report: CompareReport) {
  const { clusters, agreement, divergences, completeness } = report;
  const paths = (members: readonly ComparedMember[]) => members.map(({ path }) => path);
  const inputs = (members: readonly ComparedMember[]) => members.map(({ path }) => ({ path }));
  return {
    members: rankedMembers(report),
    recommended: paths(report.recommended),
    clusters: clusters.map(paths),
    data: agreement
      ? {
          revision: agreement.revision,
          compactRevision: agreement.compactRevision,
          isAsServed: agreement.isAsServed,
          groups: agreement.groups.map((group) => ({ hashKv: group.hash, inputs: inputs(group.members) })),
          unknown: paths(agreement.leftOut),
        }
      : null,
    conflicts: report.conflicts.map(({ kind, members: pair }) => ({ kind, inputs: inputs(pair) })),
    partings: divergences.map(divergenceValue),
    completeness: completeness ?? null,
  };
}

function divergenceValue({ from, member, divergence }: MemberDivergence) {
  const keys = divergence.keys.map(({ key, ours, theirs }) => ({
    ...keyDocument(key),
    from: ours ? { ...ours } : null,
    here: theirs ? { ...theirs } : null,
  }));
  return { from: from.path, path: member.path, ...divergence, keys };
}
