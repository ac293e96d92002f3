/** `member stop` and `member start`, and the report that they share with `member install`. */
import { RefusedError } from '../../errors.ts';
import { findUnmetNeed, NEED_ADVICE, NEEDS } from '../../host/doctor/gate.ts';
import { type ClusterModel, hasLeader, nameOfMember, votersIn } from '../../host/doctor/model.ts';
import { describeUnmanaged } from '../../host/host.ts';
import type { Context } from '../../input/context.ts';
import { carryOut, LocalMember, type MemberStep, type MemberCommandOptions } from './local-member.ts';

/** The plan, and after the run also the result, of `member stop`, `member start` and `member install`. */
export interface ControlReport {
  name: string;
  steps: MemberStep[];
  /** `waiting` means that etcd runs, and that too few voters answer for a quorum. `installed` has no service. */
  state: 'installed' | 'stopped' | 'waiting' | 'running' | 'serving';
  /** The names of the other voters that do not answer. */
  absent: string[];
  revision: number | undefined;
  /** The paths under which the old data is kept. */
  keptPaths: string[];
  /** Consequences of the plan that the operator may not expect. */
  notes: string[];
}

export type ControlOptions = MemberCommandOptions<ControlReport>;

export function controlReportOf(
  member: LocalMember,
  steps: MemberStep[],
  notes: string[] = [],
): ControlReport {
  const { facts, absent } = member.model;
  return {
    name: facts.settings.name,
    steps,
    state: stateOf(member.model),
    absent: absent.map(nameOfMember),
    revision: facts.status?.revision,
    keptPaths: member.keptPaths,
    notes,
  };
}

function stateOf({ facts, members, absent, quorum }: ClusterModel): ControlReport['state'] {
  if (!facts.isRunning) return 'stopped';
  if (facts.status?.reads) return 'serving';
  return votersIn(members).length - absent.length < quorum ? 'waiting' : 'running';
}

/** Returns the error `member.refused`. */
export const refusal = (verb: string, reason: string, hint: string): RefusedError =>
  new RefusedError('member.refused', `cannot ${verb} this member: ${reason}`, { hint });

/** Throws `member.refused` unless this process can stop and start the etcd of the host. */
export function assertControllable(member: LocalMember, verb: string): void {
  const { host } = member;
  const obstacle = host.root.isForeign ? 'the files are those of another machine' : describeUnmanaged(host);
  if (obstacle) throw refusal(verb, obstacle, NEED_ADVICE.observed);
  member.assertRoot();
}

/** Throws `member.refused` if the data would end with the process. */
export function assertSaved({ model }: LocalMember, verb: string): void {
  const reason = NEEDS.saved(model);
  if (reason) throw refusal(verb, reason, NEED_ADVICE.saved);
}

export const stopStepOf = ({ host }: LocalMember): MemberStep<'stop'> => ({
  id: 'stop',
  text: `stop etcd${host.kind === 'kubeadm' ? ' and the control plane' : ''}, also for the next reboot`,
});

export const START_STEP: MemberStep<'start'> = { id: 'start', text: 'start etcd' };

/** Starts etcd, and waits until it serves or lacks a quorum. A process without a quorum must at least know its peers. */
export function startAndWait(member: LocalMember): Promise<void> {
  return member.start((model) => {
    const { facts, entry } = model;
    const isWaiting = stateOf(model) === 'waiting' && facts.unobserved === undefined;
    const isReady = facts.status?.reads || (entry?.isLearner && hasLeader(facts));
    return isReady || isWaiting ? undefined : 'etcd serves no read yet';
  });
}

/** Stops etcd until {@link startLocalMember}. Throws `member.refused`, `member.deadline`, and `host.` errors. */
export function stopLocalMember(options: ControlOptions, context: Context): Promise<ControlReport> {
  const member = new LocalMember(options, context);
  const step = stopStepOf(member);
  const plan = async (): Promise<ControlReport> => {
    assertControllable(member, 'stop');
    const model = await member.look({ isQuick: true });
    assertSaved(member, 'stop');
    return controlReportOf(member, [step], NEEDS.spare(model) ? ['the cluster loses its quorum'] : []);
  };
  const run = async (): Promise<ControlReport> => {
    member.setDeadline(options.deadlineMs);
    options.onStep(step);
    await member.stop({ holds: true });
    await member.look({ isQuick: true });
    return controlReportOf(member, [step]);
  };
  return carryOut({ plan, run }, options, context);
}

/** Returns whether `member stop` holds sound data of this member. That may be empty, or a restore without a quorum so far. */
const undoesStop = ({ facts: { host, store, settings }, data }: ClusterModel): boolean =>
  host.control?.heldBy !== undefined && data === 'own' && !store.damage && !settings.isForced;

/** Starts etcd, if its data is fit for its cluster. Throws like {@link stopLocalMember}. */
export function startLocalMember(options: ControlOptions, context: Context): Promise<ControlReport> {
  const member = new LocalMember(options, context);
  const plan = async (): Promise<ControlReport> => {
    assertControllable(member, 'start');
    const model = await member.look();
    const { isRunning, host } = model.facts;
    if (isRunning && host.control?.heldBy === undefined) return controlReportOf(member, []);
    const unmet = findUnmetNeed(undoesStop(model) ? 'resume' : 'start', model);
    if (unmet) throw refusal('start', unmet.reason, NEED_ADVICE[unmet.need]);
    return controlReportOf(member, [START_STEP]);
  };
  const run = async (): Promise<ControlReport> => {
    member.setDeadline(options.deadlineMs);
    options.onStep(START_STEP);
    await startAndWait(member);
    return controlReportOf(member, [START_STEP]);
  };
  return carryOut({ plan, run }, options, context);
}
