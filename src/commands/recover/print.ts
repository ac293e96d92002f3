/** Formats the result of `recover`. */
import { showBytes } from '../../base/bytes/order.ts';
import { render } from '../../base/text/render.ts';
import { humanizeBytes, plural, withCommas } from '../../base/text/humanize.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import { memberRestoreCommand, restoreCommand } from '../../check/advice.ts';
import { flagText } from '../../ui/flags.ts';
import {
  commandOfHistory,
  describeAssumption,
  describeBase,
  describeHistory,
  isOfPages,
  lacksOnlyTail,
  revisionsIn,
} from '../../recovery/recover-summary.ts';
import { rescuePath } from '../../check/repair-advice.ts';
import { type Loss, LOSS_KINDS, lossesIn, UNCERTAINTIES } from '../../recovery/evidence/losses.ts';
import { subtractRanges } from '../../recovery/evidence/ranges.ts';
import { describeOrigin } from '../../store/schema/origin.ts';
import { shortNames } from '../../ui/print/short-paths.ts';
import { dataLine, labeledLine, stepLines, tookLine, wrapped } from '../../ui/print/text.ts';
import type { AffectedKeys, RecoverResult } from './recover.ts';

interface RecoverTextOptions {
  /** Path of the full list of losses. */
  lost: string | undefined;
  /** The command that has made the result. */
  command: ShellText;
  /** The flags that another command needs to read the inputs, each with a leading space. */
  inputFlags?: ShellText | undefined;
  /** Whether `member restore` works on this host. */
  canRestoreMember?: boolean;
  isVerbose: boolean;
}

/** Returns the text result, from the verdict to the next step. */
export function recoverText(
  result: RecoverResult,
  { lost, command, inputFlags = sh``, canRestoreMember = false, isVerbose }: RecoverTextOptions,
): string {
  const { paths, output, appliedEntries, revision, untilDescription } = result;
  const losses = joinPageLosses(result.losses);
  const audience = { names: shortNames(paths) };
  const line = (label: string, sentence: string): string => labeledLine(label, render(sentence, audience));
  let text = wrapped('', render(result.summary, audience), 2) + labeledLine('inputs', paths.join(', '));
  const isLoss = (warning: string): boolean => result.losses.some(({ message }) => message === warning);
  for (const warning of result.warnings) if (!isLoss(warning)) text += line('warning', warning);
  if (untilDescription !== null) text += line('until', untilDescription);
  text += line('base', describeBase(result.base));
  for (const change of result.origin ? describeOrigin(result.origin) : []) text += line('origin', change);
  if (appliedEntries) {
    const requests = result.requests.map(({ kind, count }) => `${count} ${kind}`).join(', ');
    text += line(
      'WAL',
      `entries ${appliedEntries.first} to ${appliedEntries.last}${isVerbose ? `: ${requests}` : ''}`,
    );
  }
  if (result.sources.length === 0) text += line('records', 'none, so the result has no keys');
  const sources = isVerbose || result.verdict === 'partial' ? result.sources : [];
  for (const [i, { path, by, recordCount }] of sources.entries()) {
    const how = by === 'page scan' ? ', found by the page scan' : '';
    text += line(i === 0 ? 'records' : '', `${withCommas(recordCount)} from ${path}${how}`);
  }
  for (const sentence of describeAssumption({ uncoveredCount: result.unconfirmedValueCount ?? undefined }))
    text += line('assumed', sentence);
  for (const [i, { kind, message }] of losses.entries()) {
    const isFirst = losses[i - 1]?.kind !== kind;
    const isGroup = !isFirst || losses[i + 1]?.kind === kind;
    if (isFirst) text += line('LOSS', isGroup ? `${LOSS_KINDS[kind]}:` : message);
    if (isGroup) text += line('', `  ${message}`);
  }
  // The verdict line has the limits of any other result.
  for (const limit of result.verdict === 'partial' ? result.limits : [])
    text += line('unknown', untilDescription === null ? `more writes may be missing: ${limit}` : limit);
  for (const group of result.affected) text += groupLines(group, lost);
  if (output !== null) {
    text += labeledLine('written', `${output}, revision ${revision}, ${humanizeBytes(result.sizeBytes!)}`);
    if (isVerbose) text += line('SHA-256', result.sha256!);
  }
  return (
    text +
    (isVerbose ? tookLine(result.tookMs) : '') +
    nextStep(result, { command, inputFlags, canRestoreMember })
  );
}

