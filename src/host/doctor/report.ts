/** The parts of a diagnosis. */
import type { Step } from '../../base/text/step.ts';
import type { CauseId } from './causes.ts';

/** A cause or a warning. */
export interface Cause {
  id: CauseId;
  summary: string;
  /** The evidence, one fact for each line. */
  proof: string[];
  /** The remedy of a warning, or the dangerous remedy of a cause. */
  advice: string | undefined;
}

/** A row in the table of members. A value is undefined if it is unknown. */
export interface MemberRow {
  name: string;
  isHere: boolean;
  /** The role or the condition, such as `leader`, `no leader` or `not running`. */
  state: string;
  problem: string | undefined;
  /** The release that it runs. */
  release: string | undefined;
  clusterId: string | undefined;
  revision: number | undefined;
  hash: number | undefined;
}

export interface DoctorReport {
  /** `HEALTHY` needs a read through the quorum. `UNDECIDED` means that there was none, and no check shows why. */
  verdict: 'HEALTHY' | 'CAUSE FOUND' | 'UNDECIDED';
  cause: Cause | undefined;
  warnings: Cause[];
  steps: Step[];
  members: MemberRow[];
  /** Number of members in the cluster, or 0 if it is unknown. */
  memberCount: number;
  /** A sentence for each check that did not run. */
  notChecked: string[];
}
