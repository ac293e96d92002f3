/** The options and the result of `doctor`. The types of the library include this file, so it must not import the schema of the facts. */
import type { CauseId } from '../../host/doctor/causes.ts';
import type { ExamineOptions } from '../../host/options.ts';
import type { Warned } from '../../ui/options.ts';
import type { Step } from '../../base/text/step.ts';

/** The options of `doctor`. */
export interface DoctorOptions extends ExamineOptions {
  /** Compares the hashes of the members, if the quorum can spare one. */
  compare?: boolean | undefined;
  /** File with an earlier result as JSON. Its facts are diagnosed instead of this host. */
  facts?: string | undefined;
}

/** The result of `doctor`. */
export interface DoctorResult extends Warned {
  /**
   * `healthy`: a read through the quorum has succeeded. `cause-found`: `cause` explains the fault. `undecided`: there
   * was no such read, and no check shows why.
   */
  verdict: 'healthy' | 'cause-found' | 'undecided';
  /** The first cause to remove. */
  cause: DoctorCause | null;
  /** The faults that do not stop etcd now. The text prints them as warnings. */
  risks: DoctorCause[];
  /** The steps that are safe now, in order. */
  steps: Step[];
  /** This member, and then its peers. */
  members: DoctorMember[];
  /** All members of this host, if it has several, and none was selected. The other fields describe the most urgent one. */
  installations: DoctorInstallation[];
  /** Number of members in the cluster. */
  memberCount: number | null;
  /** Whether etcd runs. Null if its process could not be observed. */
  running: boolean | null;
  /** The reach of this member's WAL. Null if it has no readable entry. */
  wal: DoctorWal | null;
  /** The last error in the log of etcd. */
  lastError: string | null;
  /** A sentence for each check that did not run. */
  notes: string[];
  /** The observations, without secrets. They are a stored format for a replay, with names of their own. */
  facts: object;
}

/** The start of a WAL. A backup from after it can be continued with `recover`. */
export interface DoctorWal {
  /** Index of its first entry. */
  firstIndex: number;
  /** Number of entries from there to the position of the member. Null if that is unknown or earlier. */
  appliedCount: number | null;
  /** A time before which that entry was written. Null if the WAL has only one segment. */
  beganByAt: string | null;
}

/** A fault that `doctor` has found. */
export interface DoctorCause {
  /** A stable id. */
  id: CauseId;
  /** The fault in words. The wording may change. */
  summary: string;
  /** The evidence, one fact for each line. */
  proof: string[];
  /** The remedy of a risk, or the dangerous remedy of a cause. */
  advice: string | null;
}

/** One of several members on this host. */
export interface DoctorInstallation {
  /** The value of `installation` that selects it. */
  name: string;
  /** Its cause or its verdict in words. The wording may change. */
  state: string;
}

/** A member as this host sees it. */
export interface DoctorMember {
  /** Name of the member. */
  name: string;
  /** Whether it is the member of this host. */
  local: boolean;
  /** The release that it runs, such as `3.6.5`. */
  release: string | null;
  /** The role or the condition, such as `leader`, `no leader` or `not running`. */
  state: string;
  /** The reason why it does not answer or serve. */
  problem: string | null;
  /** Id of its cluster. */
  clusterId: string | null;
  /** Its revision. */
  revision: number | null;
  /** The hash of its keys, if the members were compared. */
  hashKv: number | null;
}
