/** Formats one input of `verify`: the verdict, the input, the damage and the next step. */
import { humanizeBytes, plural, withCommas } from '../../base/text/humanize.ts';
import { timeText } from '../../base/text/time.ts';
import { describeNeeds, describeNodeVersions } from '../../check/kube-needs.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { hasLayer } from '../../check/report.ts';
import { describeCode, type ErrorCode } from '../../errors.ts';
import { compareMinor, formatMinor, parseVersion, VERSIONS } from '../../store/versions.ts';
import { flagText } from '../../ui/flags.ts';
import { findingLines, groupFindings } from '../../ui/print/findings.ts';
import { headLine, labeledLine, memberText, nextStepLines } from '../../ui/print/text.ts';
import type { VerifiedCluster, VerifiedInput, VerifiedLayer, VerifiedStart } from './result.ts';
import type { OriginJson } from '../../store/schema/origin.ts';
import type { JudgedText } from '../../ui/print/verdict-colours.ts';

/** The damage gets the lines that the rest of the report leaves, but its first finding is always shown. */
const LINES_MAX = 12;
const NOTE_LENGTH_MAX = 68;

const lineCount = (text: string): number => text.split('\n').length - 1;

/** The verdicts whose text differs from their name in JSON. */
const SHOWN_VERDICTS = { missing: 'unchecked', changed: 'changed-while-read' } as const;

/** Returns the text report with its verdict. */
export function judgedInput(input: VerifiedInput, options: { isVerbose: boolean }): JudgedText {
  const { path, verdict } = input;
  return {
    text: verifyText(input, options),
    path,
    verdict: verdict === 'missing' || verdict === 'changed' ? SHOWN_VERDICTS[verdict] : verdict,
    isLimited: input.verdictText.length > verdict.length,
  };
}

/** Returns the text report. With `isVerbose`, it has every finding with its code, and the account of all bytes. */
export function verifyText(input: VerifiedInput, { isVerbose }: { isVerbose: boolean }): string {
  const { path, origin, cluster } = input;
  const isRead = input.kind !== 'unknown' && input.contentBytes > 0;
  const head = [
    headLine(path, input.verdictText),
    isRead ? summaryLine(input) : '',
    kubernetesLine(input),
    origin ? originLine(origin, { isVerbose }) : '',
    cluster && (isVerbose || !isPlainMatch(input)) ? labeledLine('cluster', describeCluster(cluster)) : '',
  ].join('');
  const next = input.steps.map(nextStepLines).join('');
  if (isVerbose) return head + everyFinding(input) + (isRead ? accountLines(input) : '') + next;
  if (input.findings.some(countsAsDamage))
    return head + damageLines(input, LINES_MAX - lineCount(head + next)) + next;
  return head + (isRead ? checkedLines(input) + startLines(input) : '') + noteLines(input) + next;
}

/** Changes that do not fit one line are counted. A doubt or a loss is always spelled out. */
function originLine(
  { command, changes, lossy, doubt }: OriginJson,
  { isVerbose }: { isVerbose: boolean },
): string {
  const writer = `written by etcdkit ${command}`;
  const line = labeledLine('origin', [writer, ...changes, ...(doubt === null ? [] : [doubt])].join('; '));
  if (isVerbose || lossy || doubt !== null || lineCount(line) === 1) return line;
  return labeledLine(
    'origin',
    `${writer}, with ${plural(changes.length, 'change')} (see ${flagText('verbose')})`,
  );
}

/** Returns the minor version of the data. `migrate` raises the storage version, and only a start raises that of the cluster. */
function versionOf({ clusterVersion, storageVersion }: VerifiedInput['facts']): string | undefined {
  const versions = [clusterVersion, storageVersion].flatMap((text) => parseVersion(text ?? '') ?? []);
  return versions.sort(compareMinor).map(formatMinor).at(-1);
}

