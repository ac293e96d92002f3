/** The result of `compare`, and its construction from the compared members. */
import { INPUT_VERDICTS, type InputVerdict } from '../../check/outcome.ts';
import type { InputKind } from '../../datadir/paths.ts';
import { formatId } from '../../format/ids.ts';
import { keyText } from '../../base/text/key-text.ts';
import { type FindingJson, findingJson } from '../../ui/report-entry.ts';
import type { Warned } from '../../ui/options.ts';
import type { Agreement } from './agreement.ts';
import type { Conflict } from './conflicts.ts';
import type { Divergence } from './divergence.ts';
import type { ComparedMember } from './member.ts';
import type { judgeCompleteness, RankedMember } from './ranking.ts';
import type { RecordChange } from './records.ts';

/** The result of `compare`. It names each input by its path. */
export interface CompareResult extends Warned {
  /**
   * - `same`: all inputs are undamaged and agree.
   * - `different`: their data differs, or could not be compared.
   * - `complete`: the only input has every acknowledged write.
   * - `undecided`: the only input may lack some.
   * - `damaged`: an input is damaged.
   */
  verdict: 'same' | 'different' | 'complete' | 'undecided' | 'damaged';
  /** The inputs in the order in which they were given. */
  inputs: ComparedInput[];
  /** The inputs to keep. Empty if they differ, and nothing shows which data is right. */
  recommended: string[];
  /** Whether inputs differ, and are not known to come from one history. */
  forked: boolean;
  /** The inputs, grouped by cluster. They are ranked and their data is compared only if there is one cluster. */
  clusters: string[][];
  /** The comparison of the hashes, or null if no two inputs have a revision in common. */
  data: ComparedData | null;
  /** Pairs of undamaged inputs that cannot be of one history. */
  conflicts: ComparedConflict[];
  /** The first difference of each other version of the data from that of the best input. */
  divergences: ComparedDivergence[];
  /** Whether the WAL of the best input has every acknowledged write. Null without a WAL. */
  completeness: ComparedCompleteness | null;
}

/** One input of a comparison. A figure is null if it is unknown. */
export interface ComparedInput {
  /** The input, as it was given. */
  path: string;
  /** Rank, starting at 1. Inputs that tie share a rank. */
  rank: number | null;
  /** Reasons for the rank, most important first. */
  reasons: string[];
  /** The verdict of `verify`. */
  verdict: InputVerdict;
  /** The kind of input. */
  kind: InputKind | 'unknown';
  /** Whether the database could be opened. */
  readable: boolean;
  /** Number of findings that are more than a note. */
  damageCount: number;
  /** The first of them. */
  damage: FindingJson | null;
  /** Id of the member. A backup has none. */
  memberId: string | null;
  /** Name of the member. */
  name: string | null;
  /** Id of the cluster. A backup has none. */
  clusterId: string | null;
  /** Ids of the current and the removed members in the database. */
  knownMemberIds: string[];
  /** Version of the schema, such as `3.6`. */
  schemaVersion: string | null;
  /** Index of the last entry that the database has applied. */
  consistentIndex: number | null;
  /** Term of that entry. */
  term: number | null;
  /** Index of the last entry in the WAL. */
  lastIndex: number | null;
  /** Term of that entry. */
  lastTerm: number | null;
  /** Commit index that the WAL records. */
  commitIndex: number | null;
  /** Current revision. */
  revision: number | null;
  /** Revision of the last compaction, or −1 if there is none. */
  compactRevision: number | null;
  /** Hash of the keys at the revision of the comparison. */
  hashKv: number | null;
}

/** The comparison of the hashes. */
export interface ComparedData {
  /** Revision that was hashed. */
  revision: number;
  /** Highest compaction revision, or −1 if no input was compacted. */
  compactRevision: number;
  /** Whether running servers would report the same hashes. They do not if their compactions differ. */
  asServed: boolean;
  /** Groups of inputs with identical data, largest first. */
  groups: ComparedGroup[];
  /** Inputs that lack the revision, or whose records are unreadable. */
  notCompared: string[];
}

/** Inputs with identical data. */
export interface ComparedGroup {
  /** Their hash. */
  hashKv: number;
  /** Their paths. */
  paths: string[];
}

/** Two inputs that cannot be of one history. */
export interface ComparedConflict {
  /**
   * - `entries`: they have committed different entries.
   * - `revisions`: their revisions do not fit their entries.
   * - `keys`: the old keys of the later one are not those of the earlier one.
   * - `access`: their leases, users or roles do not fit their entries.
   */
  kind: 'entries' | 'revisions' | 'keys' | 'access';
  /** Their paths. */
  paths: string[];
}

/** The first difference between two inputs. */
export interface ComparedDivergence {
  /** The input that differs. */
  path: string;
  /** The best input, from which it differs. */
  from: string;
  /** Revision of the difference. */
  revision: number;
  /** Whether that revision is compacted, so that they may have diverged earlier. */
  compacted: boolean;
  /** Number of records from that revision on that differ, or exist on only one side. */
  recordCount: number;
  /** The keys that differ at that revision. */
  differingKeys: ComparedKey[];
  /** Whether there are more such keys. */
  truncated: boolean;
}

/** A key that two inputs have written differently. */
export interface ComparedKey {
  /** The key as text, or in hex if it is binary. */
  key: string;
  /** The key in base64. */
  keyBase64: string;
  /** The record of the best input, or null if it has none at this revision. */
  best: ComparedRecord | null;
  /** The record of the input that differs. */
  here: ComparedRecord | null;
}

