/** The options and the result of `upgrade check`. */
import type { Step } from '../../base/text/step.ts';
import type { InputKind } from '../../datadir/paths.ts';
import type { HostOptions } from '../../host/find.ts';
import type { Version } from '../../store/versions.ts';
import type { ConnectionOptions } from '../../ui/connection-flags.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import type { FindingJson } from '../../ui/report-entry.ts';

/** The options of `upgradeCheck`. */
export interface UpgradeCheckOptions extends RunOptions, HostOptions, ConnectionOptions {
  /** The etcd version that is to start, such as `3.7`, `3.7.1` or `v3.7.1`. */
  targetVersion: string;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** A configuration file or a static pod to check instead of the host's settings. */
  configFile?: string | undefined;
  /** Quota of the server. 0 is 2 GiB, and a negative value disables it. Defaults to that of the settings. */
  quotaBackendBytes?: number | undefined;
  /** Learner limit of the server. Defaults to that of the settings, or 1. */
  maxLearners?: number | undefined;
}

/** The result of `upgradeCheck`. */
export interface UpgradeCheckResult extends Warned {
  /** The input as it was given, the data directory of this host's etcd, or the first endpoint. */
  path: string;
  /**
   * `ready`: the version can start and work as before, and a running cluster can spare the member.
   * `not-ready`: a finding is more than a note. `unchecked`: no
   * obstacle was found, but the pages or the other members could not be checked.
   */
  verdict: 'ready' | 'not-ready' | 'unchecked';
  /** The kind of input. With endpoints alone, it is `cluster`. */
  kind: InputKind | 'cluster';
  /** Whether a running etcd has locked the database. */
  running: boolean;
  /** Newest version that wrote to the files, if this build knows it. */
  from: Version | null;
  /** The version that is to start. */
  to: Version;
  /** The patch release that was judged: the one in `targetVersion`, or else the one that the host has installed, or that the member runs. */
  toRelease: string | null;
  /** The obstacles. With a `fatal` one the server would never serve; with a `lossy` one it would lose or misread data. */
  findings: FindingJson[];
  /** Names of the checks that ran. */
  checked: string[];
  /** Names of the checks that could not run. */
  notChecked: string[];
  /** Version that the members have agreed on. */
  clusterVersion: string | null;
  /** Version of the schema of the database. */
  storageVersion: string | null;
  /** Index of the last entry that the database has applied. */
  consistentIndex: number | null;
  /** Id of the member whose directory was checked. */
  memberId: string | null;
  /** Number of members. A single file does not show it. */
  memberCount: number | null;
  /** Size of the database, as a server compares it with its quota. */
  sizeBytes: number;
  /** The assumed quota, or null if it is disabled. */
  quotaBytes: number | null;
  /** The members of the running cluster. Empty if it was not asked. */
  members: UpgradeMember[];
  /** Whether all of them run the version, and the cluster has adopted it. */
  complete: boolean;
  /** The next steps, in order. */
  steps: Step[];
}

/** A member of the running cluster. */
export interface UpgradeMember {
  /** Name of the member. */
  name: string;
  /** Whether its files were checked. */
  local: boolean;
  /** The release that it runs, such as `3.6.5`. */
  release: string | null;
  /** The role or the condition, such as `leader`, `learner` or `no answer`. */
  state: string;
  /** The reason why it does not serve. */
  problem: string | null;
}
