/** Decides whether findings and reports amount to damage. The outcome determines the exit code. */
import { type Finding, isInaccessible } from '../errors.ts';
import { isDirectoryKind } from '../member/paths.ts';
import type { VerifyReport } from './report.ts';

/** Result of a check. `failed` means that the data could not be checked. */
export type CheckOutcome = 'good' | 'damage' | 'failed';

/** Returns whether a finding is more than a note. */
export function countsAsDamage({ severity }: Pick<Finding, 'severity'>): boolean {
  return severity !== 'note';
}

/** Returns the worst outcome of the reports. A missing path counts as `failed`, and an unusable input as `damage`. */
export function worstOutcome(reports: readonly VerifyReport[]): CheckOutcome {
  if (reports.some(isDamaged)) return 'damage';
  return reports.every(({ verdict }) => verdict === 'GOOD' || verdict === 'GOOD with notes')
    ? 'good'
    : 'failed';
}

function isDamaged(report: VerifyReport): boolean {
  if (report.verdict !== 'UNREADABLE') return report.verdict === 'DAMAGED';
  return lacksDatabase(report) || !report.findings.some(isInaccessible);
}

/** Returns whether a directory was found without its database. Findings about its archive may explain why. */
function lacksDatabase({ kind, findings }: VerifyReport): boolean {
  return (
    isDirectoryKind(kind) && findings.filter(isInaccessible).every(({ code }) => code === 'io.not-found')
  );
}
