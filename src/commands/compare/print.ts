/** Formats the report of `compare`: the member to keep, the comparison of the data, and each member. */
import { escapeControls } from '../../base/text/go-text.ts';
import { andMore } from '../../base/text/humanize.ts';
import { rankedMembers } from './options.ts';
import type { CompareReport, MemberDivergence } from './compare.ts';
import type { Agreement } from './agreement.ts';
import type { Conflict } from './conflicts.ts';
import type { ComparedMember } from './member.ts';
import { placeText } from './ranking.ts';
import type { RecordChange } from './records.ts';
import { keyText } from '../../ui/key-text.ts';
import type { Report } from '../../ui/report-entry.ts';
import { labeledLine as line, wrapped } from '../../ui/print/text.ts';

/** Maximum number of divergent keys in the text report. */
const SHOWN_KEYS = 10;

const listed = (members: readonly ComparedMember[], word = 'and'): string => {
  const paths = members.map(({ path }) => path);
  const last = paths.pop()!;
  return paths.length === 0 ? last : `${paths.join(', ')} ${word} ${last}`;
};
const compactedText = (revision: number): string =>
  revision < 0 ? 'never compacted' : `compacted at ${revision}`;

/** Returns the text report. */
export function compareText(report: CompareReport): string {
  const { members, clusters, agreement, divergences, ranking, completeness } = report;
  const details = members.map(memberText).join('');
  if (clusters.length > 1) {
    const groups = clusters.map((cluster) => `${listed(cluster)} (${clusterText(cluster[0]!)})`);
    return wrapped('', `These are members of different clusters: ${groups.join('; ')}`, 2) + details;
  }
  let text = wrapped('', recommendationText(report), 2);
  for (const [i, { rank, member, reasons }] of ranking.entries()) {
    text += line(String(rank), [member.path, reasons.join('; ')].filter((part) => part !== '').join(': '));
    if (i === 0 && completeness) text += line('', completenessText(completeness));
  }
  if (agreement) text += agreementText(agreement);
  else if (members.length > 1)
    text += 'The data was not compared: no two inputs are readable at the same revision\n';
  return (
    text + report.conflicts.map(conflictText).join('') + divergences.map(divergenceText).join('') + details
  );
}

/** Returns the heading of the ranking. The runbooks take the member to keep from a line that begins with `Keep`. */
function recommendationText({ isForked, recommended }: CompareReport): string {
  if (recommended.length > 0) return `Keep ${listed(recommended, 'or')}`;
  return isForked
    ? 'Choose the member to keep: these may have different histories, as after a wipe or a restore'
    : 'Choose the member to keep: their data differs, and no majority shows which is right';
}

function completenessText({ isComplete, reason }: NonNullable<CompareReport['completeness']>): string {
  const what = isComplete
    ? 'its WAL contains every acknowledged write'
    : 'its WAL may lack acknowledged writes';
  return `${what}: ${reason}`;
}

function memberText(member: ComparedMember): string {
  const { path, kind, verdict, damage, damageCount, revision, compactRevision } = member;
  const { memberId, name, applied, last, commit = 0, schemaVersion } = member;
  let text = `${escapeControls(path)}: ${verdict === 'GOOD with notes' ? 'GOOD' : verdict}\n`;
  if (damage) text += line('damage', damage.message + andMore(damageCount - 1, 'finding'));
  if (!member.isRead) return text;
  const whose =
    memberId === undefined ? `none (a ${kind})` : `${memberId.toString(16)}${name && `, ${name}`}`;
  text += line('member', `${whose}, of ${clusterText(member)}`);
  if (revision > 0) {
    const at = applied ? `, to ${placeText(applied)}` : '';
    const schema = schemaVersion === undefined ? '' : `, schema of ${schemaVersion}`;
    const compaction = damageCount > 0 && compactRevision < 0 ? '' : `, ${compactedText(compactRevision)}`;
    text += line('database', `revision ${revision}${compaction}${at}${schema}`);
  }
  return last ? text + line('WAL', `to ${placeText(last)}, committed to ${commit}`) : text;
}

function clusterText({ clusterId, knownIds }: ComparedMember): string {
  if (clusterId !== undefined) return `cluster ${clusterId.toString(16)}`;
  return knownIds.length === 0
    ? 'an unknown cluster'
    : `the cluster with member ${knownIds.map((id) => id.toString(16)).join(', ')}`;
}

function agreementText({ revision, compactRevision, isAsServed, groups, leftOut }: Agreement): string {
  const [first, ...others] = groups;
  let text = `Data at revision ${revision}${isAsServed ? '' : `, as if all were compacted at ${compactRevision}`}\n`;
  if (first) text += line('same', `${listed(first.members)}: hash ${first.hash}`);
  for (const { hash, members } of others) text += line('other', `${listed(members)}: hash ${hash}`);
  if (leftOut.length > 0)
    text += line('unknown', `${listed(leftOut)}: not compared, because this revision is missing`);
  return text;
}

const DIFFERENCES = {
  entries: 'have committed different entries',
  keys: 'have different keys at the same revisions',
  access: 'have different leases, users or roles',
};

function conflictText({ members, kind }: Conflict): string {
  if (kind !== 'revisions') return line('differ', `${listed(members)} ${DIFFERENCES[kind]}`);
  const positions = members.map(
    ({ path, revision, applied }) => `${path} has revision ${revision} at entry ${applied!.index}`,
  );
  return line('differ', positions.join(', but '));
}

function divergenceText({ from, member, divergence }: MemberDivergence): string {
  const { revision, isCompacted, keys, hasMoreKeys, recordCount } = divergence;
  const since = isCompacted
    ? `at revision ${revision} or earlier, which is compacted`
    : `at revision ${revision}`;
  let text = wrapped(
    '',
    `${member.path} diverges from ${from.path} ${since}; ${recordCount === 1 ? 'one record differs' : `${recordCount} records differ`}`,
    2,
  );
  for (const { key, ours, theirs } of keys.slice(0, SHOWN_KEYS)) {
    text += `  ${keyText(key)}\n`;
    text += `    ${escapeControls(from.path)}: ${changeText(ours)}\n    ${escapeControls(member.path)}: ${changeText(theirs)}\n`;
  }
  if (hasMoreKeys || keys.length > SHOWN_KEYS) text += '  and other keys\n';
  return text;
}

function changeText(change: RecordChange | undefined): string {
  if (!change) return 'not written';
  return change.isDeletion
    ? 'deleted'
    : `version ${change.version}, ${change.valueSize} bytes, CRC-32C ${change.digest.toString(16)}`;
}

/** Headings of the fields that a table shows. */
const COLUMNS: Readonly<Record<string, string>> = {
  rank: 'rank',
  path: 'path',
  verdict: 'verdict',
  lastTerm: 'term',
  lastIndex: 'last entry',
  commit: 'commit',
  consistentIndex: 'applied',
  revision: 'revision',
  compactRevision: 'compacted',
  hashKv: 'hash',
};

/** Returns one entry per member for `table`, `fields` and `jsonl`, in ranking order. */
export function comparisonEntries(report: CompareReport): Report {
  const entries = rankedMembers(report).map(({ reasons: _reasons, ...member }) =>
    Object.entries(member).map(([name, value]) => ({
      json: name,
      field: name,
      value,
      cell: String(value ?? ''),
      ...(COLUMNS[name] && { column: COLUMNS[name] }),
    })),
  );
  return { isList: true, entries };
}