/** Replaces the overlapping ranges of damaged pages with one loss for each outcome. The JSON keeps them apart. */
function joinPageLosses(losses: readonly Loss[]): readonly Loss[] {
  const parts = losses.filter(isOfPages);
  if (parts.every(({ kind }) => kind === 'revisions')) return losses;
  const all = revisionsIn(parts);
  const uncompacted = revisionsIn(parts.filter(({ kind }) => kind !== 'compacted-keys'));
  const compacted = all.filter(({ first, last }) =>
    uncompacted.every((range) => range.last < first || range.first > last),
  );
  return [
    ...lossesIn('compacted-keys', compacted),
    ...lossesIn('lost-pages', subtractRanges(all, compacted)),
    ...losses.filter((loss) => !parts.includes(loss)),
  ];
}

function groupLines({ doubt, keyCount: count, examples }: AffectedKeys, lost: string | undefined): string {
  let text = labeledLine('KEYS', `${plural(count, 'key')}: ${UNCERTAINTIES[doubt]}`);
  for (const { keyBase64, rangeEndBase64, revision, index } of examples) {
    const bounds = [keyBase64, rangeEndBase64].filter((bound) => bound !== null);
    const range = bounds.map((bound) => showBytes(Buffer.from(bound, 'base64'))).join(' to ');
    const place = index === null ? revision && ` (revision ${revision})` : ` (entry ${index})`;
    text += dataLine('', `  ${range}${place ?? ''}`);
  }
  const list = lost === undefined ? `${flagText('lost')} FILE lists all` : `all are listed in ${lost}`;
  return count > examples.length
    ? text + labeledLine('', `  and ${count - examples.length} more; ${list}`)
    : text;
}

function nextStep(
  result: RecoverResult,
  {
    command,
    inputFlags,
    canRestoreMember,
  }: { command: ShellText; inputFlags: ShellText; canRestoreMember: boolean },
): string {
  const { output: backup, verdict, laterPaths, targetVersion } = result;
  const version = targetVersion ? sh` ${option('target-version', targetVersion)}` : '';
  const output = sh`-o ${argument(rescuePath(result.paths[0]!))}`;
  if (lacksOnlyTail(result))
    return stepLines('To apply the last entries too', sh`${command} ${option('keep-tail')} ${output}`);
  if (result.histories.length > 0) {
    const steps = result.histories.map((history) =>
      stepLines(
        `To recover ${describeHistory(history)}`,
        sh`${commandOfHistory(history)}${inputFlags} ${output}`,
      ),
    );
    return `The inputs may be of different histories. Choose one.\n${steps.join('')}`;
  }
  if (verdict === 'partial' && result.sources.length === 0)
    return 'A restore would give an empty cluster. Add a backup, a WAL or another member to the inputs.\n';
  const goal =
    result.untilDescription === null
      ? 'To restore it'
      : 'For single objects or keys, use k8s extract or kv restore. To roll the whole cluster back';
  if (backup !== null && canRestoreMember) return stepLines(goal, memberRestoreCommand(backup));
  if (backup !== null)
    return stepLines(
      goal,
      sh`${restoreCommand(backup, laterPaths)}${laterPaths.length > 0 ? inputFlags : ''}${version}`,
    );
  const gaps = verdict === 'partial' ? 'Other members or backups as inputs may fill the gaps. ' : '';
  return stepLines(`${gaps}To write the backup`, sh`${command} ${output}`);
}