/** The effect of a record on its key. */
export interface ComparedRecord {
  /** Whether it is a tombstone. */
  deleted: boolean;
  /** Version of the key. */
  version: number;
  /** Size of the value. */
  valueBytes: number;
  /** CRC-32C of the value. */
  valueCrc: number;
}

/** The judgement of the best input's WAL. */
export interface ComparedCompleteness {
  /** Whether it has every acknowledged write. */
  complete: boolean;
  /** The evidence. */
  reason: string;
}

/** The members of a comparison, and their relations. */
export interface CompareReport {
  /** Members in argument order. */
  members: ComparedMember[];
  /** Members grouped by cluster. Data is compared only if there is a single cluster. */
  clusters: ComparedMember[][];
  /** Result of the hash comparison, or undefined if no two members have a revision in common. */
  agreement: Agreement | undefined;
  /**
   * First divergence of each group of members whose data differs from the reference member. The reference is the
   * best-ranked member that was hashed.
   */
  divergences: MemberDivergence[];
  /** Pairs of undamaged members that cannot be of one history. */
  conflicts: Conflict[];
  /** Whether members differ, and are not known to come from one raft log. */
  isForked: boolean;
  /** The members of the first rank. Empty if members differ, and nothing shows which data is right. */
  recommended: ComparedMember[];
  /** Members from best to worst. Empty if there are several clusters. */
  ranking: RankedMember[];
  /** Whether the best-ranked member has every acknowledged write. Undefined if there is no WAL to decide this from. */
  completeness: ReturnType<typeof judgeCompleteness>;
}

/** The point at which two members diverge. `divergence.ours` refers to `from`. */
export interface MemberDivergence {
  from: ComparedMember;
  member: ComparedMember;
  divergence: Divergence;
}

const listPaths = (members: readonly ComparedMember[]): string[] => members.map(({ path }) => path);

export function toCompareResult(report: CompareReport): CompareResult {
  const { agreement, completeness } = report;
  return {
    verdict: judgeComparison(report),
    inputs: report.members.map((member) => toInput(member, report)),
    recommended: listPaths(report.recommended),
    forked: report.isForked,
    clusters: report.clusters.map(listPaths),
    data: agreement
      ? {
          revision: agreement.revision,
          compactRevision: agreement.compactRevision,
          asServed: agreement.isAsServed,
          groups: agreement.groups.map(({ hash, members }) => ({ hashKv: hash, paths: listPaths(members) })),
          notCompared: listPaths(agreement.leftOut),
        }
      : null,
    conflicts: report.conflicts.map(({ kind, members }) => ({ kind, paths: listPaths(members) })),
    divergences: report.divergences.map(toDivergence),
    completeness: completeness ? { complete: completeness.isComplete, reason: completeness.reason } : null,
    warnings: report.members.flatMap(({ path, warnings }) =>
      warnings.map((warning) => `${path}: ${warning}`),
    ),
  };
}

function judgeComparison({
  members,
  clusters,
  agreement,
  completeness,
}: CompareReport): CompareResult['verdict'] {
  if (members.some(({ damageCount }) => damageCount > 0)) return 'damaged';
  if (members.length === 1) return completeness?.isComplete ? 'complete' : 'undecided';
  const isSame = clusters.length === 1 && agreement?.groups.length === 1 && agreement.leftOut.length === 0;
  return isSame ? 'same' : 'different';
}

function toInput(member: ComparedMember, { ranking, agreement }: CompareReport): ComparedInput {
  const { memberId, clusterId, applied, last, revision } = member;
  const ranked = ranking.find((entry) => entry.member === member);
  return {
    path: member.path,
    rank: ranked?.rank ?? null,
    reasons: ranked?.reasons ?? [],
    verdict: INPUT_VERDICTS[member.verdict],
    kind: member.kind,
    readable: member.isRead,
    damageCount: member.damageCount,
    damage: member.damage ? findingJson(member.damage) : null,
    memberId: memberId === undefined ? null : formatId(memberId),
    name: member.name || null,
    clusterId: clusterId === undefined ? null : formatId(clusterId),
    knownMemberIds: member.knownIds.map(formatId),
    schemaVersion: member.schemaVersion ?? null,
    consistentIndex: applied?.index ?? null,
    term: applied?.term ?? null,
    lastIndex: last?.index ?? null,
    lastTerm: last?.term ?? null,
    commitIndex: member.commit ?? null,
    revision: revision || null,
    // Damage can hide a compaction.
    compactRevision:
      revision > 0 && (member.damageCount === 0 || member.compactRevision >= 0)
        ? member.compactRevision
        : null,
    hashKv: agreement?.groups.find((group) => group.members.includes(member))?.hash ?? null,
  };
}

function toDivergence({ from, member, divergence }: MemberDivergence): ComparedDivergence {
  return {
    path: member.path,
    from: from.path,
    revision: divergence.revision,
    compacted: divergence.isCompacted,
    recordCount: divergence.recordCount,
    differingKeys: divergence.keys.map(({ key, ours, theirs }) => ({
      key: keyText(key),
      keyBase64: Buffer.from(key, 'latin1').toString('base64'),
      best: toRecord(ours),
      here: toRecord(theirs),
    })),
    truncated: divergence.hasMoreKeys,
  };
}

function toRecord(change: RecordChange | undefined): ComparedRecord | null {
  if (!change) return null;
  const { isDeletion, version, valueSize, digest } = change;
  return { deleted: isDeletion, version, valueBytes: valueSize, valueCrc: digest };
}
