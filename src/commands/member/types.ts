/**
 * The options and the results of the operations that change the member of this host. The types of the library include
 * this file, so it must not import the schema of the facts.
 */
import type { Step } from '../../base/text/step.ts';
import type { ExamineOptions } from '../../host/options.ts';
import type { Warned } from '../../ui/options.ts';

/** A step of a plan. */
export interface MemberStep<Id extends string = string> {
  /** A stable name, such as `move-aside`. */
  id: Id;
  /** The step in words. */
  text: string;
}

/** The options of each operation that changes the member of this host. A change needs `yes` or `onConfirm`. */
export interface MemberChangeOptions<Plan> extends ExamineOptions {
  /** Checks the conditions and returns the plan, but changes nothing. */
  dryRun?: boolean | undefined;
  /** Confirms the plan in advance. */
  yes?: boolean | undefined;
  /** Time limit of all steps together, in milliseconds. Defaults to 10 minutes, and 0 is none. A second call continues. */
  deadline?: number | undefined;
  /** Receives the plan before it is confirmed. */
  onPlan?: ((plan: Plan) => void) | undefined;
  /** Confirms the plan by returning true, unless `yes` is set. The conditions are checked again afterwards. */
  onConfirm?: ((plan: Plan) => boolean | Promise<boolean>) | undefined;
  /** Receives each step when it begins. */
  onStep?: ((step: MemberStep) => void) | undefined;
}

/** The fields that tell a plan from a result. */
export interface MemberOutcome {
  /** Whether this was a dry run. */
  dryRun: boolean;
  /** Whether the steps were carried out. False after a dry run, and if there was nothing to do. */
  changed: boolean;
}

/** The plan of `memberStop`, `memberStart` or `memberInstall`, with the state of the member. */
export interface MemberControlPlan extends Warned {
  /** Name of the member. */
  name: string;
  /**
   * `serving`: it serves reads. `waiting`: it runs, but too few voters answer for a quorum. `running`: it runs, but has
   * served no read. `stopped`: it does not run. `installed`: the data is for a directory without a service.
   */
  state: 'installed' | 'stopped' | 'waiting' | 'running' | 'serving';
  /** Revision of the member. */
  revision: number | null;
  /** Names of the other voters that do not answer, or the peer URL of one without a name. */
  absentNames: string[];
  /** The steps in order. Empty if there is nothing to do. */
  steps: MemberStep[];
  /** The paths under which the old data is kept. */
  keptPaths: string[];
  /** Consequences of the plan that the operator may not expect. */
  notes: string[];
}

/** The options of `memberStop`. */
export interface MemberStopOptions extends MemberChangeOptions<MemberControlPlan> {
  /** A restored directory, or its `restore-source.json`. The call fails after the stop if a rescue lacks writes of this member. */
  restored?: string | undefined;
}

/** The result of `memberStop`. */
export interface MemberStopResult extends MemberControlPlan, MemberOutcome {
  /** The word for the option `stopped` of `memberRestore`. It is valid for an hour. A dry run has none. */
  receipt: string | null;
}

/** The options of `memberStart`. */
export interface MemberStartOptions extends MemberChangeOptions<MemberControlPlan> {}

/** The result of `memberStart`. */
export interface MemberStartResult extends MemberControlPlan, MemberOutcome {}

/** The options of `memberInstall`. */
export interface MemberInstallOptions extends MemberChangeOptions<MemberControlPlan> {
  /** Installs into this data directory, and manages no service. */
  dataDir?: string | undefined;
  /** Continues if that directory offers no file locks. Its etcd must be stopped. */
  noLock?: boolean | undefined;
  /** Continues although the old data has writes that a rescue lacks. */
  acceptLoss?: boolean | undefined;
  /** Names, ids or peer URLs of the members whose hosts are gone, and of those that are left out and stopped for good. */
  gone?: readonly string[] | undefined;
  /** Continues although clients can see the revision fall. */
  allowLowerRevision?: boolean | undefined;
  /** Continues although the API server of this host cannot decrypt some objects. */
  allowMissingKeys?: boolean | undefined;
}

/** The result of `memberInstall`. */
export interface MemberInstallResult extends MemberControlPlan, MemberOutcome {}

/** The options of `memberRestore`. */
export interface MemberRestoreOptions extends MemberChangeOptions<MemberRestorePlan> {
  /** A backup, a folder or an `s3://` prefix. Without one, the data of this host is rescued. */
  backup?: string | undefined;
  /** The point of `backup` to restore: a revision, a time, `index:N` or `before-delete:KEY`. */
  until?: string | number | Date | undefined;
  /** The receipts of `memberStop` on the other hosts. */
  stopped?: readonly string[] | undefined;
  /** Names, ids or peer URLs of the old members that are down for good. */
  gone?: readonly string[] | undefined;
  /** Continues although the input is damaged, or a receipt is of another history or cannot be checked. */
  acceptLoss?: boolean | undefined;
  /** Continues although the API server of this host cannot decrypt some objects. */
  allowMissingKeys?: boolean | undefined;
}

/** The plan of `memberRestore`, with the state of the member. */
export interface MemberRestorePlan extends MemberControlPlan {
  /** The steps with which the other hosts join afterwards, one after another. */
  joinSteps: Step[];
}

/** The result of `memberRestore`. */
export interface MemberRestoreResult extends MemberRestorePlan, MemberOutcome {}

/** The options of `memberReplace`. */
export interface MemberReplaceOptions extends MemberChangeOptions<MemberReplacePlan> {
  /** Compares the hashes of the members, if the quorum can spare one. */
  compare?: boolean | undefined;
  /** Name of another member, whose data wins. This member is then replaced even if it serves, or has other writes. */
  copyFrom?: string | undefined;
  /** The receipt of this host, which `memberRestore` has checked. The call is refused if the data has changed since. */
  stopped?: string | undefined;
  /** Leaves the new member a learner, without a vote. */
  standby?: boolean | undefined;
}

/** The plan of `memberReplace`, with the state of the member. */
export interface MemberReplacePlan extends Warned {
  /** Name of the member. */
  name: string;
  /** Id of the member. After a replacement, it is the new one. */
  memberId: string | null;
  /** Revision of the member. */
  revision: number | null;
  /** The steps in order. Empty if the member is sound. */
  steps: MemberStep[];
  /** Names of the voters whose data it gets. */
  sourceNames: string[];
  /** The evidence of writes that only this member may have, and that `copyFrom` gives up. */
  loss: string | null;
  /** The paths under which the old data is kept. */
  keptPaths: string[];
  /** Names of the alarms that are active in the cluster, such as `NOSPACE`. */
  alarms: string[];
  /** A sentence for each check that did not run. */
  notes: string[];
}

/** The result of `memberReplace`. */
export interface MemberReplaceResult extends MemberReplacePlan, MemberOutcome {}
