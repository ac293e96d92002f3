/** Formats a verify report: the verdict, the input, the damage and the next step. */
import { humanizeBytes, plural, withCommas } from '../../base/text/humanize.ts';
import { adviceParts, adviceText } from '../../check/advice.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import type { ClusterMatch, Layer, LayerReport, VerifyReport } from '../../check/report.ts';
import { describeVerifyVerdict } from '../../check/verdict-text.ts';
import { describeCode } from '../../errors.ts';
import { describeOrigin, type Origin } from '../../store/schema/origin.ts';
import { VERSIONS } from '../../store/versions.ts';
import { flagText } from '../../ui/flags.ts';
import { findingLines, groupFindings } from '../../ui/print/findings.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { headLine, hintStepLines, labeledLine, memberText, stepLines } from '../../ui/print/text.ts';

/** The damage gets the lines that the rest of the report leaves, but its first finding is always shown. */
const LINES_MAX = 12;
const NOTE_LENGTH_MAX = 68;

const lineCount = (text: string): number => text.split('\n').length - 1;

/** Returns the text report. With `isVerbose`, it has every finding with its code, and the account of all bytes. */
export function verifyText(report: VerifyReport, { isVerbose }: { isVerbose: boolean }): string {
  const { path, origin, cluster } = report;
  const isRead = report.kind !== 'unknown' && report.totalBytes > 0;
  const head = [
    headLine(path, describeVerifyVerdict(report)),
    isRead ? summaryLine(report) : '',
    origin ? originLine(origin, { isVerbose }) : '',
    cluster && (isVerbose || !isPlainMatch(report)) ? labeledLine('cluster', describeCluster(cluster)) : '',
  ].join('');
  const next = nextLines(report);
  if (isVerbose) return head + everyFinding(report) + (isRead ? accountLines(report) : '') + next;
  if (report.findings.some(countsAsDamage))
    return head + damageLines(report, LINES_MAX - lineCount(head + next)) + next;
  return head + (isRead ? checkedLines(report) + startLines(report) : '') + noteLines(report) + next;
}

/** Changes that do not fit one line are counted. A doubt or a loss is always spelled out. */
function originLine(origin: Origin, { isVerbose }: { isVerbose: boolean }): string {
  const line = labeledLine('origin', describeOrigin(origin).join('; '));
  if (isVerbose || origin.isLossy || origin.doubt !== undefined || lineCount(line) === 1) return line;
  return labeledLine(
    'origin',
    `${describeOrigin(origin)[0]}, with ${plural(origin.changes.length, 'change')} (see ${flagText('verbose')})`,
  );
}

function summaryLine({ kind, facts, totalBytes, findings }: VerifyReport): string {
  const { clusterVersion, members, memberId, keys, revision } = facts;
  const version = clusterVersion ?? facts.storageVersion;
  // The figures are those of the database, and etcd applies the rest at its start.
  const laterCount =
    revision === undefined ? 0 : (facts.logLastIndex ?? 0) - (facts.consistentIndex ?? Infinity);
  const isFile = kind === 'backup' || kind === 'database';
  const parts = [
    memberId !== undefined && memberText(facts.memberName ?? memberId, members),
    version && `etcd ${version.replace(/^(\d+\.\d+)\.\d+$/, '$1')}`,
    memberId === undefined && members && plural(members, 'member'),
    keys !== undefined && plural(keys, 'key'),
    kind !== 'log directory' &&
      `revision ${revision ?? 'unknown'}${laterCount > 0 ? ` (${plural(laterCount, 'later entry', 'later entries')} in the WAL)` : ''}`,
    humanizeBytes(totalBytes),
  ];
  // A backup that was cut off looks like a database.
  const isCut = findings.some(({ code }) => code === 'backup.size');
  const label = kind === 'log directory' ? 'WAL' : !isFile ? 'member' : isCut ? 'file' : kind;
  return labeledLine(label, parts.filter(Boolean).join(', '));
}

/** Returns whether the comparison with the cluster is as expected, so that it needs no line of its own. */
function isPlainMatch({ cluster, damageCount }: VerifyReport): boolean {
  return cluster?.isSame === true && cluster.revisionsBehind >= 0 && damageCount === 0;
}

