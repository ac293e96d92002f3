/** Formats the report of `recover`. */
import { showBytes } from '../../base/bytes/order.ts';
import { humanizeBytes, plural, withCommas } from '../../base/text/humanize.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import { restoreCommand } from '../../check/advice.ts';
import { flagText } from '../../ui/flags.ts';
import {
  commandOfHistory,
  describeAssumption,
  describeBase,
  describeHistory,
  describeVerdict,
  isOfPages,
  lacksOnlyTail,
  type RecoverReport,
  revisionsIn,
} from '../../recovery/recover-summary.ts';
import { freeName } from '../verify/verdict.ts';
import { type AffectedGroup, type Loss, LOSS_KINDS, lossesIn, UNCERTAINTIES } from '../../replay/losses.ts';
import { subtractRanges } from '../../replay/ranges.ts';
import { describeOrigin } from '../../store/schema/origin.ts';
import { dataLine, labeledLine as line, stepLines, tookLine, wrapped } from '../../ui/print/text.ts';

interface RecoverTextOptions {
  /** Path of the full list of losses. */
  lost: string | undefined;
  /** The command that has made the report. */
  command: ShellText;
  /** The flags that another command needs to read the inputs, each with a leading space. */
  inputFlags?: ShellText | undefined;
  isVerbose: boolean;
}

/** Returns the text report, from the verdict to the next step. */
export function recoverText(
  report: RecoverReport,
  { lost, command, inputFlags = sh``, isVerbose }: RecoverTextOptions,
): string {
  const { paths, backup, replay, revision } = report;
  const losses = joinPageLosses(report.losses);
  let text = wrapped('', describeVerdict(report), 2) + line('inputs', paths.join(', '));
  for (const warning of report.warnings) text += line('warning', warning);
  if (report.until !== undefined) text += line('until', report.until);
  text += line('base', describeBase(report));
  for (const change of report.origin ? describeOrigin(report.origin) : []) text += line('origin', change);
  if (replay && replay.to > replay.from) {
    const requests = Array.from(replay.counts, ([what, count]) => `${count} ${what}`).join(', ');
    text += line('WAL', `entries ${replay.from + 1} to ${replay.to}${isVerbose ? `: ${requests}` : ''}`);
  }
  if (report.sources.length === 0) text += line('records', 'none, so the result has no keys');
  for (const [i, { path, by, recordCount }] of report.sources.entries()) {
    const how = by === 'page scan' ? ', found by the page scan' : '';
    text += line(i === 0 ? 'records' : '', `${withCommas(recordCount)} from ${path}${how}`);
  }
  for (const sentence of describeAssumption(report)) text += line('assumed', sentence);
  for (const [i, { kind, message }] of losses.entries()) {
    const isFirst = losses[i - 1]?.kind !== kind;
    const isGroup = !isFirst || losses[i + 1]?.kind === kind;
    if (isFirst) text += line('LOSS', isGroup ? `${LOSS_KINDS[kind]}:` : message);
    if (isGroup) text += line('', `  ${message}`);
  }
  // The verdict line has the limits of any other result.
  for (const limit of report.verdict === 'PARTIAL' ? report.limits : [])
    text += line('unknown', report.until === undefined ? `more writes may be missing: ${limit}` : limit);
  for (const group of report.affected) text += groupLines(group, lost);
  if (backup) {
    text += line('written', `${backup.path}, revision ${revision}, ${humanizeBytes(backup.sizeBytes)}`);
    if (isVerbose) text += line('SHA-256', Buffer.from(backup.sha256).toString('hex'));
  }
  return text + (isVerbose ? tookLine(report.tookMs) : '') + nextStep(report, { command, inputFlags });
}

/** Replaces the overlapping ranges of damaged pages with one loss for each outcome. The JSON keeps them apart. */
function joinPageLosses(losses: readonly Loss[]): readonly Loss[] {
  const parts = losses.filter(isOfPages);
  if (parts.every(({ kind }) => kind === 'revisions')) return losses;
  const all = revisionsIn(parts);
  const uncompacted = revisionsIn(parts.filter(({ kind }) => kind !== 'compacted-keys'));
  const compacted = all.filter(({ first, last }) =>
    uncompacted.every((one) => one.last < first || one.first > last),
  );
  return [
    ...lossesIn('compacted-keys', compacted),
    ...lossesIn('lost-pages', subtractRanges(all, compacted)),
    ...losses.filter((loss) => !parts.includes(loss)),
  ];
}

function groupLines({ doubt, count, examples }: AffectedGroup, lost: string | undefined): string {
  let text = line('KEYS', `${plural(count, 'key')}: ${UNCERTAINTIES[doubt]}`);
  for (const { key, rangeEnd, revision, index } of examples) {
    const range = rangeEnd ? `${showBytes(key)} to ${showBytes(rangeEnd)}` : showBytes(key);
    const place = index === undefined ? revision && ` (revision ${revision})` : ` (entry ${index})`;
    text += dataLine('', `  ${range}${place ?? ''}`);
  }
  const list = lost === undefined ? `${flagText('lost')} FILE lists all` : `all are listed in ${lost}`;
  return count > examples.length ? text + line('', `  and ${count - examples.length} more; ${list}`) : text;
}

function nextStep(
  report: RecoverReport,
  { command, inputFlags }: Record<'command' | 'inputFlags', ShellText>,
): string {
  const { backup, verdict, laterPaths, downgradedVersion } = report;
  const version = downgradedVersion ? sh` ${option('target-version', downgradedVersion)}` : '';
  const output = sh`-o ${argument(freeName(report.paths[0]!))}`;
  if (lacksOnlyTail(report))
    return stepLines('To apply the last entries too', sh`${command} ${option('keep-tail')} ${output}`);
  if (report.histories.length > 0) {
    const steps = report.histories.map((one) =>
      stepLines(`To recover ${describeHistory(one)}`, sh`${commandOfHistory(one)}${inputFlags} ${output}`),
    );
    return `The inputs may be of different histories. Choose one.\n${steps.join('')}`;
  }
  if (verdict === 'PARTIAL' && report.sources.length === 0)
    return 'A restore would give an empty cluster. Add a backup, a WAL or another member to the inputs.\n';
  const goal =
    report.until === undefined
      ? 'To restore it'
      : 'For single objects or keys, use k8s extract or kv restore. To roll the whole cluster back';
  if (backup)
    return stepLines(
      goal,
      sh`${restoreCommand(backup.path, laterPaths)}${laterPaths.length > 0 ? inputFlags : ''}${version}`,
    );
  const gaps = verdict === 'PARTIAL' ? 'Other members or backups as inputs may fill the gaps. ' : '';
  return stepLines(`${gaps}To write the backup`, sh`${command} ${output}`);
}
