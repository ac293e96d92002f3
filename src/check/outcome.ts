/** Decides whether findings and reports amount to damage. The outcome determines the exit code. */
import type { Finding } from '../errors.ts';
import type { VerifyReport } from './report.ts';

/** Result of a check. `failed` means that the data could not be checked. */
export type CheckOutcome = 'good' | 'damage' | 'failed';

/** Returns whether a finding is more than a note. */
export function countsAsDamage({ severity }: Pick<Finding, 'severity'>): boolean {
  return severity !== 'note';
}

/** Returns the worst outcome of the reports. */
export function worstOutcome(reports: readonly VerifyReport[]): CheckOutcome {
  if (reports.some(({ verdict }) => verdict === 'DAMAGED')) return 'damage';
  return reports.every(({ verdict }) => verdict === 'GOOD' || verdict === 'GOOD with notes')
    ? 'good'
    : 'failed';
}