function checkedLines(report: VerifyReport): string {
  const { kind, layers, cluster } = report;
  const hasLayer = (layer: Layer): boolean =>
    layer === 'SHA-256' ? kind === 'backup' : layer !== 'WAL' || (kind !== 'backup' && kind !== 'database');
  const namesOf = (isChecked: boolean): string =>
    layers
      .filter(({ layer, status }) => hasLayer(layer) && (status === 'checked') === isChecked)
      .map(({ layer }) => layer)
      .join(', ');
  const rest = namesOf(false) && `; not checked: ${namesOf(false)}`;
  const match = isPlainMatch(report)
    ? `, same ${cluster!.sharesOnly ?? 'cluster'} (${plural(cluster!.revisionsBehind, 'revision')} behind)`
    : '';
  return labeledLine('checked', `${namesOf(true) || 'size'}${match}${rest}`) + uncoveredLine(report);
}

function startLines({ starts, facts }: VerifyReport): string {
  // A downgrade cannot skip a version, so none below a refusing one is offered.
  const own = starts.findIndex(({ version }) => facts.clusterVersion?.startsWith(`${version}.`));
  const refusing = starts.findLastIndex(({ obstacle }, at) => at < own && obstacle !== undefined);
  const offered = starts.filter(({ obstacle }, at) => at >= refusing || obstacle !== undefined);
  const [able, unable] = [true, false].map((canStart) =>
    offered
      .filter(({ obstacle }) => (obstacle === undefined) === canStart)
      .map(({ version }) => version)
      .join(', '),
  );
  if (able) return labeledLine('starts', `with etcd ${able}${unable && `; not with ${unable}`}`);
  if (starts.length < VERSIONS.length) return unable ? labeledLine('starts', `not with etcd ${unable}`) : '';
  return labeledLine('obstacle', starts.at(-1)!.obstacle!);
}

/** A directory gets one line for each kind of note. A backup gets one in all, so that a nightly check stays short. */
function noteLines({ findings: all, path, kind }: VerifyReport): string {
  // The verdict has named the alarms.
  const findings = all.filter(({ code }) => code !== 'schema.alarm');
  const lines = groupFindings(findings, path).map(({ text }) => labeledLine('note', text));
  if (kind !== 'backup' || lineCount(lines.join('')) <= 1) return lines.join('');
  const more = `… (see ${flagText('verbose')})`;
  return labeledLine('note', describeCode(findings[0]!.code).slice(0, NOTE_LENGTH_MAX) + more);
}

function damageLines({ findings, path, verdict, damageCount }: VerifyReport, linesMax: number): string {
  const damage = findings.filter(countsAsDamage);
  const label = verdict === 'DAMAGED' ? 'damage' : 'cause';
  let [text, restCount] = ['', damageCount];
  for (const group of groupFindings(damage, path)) {
    const line = labeledLine(text === '' ? label : '', group.text);
    if (text !== '' && lineCount(text + line) + Number(group.count < restCount) > linesMax) break;
    text += line;
    restCount -= group.count;
  }
  return restCount > 0
    ? text + labeledLine('', `and ${plural(restCount, 'more finding')}; see ${flagText('verbose')}`)
    : text;
}

/** Returns each step as a sentence, with its command below it. */
function nextLines({ next }: VerifyReport): string {
  const parts = adviceParts(next);
  const trimmed = (words: string): string => words.replace(/^; |: $/g, '').replace(' && ', 'then run');
  return parts
    .flatMap((part, at) => {
      if (typeof part !== 'string') return [];
      const following = parts[at + 1];
      if (typeof following === 'object') return stepLines(trimmed(part), following.command);
      return part.split('\n').map(hintStepLines);
    })
    .join('');
}

function everyFinding({ findings, layers, path }: VerifyReport): string {
  const restCount =
    layers.reduce((sum, layer) => sum + layer.fatal + layer.lossy + layer.notes, 0) - findings.length;
  const lines = findings.map((finding) => findingLines(finding, path));
  return lines.join('') + (restCount > 0 ? labeledLine('', `and ${withCommas(restCount)} more`) : '');
}

