/** `member stop` and `member start`, and the plan that they share with `member install`. */
import { join } from 'node:path';
import { NEED_ADVICE, NEEDS } from '../../host/doctor/gate.ts';
import { type ClusterModel, hasLeader, nameOfMember, votersIn } from '../../host/doctor/model.ts';
import { dataPlaceOf, describeUnmanaged } from '../../host/host.ts';
import { listLeftovers } from '../../host/service.ts';
import type { Context } from '../../context.ts';
import { isDirectory } from '../../base/fs/directory.ts';
import { findMemberDir } from '../../datadir/paths.ts';
import { readSourceRecord, SOURCE_RECORD_NAME, type SourceRecord } from '../../datadir/source-record.ts';
import { ToolError, UsageError } from '../../errors.ts';
import { step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import { carryOut, gateRefusal, LocalMember, refusal } from './local-member.ts';
import type {
  MemberControlPlan,
  MemberOutcome,
  MemberStartOptions,
  MemberStartResult,
  MemberStep,
  MemberStopOptions,
  MemberStopResult,
} from './types.ts';
import { findCurrentData } from './old-data.ts';
import { issueReceipt } from './own-receipt.ts';
import { compareOldData } from './rescue-check.ts';

/** The time that a running member gets to find its leader. */
const ELECTION_MS = 30_000;

/** @internal */
export function describePlan(
  member: LocalMember,
  steps: MemberStep[],
  { notes = [], warnings = [] }: Partial<Pick<MemberControlPlan, 'notes' | 'warnings'>> = {},
): MemberControlPlan {
  const { facts, absent } = member.model;
  return {
    name: facts.settings.name,
    state: classifyState(member.model),
    revision: facts.status?.revision ?? null,
    absentNames: absent.map(nameOfMember),
    steps,
    keptPaths: member.keptPaths,
    notes,
    warnings,
  };
}

function classifyState({ facts, members, absent, quorum }: ClusterModel): MemberControlPlan['state'] {
  if (!facts.isRunning) return 'stopped';
  if (facts.status?.reads) return 'serving';
  return votersIn(members).length - absent.length < quorum ? 'waiting' : 'running';
}

/** Throws `member.refused` unless this process can stop and start the etcd of the host. @internal */
export function assertControllable(member: LocalMember, verb: string): void {
  const { host } = member;
  const obstacle = host.root.isForeign ? 'the files are those of another machine' : describeUnmanaged(host);
  if (obstacle) throw refusal(verb, obstacle, NEED_ADVICE.observed);
  member.assertRoot();
}

/** @internal */
export const describeStop = ({ host }: LocalMember): MemberStep<'stop'> => ({
  id: 'stop',
  text: `stop etcd${host.kind === 'kubeadm' ? ' and the control plane' : ''}, also for the next reboot`,
});

export const START_STEP: MemberStep<'start'> = { id: 'start', text: 'start etcd' };

/** Returns why a running etcd neither serves nor waits for a quorum. Without one, it must at least know its peers. */
function describeUnstarted(model: ClusterModel): string | undefined {
  const { facts, entry } = model;
  const isWaiting = classifyState(model) === 'waiting' && facts.unobserved === undefined;
  const isReady = facts.status?.reads || (entry?.isLearner && hasLeader(facts));
  return isReady || isWaiting ? undefined : 'etcd serves no read yet';
}

/** Throws `member.learner` for a member without a vote. */
function assertVoter({ model: { facts, entry } }: LocalMember): void {
  if (!entry?.isLearner) return;
  throw new ToolError(
    'member.learner',
    `${facts.settings.name} runs, but is a learner, so it rejects its clients`,
    {
      hint: step('unless it is a standby, give it a vote with', sh`etcdkit member replace`),
    },
  );
}

/** Starts etcd, and waits until it serves or lacks a quorum. With a quorum, it also waits for the API server of kubeadm. @internal */
export async function startAndWait(member: LocalMember): Promise<void> {
  await member.start(describeUnstarted);
  assertVoter(member);
  await member.waitForApi();
}

/** Returns whether a start has nothing left to do. Throws if etcd runs, and neither serves nor waits for its peers. @internal */
export async function isStarted(member: LocalMember): Promise<boolean> {
  const { isRunning, host } = member.model.facts;
  if (!isRunning || listLeftovers(host).length > 0) return false;
  if (describeUnstarted(member.model) !== undefined)
    await member.waitFor(async () => describeUnstarted(await member.look({ isQuick: true })), {
      limitMs: ELECTION_MS,
      hint: step('etcd already runs, so a start does not help; run', sh`etcdkit doctor`),
    });
  assertVoter(member);
  return (await member.describeUnreadyApi()) === undefined;
}

const GIVE_UP = 'To give them up instead, run the remaining steps, with --accept-loss for any install here';

/** Reads the record in a restored directory, or that file itself. Throws `usage` if there is none. */
function readSource(path: string): SourceRecord {
  const memberDir = isDirectory(path) ? findMemberDir(path) : undefined;
  const record = readSourceRecord(memberDir === undefined ? path : join(memberDir, SOURCE_RECORD_NAME));
  if (record) return record;
  throw new UsageError('usage', `nothing was changed: ${path} has no record of a restore`, {
    hint: 'name a directory NAME.etcd that restore --all-members has written',
  });
}

type StopPlan = Omit<MemberStopResult, keyof MemberOutcome>;

/** Stops etcd until {@link memberStart}. Throws `member.refused`, `member.deadline`, and `host.` errors. */
export function memberStop(options: MemberStopOptions, context: Context): Promise<MemberStopResult> {
  const member = new LocalMember(options, context);
  const step = describeStop(member);
  let warnings: string[] = [];
  const source = options.restored === undefined ? undefined : readSource(options.restored);
  const compare = (start: string): Promise<string[]> =>
    compareOldData(
      dataPlaceOf(member.host),
      { source, isWiped: findCurrentData(member) === undefined, refusal: { start, override: GIVE_UP } },
      context,
    );
  const plan = async (): Promise<StopPlan> => {
    assertControllable(member, 'stop');
    const model = await member.look({ isQuick: true });
    const reason = NEEDS.saved(model);
    if (reason) throw gateRefusal('stop', { need: 'saved', reason });
    warnings = NEEDS.spare(model) ? ['the cluster loses its quorum'] : [];
    // A real run compares after the stop, when no further write can come.
    if (options.dryRun) warnings.push(...(await compare('the rescue must not go on')));
    return { ...describePlan(member, [step], { warnings }), receipt: null };
  };
  const run = async (): Promise<StopPlan> => {
    member.setDeadline(options.deadline);
    options.onStep?.(step);
    await member.stop('stop');
    await member.look({ isQuick: true });
    warnings.push(...(await compare('this member is stopped, but the rescue must not go on')));
    return { ...describePlan(member, [step], { warnings }), receipt: await issueReceipt(member, context) };
  };
  return carryOut<StopPlan>({ lock: () => member.lock(), plan, run }, options, context);
}

/** Starts etcd, if its data is fit for its cluster. Throws `member.learner`, and like {@link memberStop}. */
export function memberStart(options: MemberStartOptions, context: Context): Promise<MemberStartResult> {
  const member = new LocalMember(options, context);
  const plan = async (): Promise<MemberControlPlan> => {
    assertControllable(member, 'start');
    await member.look();
    member.setDeadline(options.deadline);
    if (await isStarted(member)) return describePlan(member, []);
    member.assertAllowed('start');
    return describePlan(member, [START_STEP]);
  };
  const run = async (): Promise<MemberControlPlan> => {
    member.setDeadline(options.deadline);
    options.onStep?.(START_STEP);
    await startAndWait(member);
    return describePlan(member, [START_STEP]);
  };
  return carryOut({ lock: () => member.lock(), plan, run }, options, context);
}