function summaryLine(input: VerifiedInput): string {
  const { kind, facts, contentBytes, findings, includedPaths, kubernetes, damageCount } = input;
  const nodeVersions = damageCount === 0 ? (kubernetes?.nodeVersions ?? []) : [];
  const { memberCount, memberId, keyCount, revision } = facts;
  const version = versionOf(facts);
  // The figures are those of the database, and etcd applies the rest at its start.
  const laterCount = revision === null ? 0 : (facts.lastIndex ?? 0) - (facts.consistentIndex ?? Infinity);
  const isFile = kind === 'backup' || kind === 'database';
  const parts = [
    memberId !== null && memberText(facts.name ?? memberId, memberCount ?? undefined),
    version && `etcd ${version}`,
    memberId === null && memberCount && plural(memberCount, 'member'),
    keyCount !== null && plural(keyCount, 'key'),
    kind !== 'log directory' &&
      `revision ${revision ?? 'unknown'}${laterCount > 0 ? ` (${plural(laterCount, 'later entry', 'later entries')} in the WAL)` : ''}`,
    humanizeBytes(contentBytes),
    includedPaths.length > 0 && plural(includedPaths.length, 'included file'),
    nodeVersions.length > 0 && `Kubernetes ${describeNodeVersions(nodeVersions)}`,
  ];
  // A backup that was cut off looks like a database.
  const isCut = findings.some(({ code }) => code === 'backup.size');
  const label = kind === 'log directory' ? 'WAL' : !isFile ? 'member' : isCut ? 'file' : kind;
  return labeledLine(label, parts.filter(Boolean).join(', '));
}

/** The damage names the keys that are unusable. */
function kubernetesLine({ kubernetes, damageCount }: VerifiedInput): string {
  if (!kubernetes || damageCount > 0) return '';
  const { lastWriteAt } = kubernetes;
  const needs = describeNeeds(kubernetes);
  const parts = [
    ...(lastWriteAt === null ? [] : [`last write ~${timeText(lastWriteAt)}`]),
    ...(needs ? [`needs ${needs}`] : []),
  ];
  return parts.length === 0 ? '' : labeledLine('k8s', parts.join('; '));
}

/** Returns whether the comparison with the cluster is as expected, so that it needs no line of its own. */
function isPlainMatch({ cluster, damageCount }: VerifiedInput): boolean {
  return cluster?.same === true && cluster.behindCount >= 0 && damageCount === 0;
}

function checkedLines(input: VerifiedInput): string {
  const { kind, layers, cluster } = input;
  const listLayers = (isChecked: boolean): string =>
    layers
      .filter(({ layer, status }) => hasLayer(kind, layer) && (status === 'checked') === isChecked)
      .map(({ layer }) => layer)
      .join(', ');
  const rest = listLayers(false) && `; not checked: ${listLayers(false)}`;
  const match = isPlainMatch(input)
    ? `, same ${cluster!.sharesOnly ?? 'cluster'} (${plural(cluster!.behindCount, 'revision')} behind)`
    : '';
  return labeledLine('checked', `${listLayers(true) || 'size'}${match}${rest}`) + uncoveredLine(input);
}

function describeServer({ etcdVersion, releaseMin, setting }: VerifiedStart): string {
  if (releaseMin === null) return etcdVersion;
  return `${releaseMin} or later${setting === null ? '' : ` with ${setting}`}`;
}

function startLines({ starts, facts }: VerifiedInput): string {
  // etcd supports the version of the data and the next one. Others are offered only if that version cannot start.
  const own = starts.findIndex(
    ({ etcdVersion, obstacle }) => etcdVersion === versionOf(facts) && obstacle === null,
  );
  const offered = starts.filter(
    ({ obstacle }, at) => own < 0 || at === own || at === own + 1 || obstacle !== null,
  );
  const [able, unable] = [true, false].map((canStart) =>
    offered
      .filter(({ obstacle }) => (obstacle === null) === canStart)
      .map(describeServer)
      .join(', '),
  );
  if (able) return labeledLine('starts', `with etcd ${able}${unable && `; not with ${unable}`}`);
  if (starts.length < VERSIONS.length) return unable ? labeledLine('starts', `not with etcd ${unable}`) : '';
  return labeledLine('obstacle', starts.at(-1)!.obstacle!);
}

/** A directory gets one line for each kind of note. A backup gets one in all, so that a nightly check stays short. */
function noteLines({ findings: all, path, kind }: VerifiedInput): string {
  // The verdict has named the alarms.
  const findings = all.filter(({ code }) => code !== 'schema.alarm');
  const lines = groupFindings(findings, path).map(({ text }) => labeledLine('note', text));
  if (kind !== 'backup' || lineCount(lines.join('')) <= 1) return lines.join('');
  const more = `… (see ${flagText('verbose')})`;
  return labeledLine('note', describeCode(findings[0]!.code as ErrorCode).slice(0, NOTE_LENGTH_MAX) + more);
}

