/** Decides whether findings and reports amount to damage. The outcome determines the exit code. */
import { type Finding, isInaccessible, ToolError, UnsupportedError } from '../errors.ts';
import type { Verdict, VerifyReport } from './report.ts';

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

/** Throws `UnsupportedError` if the input was not checked because this build does not know its etcd version. */
export function assertKnownVersion({ verdict, findings }: VerifyReport): void {
  const cause = findings.find((finding) => countsAsDamage(finding) && finding.code === 'schema.unsupported');
  if (verdict === 'UNCHECKED' && cause)
    throw new UnsupportedError(cause.code, cause.message, { where: cause.where });
}

/** Throws the cause if the input was not checked because one of its files is unreadable, or is not data of etcd. */
export function assertAccessible({ verdict, findings }: VerifyReport): void {
  const isCause = (finding: Finding): boolean => isInaccessible(finding) || finding.code === 'kind.unknown';
  const cause = findings.filter(countsAsDamage).find(isCause);
  if (verdict !== 'UNCHECKED' || !cause) return;
  const { code, message, ...details } = cause;
  throw new ToolError(code, message, details);
}

/**
 * - `good`: every check has passed.
 * - `damaged`: the data contradicts its format or itself.
 * - `missing`: the path does not exist, or is a folder without a backup.
 * - `unchecked`: the input cannot be read here, so its health is unknown.
 * - `changed`: another process wrote to the input, so its health is unknown.
 * - `foreign`: the input does not belong to the cluster that it was compared with.
 */
export type InputVerdict = 'good' | 'damaged' | 'missing' | 'unchecked' | 'changed' | 'foreign';

/** The verdict of a check in JSON. */
export const INPUT_VERDICTS: Readonly<Record<Verdict, InputVerdict>> = {
  GOOD: 'good',
  'GOOD with notes': 'good',
  DAMAGED: 'damaged',
  UNCHECKED: 'unchecked',
  'CHANGED WHILE READ': 'changed',
  FOREIGN: 'foreign',
};
