/** Formats the result of `compare`: the member to keep, the comparison of the data, and each member. */
import { escapeControls } from '../../base/text/go-text.ts';
import { andMore } from '../../base/text/humanize.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { labeledLine as line, stepLines, wrapped } from '../../ui/print/text.ts';
import { type ReportEntry, toRow } from '../../ui/report-entry.ts';
import type { ReportText } from '../../ui/print/verdict-colours.ts';
import { placeText } from './ranking.ts';
import type {
  ComparedCompleteness,
  ComparedConflict,
  ComparedData,
  ComparedDivergence,
  ComparedInput,
  ComparedRecord,
  CompareResult,
} from './result.ts';

/** Maximum number of divergent keys in the text report. */
const SHOWN_KEYS = 10;

function listed(paths: readonly string[], word = 'and'): string {
  return paths.length === 1 ? paths[0]! : `${paths.slice(0, -1).join(', ')} ${word} ${paths.at(-1)}`;
}

function findInput({ inputs }: CompareResult, wanted: string): ComparedInput {
  return inputs.find(({ path }) => path === wanted)!;
}

function sortByRank({ inputs }: CompareResult): ComparedInput[] {
  return inputs.toSorted((a, b) => (a.rank ?? 0) - (b.rank ?? 0));
}

/** Returns the text report. */
export function compareText(result: CompareResult): ReportText {
  const { inputs, clusters, data, conflicts, divergences, completeness } = result;
  const warnings = result.warnings.map((warning) => wrapped('', `Warning: ${warning}`, 2));
  const members = inputs.map((input) => ({
    text: memberText(input),
    path: input.path,
    verdict: input.verdict,
  }));
  const details = [...members, ...warnings];
  if (clusters.length > 1) {
    const groups = clusters.map((paths) => `${listed(paths)} (${clusterText(findInput(result, paths[0]!))})`);
    return [wrapped('', `These are members of different clusters: ${groups.join('; ')}`, 2), ...details];
  }
  let text = wrapped('', recommendationText(result), 2);
  for (const [i, { rank, path, reasons }] of sortByRank(result).entries()) {
    text += line(
      result.forked ? 'input' : String(rank),
      [path, reasons.join('; ')].filter((part) => part !== '').join(': '),
    );
    if (i === 0 && completeness && !result.forked) text += line('', completenessText(completeness));
  }
  if (data) text += dataText(data);
  else if (inputs.length > 1)
    text += 'The data was not compared: no two inputs are readable at the same revision\n';
  text += conflicts.map((conflict) => conflictText(conflict, result)).join('');
  return [text, ...divergences.map(divergenceText), ...details, diffStep(result)];
}

/** Returns the command that shows how two histories differ. */
function diffStep({ forked, conflicts, data }: CompareResult): string {
  const pair = conflicts[0]?.paths ?? data?.groups.slice(0, 2).map(({ paths }) => paths[0]!) ?? [];
  if (!forked || pair.length < 2) return '';
  return stepLines('To see the keys that differ', sh`etcdkit diff ${pair.map(argument)}`);
}

/** Returns the heading of the ranking. The runbooks take the member to keep from a line that begins with `Keep`. */
function recommendationText({ forked, recommended }: CompareResult): string {
  if (recommended.length > 0) return `Keep ${listed(recommended, 'or')}`;
  return forked
    ? 'Choose the member to keep: these may have different histories, as after a wipe or a restore'
    : 'Choose the member to keep: their data differs, and no majority shows which is right';
}

function completenessText({ complete, reason }: ComparedCompleteness): string {
  const what = complete
    ? 'its WAL contains every acknowledged write'
    : 'its WAL may lack acknowledged writes';
  return `${what}: ${reason}`;
}