function damageLines({ findings, path, verdict, damageCount }: VerifiedInput, linesMax: number): string {
  const damage = findings.filter(countsAsDamage);
  const label = verdict === 'damaged' ? 'damage' : 'cause';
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

function everyFinding({ findings, layers, path }: VerifiedInput): string {
  const restCount =
    layers.reduce((sum, layer) => sum + layer.fatalCount + layer.lossyCount + layer.noteCount, 0) -
    findings.length;
  const lines = findings.map((finding) => findingLines(finding, path));
  return lines.join('') + (restCount > 0 ? labeledLine('', `and ${withCommas(restCount)} more`) : '');
}

function accountLines(input: VerifiedInput): string {
  const { layers, contentBytes, starts } = input;
  const parts = input.parts.map(
    ({ name, sizeBytes, verified }) => `${name} ${withCommas(sizeBytes)}${verified ? '' : ' (skipped)'}`,
  );
  return [
    labeledLine('content', describeContent(input)),
    labeledLine('layers', layers.map(describeLayer).join(' · ')),
    labeledLine('bytes', `${parts.join(' + ')} = ${withCommas(contentBytes)}`),
    comparedLine(input),
    uncoveredLine(input),
    ...starts.map((start) => labeledLine(`etcd ${start.etcdVersion}`, describeStart(start))),
  ].join('');
}

function describeStart(start: VerifiedStart): string {
  if (start.obstacle !== null) return `cannot start: ${start.obstacle}`;
  const condition = start.releaseMin === null ? '' : ` (${describeServer(start)})`;
  return `can start, from ${start.from}${condition}`;
}

function describeCluster({ endpoint, same, reason, revision, behindCount: behind }: VerifiedCluster): string {
  if (!same) return `NOT of the cluster at ${endpoint}: ${reason}`;
  const distance = `${plural(Math.abs(behind), 'revision')} ${behind < 0 ? 'AHEAD of' : 'behind'} its revision ${revision}`;
  return `of the cluster at ${endpoint} (${reason}), ${distance}`;
}

function comparedLine({ facts }: VerifiedInput): string {
  const { comparedRevisionCount: compared, retainedRevisionCount: total, comparedKeys } = facts;
  if (compared === null) return '';
  const revisions = `${withCommas(compared)} of ${withCommas(total!)} revisions above the last compaction`;
  return labeledLine(
    'compared',
    `with the WAL: ${revisions}${comparedKeys === 'all' ? ', and all live keys' : ''}`,
  );
}

function uncoveredLine({ facts, damageCount }: VerifiedInput): string {
  const count = facts.unconfirmedValueCount;
  if (!count || damageCount > 0) return '';
  return labeledLine(
    'values',
    `no checksum covers ${withCommas(count)} of ${plural(facts.keyCount ?? 0, 'live value')}`,
  );
}

function describeContent({ kind, facts, layers }: VerifiedInput): string {
  const version = `, storage version ${facts.storageVersion ?? 'not read'}`;
  const parts = [kind === 'log directory' ? kind : `${kind}${version}`];
  const history = layers.find(({ layer }) => layer === 'history');
  if (facts.revision !== null) {
    parts.push(
      `revision ${facts.revision} (${describeCompaction(facts.compactRevision)})`,
      `${plural(facts.keyCount!, 'key')} in ${plural(facts.recordCount!, 'record')}`,
    );
  } else if (history && (history.status === 'incomplete' || history.lossyCount > 0))
    parts.push('revision and number of keys unknown');
  if (facts.consistentIndex !== null) parts.push(`consistent index ${facts.consistentIndex}`);
  if (facts.walEnd !== null) {
    const wal = facts.lastIndex === null ? 'no WAL entry read' : `WAL to entry ${facts.lastIndex}`;
    parts.push(`${wal} (committed: ${facts.commitIndex ?? 'unknown'}, end: ${facts.walEnd})`);
  }
  return parts.join(', ');
}

function describeCompaction(revision: number | null): string {
  if (revision === null) return 'compaction unknown';
  return revision < 0 ? 'never compacted' : `compacted at ${revision}`;
}

function describeLayer({ layer, status, fatalCount, lossyCount, noteCount }: VerifiedLayer): string {
  if (status === 'skipped') return `${layer} –`;
  const counts = [
    fatalCount > 0 ? `${fatalCount} fatal` : '',
    lossyCount > 0 ? `${lossyCount} lossy` : '',
    noteCount > 0 ? `${noteCount} note${noteCount === 1 ? '' : 's'}` : '',
    status === 'incomplete' ? 'incomplete' : '',
  ].filter((part) => part !== '');
  return `${layer} ${counts.length === 0 ? 'ok' : counts.join(', ')}`;
}