function accountLines(report: VerifyReport): string {
  const { layers, bytes, totalBytes, starts } = report;
  const parts = bytes.map(
    ({ what, bytes: size, status }) =>
      `${what} ${withCommas(size)}${status === 'skipped' ? ' (skipped)' : ''}`,
  );
  return [
    labeledLine('content', describeContent(report)),
    labeledLine('layers', layers.map(describeLayer).join(' · ')),
    labeledLine('bytes', `${parts.join(' + ')} = ${withCommas(totalBytes)}`),
    comparedLine(report),
    uncoveredLine(report),
    ...starts.map(({ version, from, obstacle }) =>
      labeledLine(
        `etcd ${version}`,
        obstacle === undefined ? `can start, from ${from}` : `cannot start: ${obstacle}`,
      ),
    ),
  ].join('');
}

function describeCluster({
  endpoint,
  isSame,
  reason,
  revision,
  revisionsBehind: behind,
}: ClusterMatch): string {
  if (!isSame) return `NOT of the cluster at ${endpoint}: ${reason}`;
  const distance = `${plural(Math.abs(behind), 'revision')} ${behind < 0 ? 'AHEAD of' : 'behind'} its revision ${revision}`;
  return `of the cluster at ${endpoint} (${reason}), ${distance}`;
}

function comparedLine({ facts }: VerifyReport): string {
  const { revisionsCompared: compared, revisionsAboveCompaction: total, keysCompared } = facts;
  if (compared === undefined) return '';
  const revisions = `${withCommas(compared)} of ${withCommas(total!)} revisions above the last compaction`;
  return labeledLine(
    'compared',
    `with the WAL: ${revisions}${keysCompared === 'all' ? ', and all live keys' : ''}`,
  );
}

function uncoveredLine({
  facts: { valuesWithoutChecksum: count = 0, keys = 0 },
  damageCount,
}: VerifyReport): string {
  if (count === 0 || damageCount > 0) return '';
  return labeledLine('values', `no checksum covers ${withCommas(count)} of ${plural(keys, 'live value')}`);
}

function describeContent({ kind, facts, layers, findings }: VerifyReport): string {
  const version = `, storage version ${facts.storageVersion ?? 'not read'}`;
  const parts = [kind === 'log directory' ? kind : `${kind}${version}`];
  if (facts.revision !== undefined) {
    const hasLostRow = findings.some(({ severity, where }) => severity !== 'note' && where.bucket === 'meta');
    const never = facts.members === undefined || hasLostRow ? 'compaction unknown' : 'never compacted';
    const compact = facts.compactRevision === undefined ? never : `compacted at ${facts.compactRevision}`;
    parts.push(
      `revision ${facts.revision} (${compact})`,
      `${plural(facts.keys!, 'key')} in ${plural(facts.records!, 'record')}`,
    );
  } else if (
    layers.some(({ layer, status, lossy }) => layer === 'history' && (status === 'incomplete' || lossy > 0))
  )
    parts.push('revision and number of keys unknown');
  if (facts.consistentIndex !== undefined) parts.push(`consistent index ${facts.consistentIndex}`);
  if (facts.logEnd !== undefined) {
    const wal = facts.logLastIndex === undefined ? 'no WAL entry read' : `WAL to entry ${facts.logLastIndex}`;
    parts.push(`${wal} (committed: ${facts.logCommit ?? 'unknown'}, end: ${facts.logEnd})`);
  }
  return parts.join(', ');
}

function describeLayer({ layer, status, fatal, lossy, notes }: LayerReport): string {
  if (status === 'skipped') return `${layer} –`;
  const counts = [
    fatal > 0 ? `${fatal} fatal` : '',
    lossy > 0 ? `${lossy} lossy` : '',
    notes > 0 ? `${notes} note${notes === 1 ? '' : 's'}` : '',
    status === 'incomplete' ? 'incomplete' : '',
  ].filter((part) => part !== '');
  return `${layer} ${counts.length === 0 ? 'ok' : counts.join(', ')}`;
}

/** Returns the entry for `table` and `fields`. */
export function verifyEntry(report: VerifyReport): ReportEntry {
  const { path, kind, verdict, damageCount, totalBytes, next, cluster } = report;
  return [
    { field: 'Path', column: 'path', value: path },
    { field: 'Kind', column: 'kind', value: kind },
    { field: 'Verdict', column: 'verdict', value: verdict, cell: describeVerifyVerdict(report) },
    { field: 'Findings', column: 'findings', value: damageCount },
    { field: 'Bytes', column: 'bytes', value: totalBytes },
    ...(cluster ? [{ field: 'Cluster', column: 'cluster', value: describeCluster(cluster) }] : []),
    { field: 'Next', column: 'next', value: adviceText(next) },
  ];
}
