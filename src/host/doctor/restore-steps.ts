/** The steps that begin a new cluster, and those that complete it. `member restore` checks the rest itself. */
import { option, type ShellText } from '../../base/text/shell.ts';
import { step, type Step } from '../../base/text/step.ts';
import { LOGIN_ADVICE, memberRestoreCommand } from '../../check/advice.ts';
import { hasEditableService, selectorOf } from '../host.ts';
import { type AwaitedMember, describeJoins, listUnjoined } from '../replaced.ts';
import type { DoctorFacts } from './facts.ts';
import { type ClusterModel, hasUsers } from './model.ts';

/** Returns the flags with which another command finds this host. A stop moves its manifest, but not its data. */
export function hostFlags({ host }: DoctorFacts): ShellText[] {
  return [
    ...(host.root === '/' ? [] : [option('root', host.root)]),
    ...(host.isSelected ? [option('installation', selectorOf(host))] : []),
  ];
}

export const canRestoreHere = ({ host }: DoctorFacts): boolean =>
  hasEditableService(host) && host.control !== undefined;

/** Returns the step that builds a new cluster from the data of this member, under a condition. */
export function rescueStep(condition: string, facts: DoctorFacts | undefined): Step {
  const text = `${condition}, build a new cluster from this member`;
  return facts && canRestoreHere(facts)
    ? step(text, memberRestoreCommand(undefined, hostFlags(facts)))
    : step(`${text}, as in "etcdkit runbook quorum-lost".`);
}

/** Returns the step that builds a new cluster from a backup, under a condition. The default is the host's newest one. */
export function backupStep(
  condition: string,
  facts: DoctorFacts | undefined,
  backup = facts?.host.backupDir,
): Step {
  const text = `${condition}, restore a backup`;
  if (facts && canRestoreHere(facts))
    return step(text, memberRestoreCommand(backup ?? 'BACKUP', hostFlags(facts)));
  const place = backup === undefined ? '' : ` This host has ${backup}.`;
  return step(`${text}, as in "etcdkit runbook all-members-gone".${place}`);
}

/** Returns the step that builds a new cluster from the best that this host has. */
export function newClusterStep(condition: string, facts: DoctorFacts | undefined): Step {
  return facts?.store.hasKeys === false ? backupStep(condition, facts) : rescueStep(condition, facts);
}

/** Returns the members that have yet to join the cluster which `member restore` has begun on this host. */
export function listMissingMembers({ facts, members }: ClusterModel): AwaitedMember[] {
  const awaited = facts.host.awaited?.members ?? [];
  const joinedCount = members.filter(({ hasStarted, isLearner }) => hasStarted && !isLearner).length;
  // A member that has joined and left, or that has another URL now, is not missing.
  const isComplete =
    joinedCount + facts.store.removedIds.length > awaited.filter(({ isLearner }) => !isLearner).length;
  const hasChanged = facts.store.removedIds.length > 0 || members.length > awaited.length;
  return isComplete && hasChanged ? [] : listUnjoined(awaited, members);
}

export function joinSteps(model: ClusterModel): Step[] {
  const { settings, host } = model.facts;
  const joins = describeJoins(listMissingMembers(model), settings).map(({ text, commands }) => ({
    text: text[0]!.toUpperCase() + text.slice(1),
    commands,
  }));
  return [
    ...(hasUsers(model) ? [step(`The cluster has users, so on each host, ${LOGIN_ADVICE}.`)] : []),
    ...joins,
    step(`If a host will not return, add another member in its place, or remove ${host.awaited!.path}.`),
  ];
}
