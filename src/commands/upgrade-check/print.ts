/** Formats the report of `upgrade check`: obstacles, hints and a verdict. */
import { humanizeBytes } from '../../base/text/humanize.ts';
import { isReady } from './options.ts';
import type { UpgradeReport } from './upgrade-check.ts';
import { findingLines } from '../../ui/print/findings.ts';
import { headLine, labeledLine, stepLines, wrapped } from '../../ui/print/text.ts';

export function upgradeText(report: UpgradeReport, { isVerbose }: { isVerbose: boolean }): string {
  const { path, findings, checked, unseen } = report;
  let text = headLine(path, verdictOf(report)) + labeledLine('input', contentOf(report));
  for (const [at, { hint, ...finding }] of findings.entries()) {
    // If consecutive findings have the same hint, the hint is printed only after the last of them.
    const isShared = hint !== undefined && findings[at + 1]?.hint === hint;
    text += findingLines(hint === undefined || isShared ? finding : { ...finding, hint }, path, {
      hasCode: isVerbose,
    });
  }
  if (isVerbose) text += labeledLine('checked', checked.join(', '));
  if (unseen.length > 0) text += wrapped('  not checked: ', unseen.join(', '));
  return text + stepLines(nextStep(report));
}

function contentOf({ kind, from, isRunning, facts }: UpgradeReport): string {
  const parts = [`${kind} of ${from === undefined ? 'an unknown etcd' : `etcd ${from}`}`];
  if (isRunning) parts[0] += ', running';
  parts.push(`cluster version ${facts['clusterVersion'] ?? 'unknown'}`);
  if (facts['members'] !== undefined)
    parts.push(`${facts['members']} member${facts['members'] === 1 ? '' : 's'}`);
  const quota = Number(facts['quota']);
  parts.push(
    `${humanizeBytes(Number(facts['size']))}${quota < 0 ? '' : ` of a quota of ${humanizeBytes(quota)}`}`,
  );
  return parts.join(', ');
}

const verdictOf = (report: UpgradeReport): string =>
  `${isReady(report) ? 'READY' : 'NOT READY'} for etcd ${report.to}`;

function nextStep(report: UpgradeReport): string {
  if (!isReady(report)) return 'follow the hints, then check again';
  if (report.kind === 'backup' || report.kind === 'database')
    return 'restore it, then start etcd on the result';
  if (report.facts['members'] === 1) return 'save a backup, then start the new version on these files';
  return 'save a backup, check the other members too, then upgrade them one by one';
}
