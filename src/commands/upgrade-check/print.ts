/** Formats the report of `upgrade check`: obstacles, hints and a verdict. */
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { findingLines } from '../../ui/print/findings.ts';
import { headLine, labeledLine, nextStepLines, wrapped } from '../../ui/print/text.ts';
import type { JudgedText } from '../../ui/print/verdict-colours.ts';
import { membersTable } from '../../ui/print/members.ts';
import type { UpgradeCheckResult } from './types.ts';

const VERDICTS = { ready: 'READY', 'not-ready': 'NOT READY', unchecked: 'UNCHECKED' } as const;

export function upgradeText(result: UpgradeCheckResult, { isVerbose }: { isVerbose: boolean }): JudgedText {
  const { path, findings, checked, notChecked, members, steps } = result;
  const verdict = VERDICTS[result.verdict];
  let text =
    headLine(path, `${verdict} for etcd ${result.toRelease ?? result.to}`) +
    labeledLine('input', describeInput(result));
  if (members.length > 0) text += membersTable(members, [['version', ({ release }) => release]]);
  for (const [at, finding] of findings.entries()) {
    // If consecutive findings have the same hint, the hint is printed only after the last of them.
    const hasHint = findings[at + 1]?.hint !== finding.hint;
    text += findingLines(finding, path, { hasCode: isVerbose, hasHint });
  }
  if (result.verdict === 'ready') text += labeledLine('covers', describeCoverage(result));
  if (isVerbose) text += labeledLine('checked', checked.join(', '));
  if (notChecked.length > 0) text += wrapped('  not checked: ', notChecked.join(', '));
  return { text: text + steps.map(nextStepLines).join(''), path, verdict: result.verdict };
}

function describeInput(result: UpgradeCheckResult): string {
  const { kind, from, running, clusterVersion, memberCount, sizeBytes, quotaBytes } = result;
  return [
    kind === 'cluster' ? [] : `${kind} of ${from === null ? 'an unknown etcd' : `etcd ${from}`}`,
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
  if (checked.includes('quorum'))
    return `the start of etcd ${to} from ${files}${settings}, the order and the quorum; not the clients`;
  const peers = (memberCount ?? 1) > 1 ? 'the other members or ' : '';
  return `the start of etcd ${to} from ${files}${settings}; not ${peers}the clients`;
}
