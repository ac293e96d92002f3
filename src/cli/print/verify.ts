/** Formats a verify report: findings, checked layers and the verdict. */
import { basename, relative } from 'node:path';
import { escapeControls } from '../../bytes/text/go-text.ts';
import { plural, withCommas } from '../../bytes/text/humanize.ts';
import { adviceText } from '../../check/advice.ts';
import { type ClusterMatch, type LayerReport, type VerifyReport } from '../../check/report.ts';
import { describeWhere, type Finding, labelWhere } from '../../errors.ts';
import { describeOrigin } from '../../store/schema/origin.ts';
import { hintLines } from '../exit.ts';
import type { ReportEntry, ReportValue } from './report.ts';

const LABEL_WIDTH = 9;
/** Formats an indented, labelled line of a report. */
export const reportLine = (label: string, text: string): string =>
  `  ${label.padEnd(LABEL_WIDTH)}${escapeControls(text)}\n`;

export function verifyHeader(path: string): string {
  return `${escapeControls(path)}\n`;
}

/** Formats one finding with its location and hint. */
export function findingLines(finding: Finding, path: string): string {
  const { severity, code, message, where, hint } = finding;
  const { file, ...inFile } = where;
  const within = file === undefined ? '' : withinPath(file, path, message);
  const place = describeWhere(within === '' ? inFile : { ...inFile, file: within });
  const lines = reportLine(severity.toUpperCase(), `${code}: ${message}${place ? ` [${place}]` : ''}`);
  const hints = hintLines(hint).map((line) => reportLine('', line));
  return lines + hints.join('');
}

/**
 * Returns the name of `file` relative to the input. The name is omitted if the report's header or the finding's message
 * already contains it.
 */
function withinPath(file: string, path: string, message: string): string {
  if (message.includes(basename(file))) return '';
  const inside = relative(path, file);
  return inside.startsWith('..') ? file : inside;
}

/** Returns the summary that follows the findings. */
export function verifySummary(report: VerifyReport, shownFindings: number): string {
  const { layers, bytes, totalBytes, verdict, next } = report;
  const count = layers.reduce((sum, layer) => sum + layer.fatal + layer.lossy + layer.notes, 0);
  let text = '';
  if (count > shownFindings)
    text += reportLine('…', `and ${withCommas(count - shownFindings)} more; -w json has the first 1,000`);
  if (report.kind !== 'unknown' && totalBytes > 0) {
    text += reportLine('is', describeContent(report));
    for (const line of report.origin ? describeOrigin(report.origin) : []) text += reportLine('origin', line);
    text += reportLine('layers', layers.map(describeLayer).join(' · '));
    const parts = bytes.map(
      ({ what, bytes: size, status }) =>
        `${what} ${withCommas(size)}${status === 'skipped' ? ' (skipped)' : ''}`,
    );
    text += reportLine('bytes', `${parts.join(' + ')} = ${withCommas(totalBytes)}`);
    text += comparedLine(report) + uncoveredLine(report);
    for (const { version, from, obstacle } of report.starts) {
      text += reportLine(
        `etcd ${version}`,
        obstacle === undefined ? `can start, from ${from}` : `cannot start: ${obstacle}`,
      );
    }
  }
  if (report.cluster) text += reportLine('cluster', describeCluster(report.cluster));
  const damage =
    verdict === 'DAMAGED'
      ? ` (${withCommas(report.damageCount)} finding${report.damageCount === 1 ? '' : 's'})`
      : '';
  const alarms = report.facts.alarms?.map((name) => `, alarm ${name} is active`).join('') ?? '';
  return `${text}${verdict}${damage}${alarms}: ${adviceText(next)}\n`;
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
  return reportLine(
    'compared',
    `with the WAL: ${revisions}${keysCompared === 'all' ? ', and all live keys' : ''}`,
  );
}

function uncoveredLine({
  facts: { valuesWithoutChecksum: count = 0, keys = 0 },
  damageCount,
}: VerifyReport): string {
  if (count === 0 || damageCount > 0) return '';
  return reportLine('values', `no checksum covers ${withCommas(count)} of ${plural(keys, 'live value')}`);
}

function describeContent({ kind, facts, layers, findings }: VerifyReport): string {
  const version = `, storage version ${facts.storageVersion ?? 'not read'}`;
  const parts = [kind === 'log directory' ? kind : `${kind}${version}`];
  if (facts.revision !== undefined) {
    const hasLostRow = findings.some(({ severity, where }) => severity !== 'note' && where.bucket === 'meta');
    const never = facts.members === undefined || hasLostRow ? 'compaction unknown' : 'never compacted';
    const compact = facts.compactRevision === undefined ? never : `compacted at ${facts.compactRevision}`;
    parts.push(`revision ${facts.revision} (${compact})`, `${facts.keys} keys in ${facts.records} records`);
  } else if (
    layers.some(({ layer, status, lossy }) => layer === 'content' && (status === 'incomplete' || lossy > 0))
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
export function verifyEntry({
  path,
  kind,
  verdict,
  damageCount,
  totalBytes,
  next,
  cluster,
}: VerifyReport): ReportEntry {
  return [
    { field: 'Path', column: 'path', value: path },
    { field: 'Kind', column: 'kind', value: kind },
    { field: 'Verdict', column: 'verdict', value: verdict },
    { field: 'Findings', column: 'findings', value: damageCount },
    { field: 'Bytes', column: 'bytes', value: totalBytes },
    ...(cluster ? [{ field: 'Cluster', column: 'cluster', value: describeCluster(cluster) }] : []),
    { field: 'Next', column: 'next', value: adviceText(next) },
  ];
}

/** Returns a finding as JSON has it. */
export function findingJson(finding: Finding): ReportValue {
  return { ...finding, affects: undefined, where: labelWhere(finding.where) };
}

/** Returns the report as JSON has it. JSON names the alarms in `facts`. */
export function verifyJson(report: VerifyReport): object {
  const { alarms: _alarms, receivedIndex: _receivedIndex, ...shown } = report;
  return { ...shown, findings: report.findings.map(findingJson), next: adviceText(report.next) };
}
