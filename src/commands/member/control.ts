/** `member stop` and `member start`, and the report that they share with `member install`. */
import { NEED_ADVICE, NEEDS } from '../../host/doctor/gate.ts';
import { type ClusterModel, hasLeader, nameOfMember, votersIn } from '../../host/doctor/model.ts';
import { describeUnmanaged } from '../../host/host.ts';
import { listLeftovers } from '../../host/service.ts';
import type { Context } from '../../context.ts';
import {
  carryOut,
  gateRefusal,
  LocalMember,
  type MemberCommandOptions,
  type MemberStep,
  refusal,
} from './local-member.ts';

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

/** Throws `member.refused` unless this process can stop and start the etcd of the host. */
export function assertControllable(member: LocalMember, verb: string): void {
  const { host } = member;
  const obstacle = host.root.isForeign ? 'the files are those of another machine' : describeUnmanaged(host);
  if (obstacle) throw refusal(verb, obstacle, NEED_ADVICE.observed);
  member.assertRoot();
}

export const stopStepOf = ({ host }: LocalMember): MemberStep<'stop'> => ({
  id: 'stop',
  text: `stop etcd${host.kind === 'kubeadm' ? ' and the control plane' : ''}, also for the next reboot`,
});

export const START_STEP: MemberStep<'start'> = { id: 'start', text: 'start etcd' };

/**
 * Starts etcd, and waits until it serves or lacks a quorum. A process without a quorum must at least know its peers.
 * With a quorum, it also waits for the API server of kubeadm.
 */
export async function startAndWait(member: LocalMember): Promise<void> {
  await member.start((model) => {
    const { facts, entry } = model;
    const isWaiting = stateOf(model) === 'waiting' && facts.unobserved === undefined;
    const isReady = facts.status?.reads || (entry?.isLearner && hasLeader(facts));
    return isReady || isWaiting ? undefined : 'etcd serves no read yet';
  });
  await member.waitForApi();
}

/** Returns whether a start has nothing left to do. */
export async function isStarted(member: LocalMember): Promise<boolean> {
  const { isRunning, host } = member.model.facts;
  return isRunning && listLeftovers(host).length === 0 && (await member.describeUnreadyApi()) === undefined;
}

/** Stops etcd until {@link startLocalMember}. Throws `member.refused`, `member.deadline`, and `host.` errors. */
export function stopLocalMember(options: ControlOptions, context: Context): Promise<ControlReport> {
  const member = new LocalMember(options, context);
  const step = stopStepOf(member);
  const plan = async (): Promise<ControlReport> => {
    assertControllable(member, 'stop');
    const model = await member.look({ isQuick: true });
    const reason = NEEDS.saved(model);
    if (reason) throw gateRefusal('stop', { need: 'saved', reason });
    return controlReportOf(member, [step], NEEDS.spare(model) ? ['the cluster loses its quorum'] : []);
  };
  const run = async (): Promise<ControlReport> => {
    member.setDeadline(options.deadlineMs);
    options.onStep(step);
    await member.stop('stop');
    await member.look({ isQuick: true });
    return controlReportOf(member, [step]);
  };
  return carryOut({ lock: () => member.lock(), plan, run }, options, context);
}

/** Starts etcd, if its data is fit for its cluster. Throws like {@link stopLocalMember}. */
export function startLocalMember(options: ControlOptions, context: Context): Promise<ControlReport> {
  const member = new LocalMember(options, context);
  const plan = async (): Promise<ControlReport> => {
    assertControllable(member, 'start');
    await member.look();
    if (await isStarted(member)) return controlReportOf(member, []);
    member.assertAllowed('start');
    return controlReportOf(member, [START_STEP]);
  };
  const run = async (): Promise<ControlReport> => {
    member.setDeadline(options.deadlineMs);
    options.onStep(START_STEP);
    await startAndWait(member);
    return controlReportOf(member, [START_STEP]);
  };
  return carryOut({ lock: () => member.lock(), plan, run }, options, context);
}