function memberText(input: ComparedInput): string {
  const { path, kind, verdict, damage, damageCount, memberId, name, lastIndex, lastTerm } = input;
  let text = `${escapeControls(path)}: ${verdict.toUpperCase()}\n`;
  if (damage) text += line('damage', damage.message + andMore(damageCount - 1, 'finding'));
  if (!input.readable) return text;
  const member = memberId === null ? `none (a ${kind})` : `${memberId}${name === null ? '' : `, ${name}`}`;
  text += line('member', `${member}, of ${clusterText(input)}`);
  if (input.revision !== null) text += line('database', databaseText(input));
  if (lastIndex === null) return text;
  const last = placeText({ index: lastIndex, term: lastTerm ?? 0 });
  return text + line('WAL', `to ${last}, committed to ${input.commitIndex ?? 0}`);
}

function databaseText({
  revision,
  compactRevision,
  consistentIndex,
  term,
  schemaVersion,
}: ComparedInput): string {
  const parts = [`revision ${revision}`];
  if (compactRevision !== null)
    parts.push(compactRevision < 0 ? 'never compacted' : `compacted at ${compactRevision}`);
  if (consistentIndex !== null) parts.push(`to ${placeText({ index: consistentIndex, term: term ?? 0 })}`);
  if (schemaVersion !== null) parts.push(`schema of ${schemaVersion}`);
  return parts.join(', ');
}

function clusterText({ clusterId, knownMemberIds }: ComparedInput): string {
  if (clusterId !== null) return `cluster ${clusterId}`;
  return knownMemberIds.length === 0
    ? 'an unknown cluster'
    : `the cluster with member ${knownMemberIds.join(', ')}`;
}

function dataText({ revision, compactRevision, asServed, groups, notCompared }: ComparedData): string {
  let text = `Data at revision ${revision}${asServed ? '' : `, as if all were compacted at ${compactRevision}`}\n`;
  for (const [i, { hashKv, paths }] of groups.entries())
    text += line(i === 0 ? 'same' : 'other', `${listed(paths)}: hash ${hashKv}`);
  if (notCompared.length > 0)
    text += line('unknown', `${listed(notCompared)}: not compared, because this revision is missing`);
  return text;
}

const DIFFERENCES = {
  entries: 'have committed different entries',
  keys: 'have different keys at the same revisions',
  access: 'have different leases, users or roles',
};

function conflictText({ paths, kind }: ComparedConflict, result: CompareResult): string {
  if (kind !== 'revisions') return line('differ', `${listed(paths)} ${DIFFERENCES[kind]}`);
  const positions = paths.map((path) => {
    const { revision, consistentIndex } = findInput(result, path);
    return `${path} has revision ${revision ?? 0} at entry ${consistentIndex}`;
  });
  return line('differ', positions.join(', but '));
}

function divergenceText(divergence: ComparedDivergence): string {
  const { path, from, revision, compacted, differingKeys, truncated, recordCount } = divergence;
  const since = `at revision ${revision}${compacted ? ' or earlier, which is compacted' : ''}`;
  const count = recordCount === 1 ? 'one record differs' : `${recordCount} records differ`;
  let text = wrapped('', `${path} diverges from ${from} ${since}; ${count}`, 2);
  for (const records of differingKeys.slice(0, SHOWN_KEYS)) {
    text += `  ${records.key}\n`;
    text += `    ${escapeControls(from)}: ${recordText(records.best)}\n`;
    text += `    ${escapeControls(path)}: ${recordText(records.here)}\n`;
  }
  if (truncated || differingKeys.length > SHOWN_KEYS) text += '  and other keys\n';
  return text;
}

function recordText(record: ComparedRecord | null): string {
  if (!record) return 'not written';
  return record.deleted
    ? 'deleted'
    : `version ${record.version}, ${record.valueBytes} bytes, CRC-32C ${record.valueCrc.toString(16)}`;
}

/** Returns one row for each input for `table` and `fields`, best first. */
export function comparisonRows(result: CompareResult): ReportEntry[] {
  return sortByRank(result).map(
    ({ rank, path, verdict, lastTerm, lastIndex, commitIndex, consistentIndex, revision, hashKv }) =>
      toRow({ rank, path, verdict, lastTerm, lastIndex, commitIndex, consistentIndex, revision, hashKv }),
  );
}
