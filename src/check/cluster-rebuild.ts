/** The procedures that `migrate` and `upgrade check` both advise for a cluster. */
import { option, sh } from '../base/text/shell.ts';
import { restoreCommand } from './advice.ts';
import { TRAITS, type Version, VERSIONS } from '../store/versions.ts';
import { step, type Step } from '../base/text/step.ts';

export const FIRST_WITHOUT_V2 = VERSIONS.find((version) => !TRAITS[version].usesV2Store)!;

/**
 * Returns the offline move to another version, after the words of `lead`. It names no directory, because the local member
 * may lag behind.
 */
export function rebuildStep(version: string, lead = ''): Step {
  return step(
    `${lead}stop all members, find the newest with etcdkit compare, and restore all from it`,
    sh`etcdkit recover NEWEST --keep-tail -o stopped.db`,
    sh`${restoreCommand('stopped.db', ['NEWEST'])} ${option('target-version', version)}`,
  );
}

/** Returns the way to a raft snapshot, after which no server reads the earlier entries. Each member has its own WAL. */
export const snapshotSteps = (from: Version): string =>
  `on each member in turn, start etcd ${TRAITS[from].usesV2Store ? FIRST_WITHOUT_V2 : from} with --snapshot-count=1, write a key, then start it as before`;
