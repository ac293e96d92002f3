/** Plans `member replace` from the model of the cluster. The plan needs no saved state, so a second run continues the first. */
import { runsInContainer } from '../../host/host.ts';
import { UsageError } from '../../errors.ts';
import { isMemberCalled } from '../../format/ids.ts';
import { findUnmetNeed, type UnmetNeed, WAIVABLE_NEEDS } from '../../host/doctor/gate.ts';
import {
  type ClusterModel,
  entryOfPeer,
  hasLeader,
  isAwaited,
  nameOfPeer,
  type ServingPeer,
} from '../../host/doctor/model.ts';
import type { MemberReplaceOptions } from './types.ts';

export type ReplaceStepId =
  | 'stop'
  | 'set-join'
  | 'remove'
  | 'move-aside'
  | 'add'
  | 'move-leader'
  | 'start'
  | 'restart-api'
  | 'promote';

type ReplaceChoices = Pick<MemberReplaceOptions, 'copyFrom' | 'standby'>;

/** Returns whether the data on this host is that of a member which has joined, and has no vote or no first start yet. */
function hasJoined({ facts: { store }, entry, data, doubts }: ClusterModel): boolean {
  if (!entry || entry.id !== store.memberId || store.damage || doubts.self.length > 0) return false;
  return entry.hasStarted ? entry.isLearner && data !== 'none' : entry.name === '';
}

/** Returns whether the member serves in its cluster, and nothing speaks against its data. */
export function isSound(
  { facts, data, doubts, entry }: ClusterModel,
  { standby = false }: ReplaceChoices,
): boolean {
  const serves = entry?.isLearner
    ? standby && entry.hasStarted && hasLeader(facts)
    : facts.status?.reads === true;
  const isDoubted = doubts.self.length + doubts.ahead.length > 0;
  return serves && data === 'own' && !facts.store.damage && !facts.store.isUnsaved && !isDoubted;
}

/** Returns the serving voter that `copyFrom` names. */
export const findSource = (
  { serving }: ClusterModel,
  { copyFrom = '' }: ReplaceChoices,
): ServingPeer | undefined => serving.find((peer) => isMemberCalled(entryOfPeer(peer)!, copyFrom));

/** By default, a cluster admits one learner at a time. Beside another one, the member joins with a vote. */
export const joinsAsLearner = ({ members, entry }: ClusterModel): boolean =>
  members.every((member) => !member.isLearner || member === entry);

/** Returns the steps that remain. The settings change before the data moves, so that no start in between can found a cluster. */
export function planReplacement(model: ClusterModel, choices: ReplaceChoices): ReplaceStepId[] {
  if (choices.copyFrom === undefined && isSound(model, choices)) return [];
  const { facts, entry } = model;
  const isAdded = hasJoined(model) || isAwaited(model);
  const isLearner = isAdded ? entry!.isLearner : joinsAsLearner(model);
  const isNeeded: Record<ReplaceStepId, boolean> = {
    stop: !hasJoined(model),
    'set-join': !hasJoined(model) && !runsInContainer(facts.host),
    remove: !isAdded && entry !== undefined,
    'move-aside': !hasJoined(model),
    add: !isAdded,
    'move-leader': !hasJoined(model) && findSource(model, choices) !== undefined,
    start: !hasJoined(model) || !facts.isRunning,
    'restart-api': facts.isOnlyEndpoint && facts.host.kind === 'kubeadm' && facts.host.root === '/',
    promote: isLearner && !choices.standby,
  };
  return (Object.keys(isNeeded) as ReplaceStepId[]).filter((id) => isNeeded[id]);
}

/** Returns the unmet need of a replacement, unless the operator has waived it. Throws `usage` for an unknown member. */
export function findRefusal(model: ClusterModel, choices: ReplaceChoices): UnmetNeed | undefined {
  const { copyFrom } = choices;
  const waived = copyFrom === undefined ? [] : WAIVABLE_NEEDS;
  const unmet = findUnmetNeed(hasJoined(model) ? 'finish-join' : 'replace', model, waived);
  // A sound member keeps its container and its files.
  const needsChange = unmet?.need === 'joins' || unmet?.need === 'trustedPaths';
  if (needsChange && planReplacement(model, choices).length === 0) return undefined;
  if (copyFrom === undefined || unmet) return unmet;
  const names = model.serving.map(nameOfPeer);
  if (findSource(model, choices) || isAwaited(model)) return undefined;
  throw new UsageError('usage', `${copyFrom} is not a voter that serves in the cluster of this host`, {
    hint: `name one of: ${names.join(', ')}`,
  });
}
