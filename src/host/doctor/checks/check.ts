/** The form of a check. A check is pure: it reads only the facts, and the texts of the files that hold the settings. */
import type { HostFacts } from '../facts.ts';
import type { RemedyStep } from '../remedies.ts';

export interface HostFault {
  /** One clause that names the fault. */
  summary: string;
  /** The evidence, one fact for each line. */
  proof: string[];
  steps: RemedyStep[];
  /** The one dangerous remedy, as a sentence that starts with "Do not". */
  avoid?: string;
  /** Set if the fault does no harm now, although the check usually finds causes. */
  isWarning?: boolean;
  /** Set if the fault does harm now, although the check usually finds a warning or what prevents a start. */
  isCurrent?: boolean;
}

/** A fault, the reason why the check could not run, or undefined if there is no such fault. */
export type CheckResult = HostFault | { notChecked: string } | undefined;

export const notChecked = (reason: string): CheckResult => ({ notChecked: reason });

export type HostCheck = (facts: HostFacts) => CheckResult;
