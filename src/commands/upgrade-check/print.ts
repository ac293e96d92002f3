/** Formats the report of `upgrade check`: obstacles, hints and a verdict. */
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { findingLines } from '../../ui/print/findings.ts';
import { headLine, labeledLine, stepLines, wrapped } from '../../ui/print/text.ts';
import type { JudgedText } from '../../ui/print/verdict-colours.ts';
import type { UpgradeCheckResult } from './upgrade-check.ts';

const VERDICTS = { ready: 'READY', 'not-ready': 'NOT READY', unchecked: 'UNCHECKED' } as const;

export function upgradeText(result: UpgradeCheckResult, { isVerbose }: { isVerbose: boolean }): JudgedText {
  const { path, to, findings, checked, notChecked } = result;
  const verdict = VERDICTS[result.verdict];
  let text = headLine(path, `${verdict} for etcd ${to}`) + labeledLine('input', describeInput(result));
  for (const [at, finding] of findings.entries()) {
    // If consecutive findings have the same hint, the hint is printed only after the last of them.
    const hasHint = findings[at + 1]?.hint !== finding.hint;
    text += findingLines(finding, path, { hasCode: isVerbose, hasHint });
  }
  if (result.verdict === 'ready') text += labeledLine('covers', describeCoverage(result));
  if (isVerbose) text += labeledLine('checked', checked.join(', '));
  if (notChecked.length > 0) text += wrapped('  not checked: ', notChecked.join(', '));
  return { text: text + stepLines(nextStep(result)), path, verdict: result.verdict };
}

function describeInput(result: UpgradeCheckResult): string {
  const { kind, from, running, clusterVersion, memberCount, sizeBytes, quotaBytes } = result;
  return [
    `${kind} of ${from === null ? 'an unknown etcd' : `etcd ${from}`}`,
    running ? 'running' : [],
    `cluster version ${clusterVersion ?? 'unknown'}`,
    memberCount === null ? [] : plural(memberCount, 'member'),
    humanizeBytes(sizeBytes) + (quotaBytes === null ? '' : ` of a quota of ${humanizeBytes(quotaBytes)}`),
  ]
    .flat()
    .join(', ');
}

function describeCoverage({ kind, to, checked, memberCount }: UpgradeCheckResult): string {
  const files =
    kind === 'backup' || kind === 'database' ? `a restore of this ${kind}` : "this member's files";
  const settings = checked.includes('settings') ? ' and settings' : '';
  const peers = (memberCount ?? 1) > 1 ? 'the other members or ' : '';
  return `the start of etcd ${to} from ${files}${settings}; not ${peers}the clients`;
}

function nextStep({ verdict, kind, memberCount, findings }: UpgradeCheckResult): string {
  if (verdict !== 'ready') return 'follow the hints, then check again';
  if (findings.some(({ code }) => code === 'upgrade.order')) return 'move to the next minor version first';
  if (kind === 'backup' || kind === 'database') return 'restore it, then start etcd on the result';
  if (memberCount === 1) return 'save a backup, then start the new version on these files';
  return 'save a backup, check the other members too, then upgrade them one by one';
}
