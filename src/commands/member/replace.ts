/**
 * `member replace`: makes this host a new member, with the data of the others. It asks the gate before it stops etcd,
 * and again afterwards. Until the old member is removed, a failure starts it again if it was serving. It deletes no data.
 */
import { join } from 'node:path';
import type { Client } from '../../client/client.ts';
import type { UserLogin } from '../../client/login.ts';
import { userOf } from '../../client/user.ts';
import { type EndpointOptions, withClient } from '../../client/with-client.ts';
import { ToolError } from '../../errors.ts';
import { parseId } from '../../format/ids.ts';
import { restartApiServer } from '../../host/api-server.ts';
import { hostConnectionOf, readPairFiles } from '../../host/certificates.ts';
import { describeUncompared } from '../../host/doctor/diagnosis.ts';
import { type NeedName, NEEDS } from '../../host/doctor/gate.ts';
import { KEPT_PREFIX } from '../../host/doctor/gather/nearby.ts';
import { joinSettingsOf } from '../../host/doctor/join.ts';
import {
  type ClusterModel,
  entryOfPeer,
  hasLeader,
  haveCommonUrl,
  isAwaited,
  nameOfPeer,
  statusesOf,
} from '../../host/doctor/model.ts';
import { editSettings } from '../../host/edit.ts';
import type { Context } from '../../context.ts';
import { renderList, step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import { assertVotersEqual } from './compare-voters.ts';
import { readForEdit, writeFiles } from './host-files.ts';
import { carryOut, gateRefusal, LocalMember, refusal } from './local-member.ts';
import { assertOwnReceipt } from './own-receipt.ts';
import { parseReceipt, tagOfId } from './receipt.ts';
import {
  findRefusal,
  findSource,
  isSound,
  joinsAsLearner,
  planReplacement,
  type ReplaceStepId,
} from './replace-plan.ts';
import type { MemberReplaceOptions, MemberReplacePlan, MemberReplaceResult } from './types.ts';

/** Longest time for which the cluster runs without a member that could still return. An election takes a few seconds. */
const UNDO_AFTER_MS = 30_000;
/** The needs that are unmet for a moment after a stop, until the others have noticed it and have elected a leader. */
const TRANSIENT_NEEDS: readonly NeedName[] = ['observed', 'onlyCopy', 'othersServe', 'othersAgree'];
/** If one of these steps fails, the old member can start again. */
const REVERSIBLE_STEPS: readonly ReplaceStepId[] = ['set-join', 'remove'];

/** A second restore could split the cluster. */
const AWAIT_RESTORE =
  'A join needs the restored member. Run member restore on its host first, or bring that host back. If it runs, follow etcdkit doctor there.';

interface ApiMember {
  id: bigint;
  peerUrls: string[];
  isLearner: boolean;
}

/** Throws `member.refused` if the gate forbids it, `member.deadline`, and `host.`, `io.` and `rpc.` errors. */
export function memberReplace(options: MemberReplaceOptions, context: Context): Promise<MemberReplaceResult> {
  return carryOut(new Replacement(options, context), options, context);
}

const STEP_TEXTS: Record<ReplaceStepId, (model: ClusterModel) => string> = {
  stop: () => 'stop etcd, and check the cluster again',
  'set-join': ({ facts }) => `set etcd to join the cluster, in ${facts.host.settingsPlace}`,
  remove: ({ entry }) => `remove the old member ${entry!.id} from the cluster`,
  'move-aside': ({ facts }) => `keep any old data as ${join(facts.host.dataDir, KEPT_PREFIX)}TIME`,
  add: (model) => `add this host as a ${joinsAsLearner(model) ? 'learner' : 'voter'}`,
  'move-leader': () => 'make the member of --copy-from the leader',
  start: () => 'start etcd, which copies the data of the leader',
  'restart-api': () => 'restart the API server of this host, whose cache can hold the old data',
  promote: () => 'give it a vote once it has reached the revision of the others',
};

class Replacement {
  readonly #options: MemberReplaceOptions;
  readonly #context: Context;
  readonly #member: LocalMember;
  readonly #user: UserLogin | undefined;
  /** The ids of the other voters, once their data was found equal. */
  #comparedIds: string[] = [];

  constructor(options: MemberReplaceOptions, context: Context) {
    const { ETCDCTL_USER: user, ETCDCTL_PASSWORD: password } = context.environment;
    this.#user = userOf(user || undefined, password || undefined);
    if (options.stopped !== undefined) parseReceipt(options.stopped);
    this.#member = new LocalMember(options, context);
    // This is how the hosts join after a restore, one after another.
    this.#member.mayHaveStoppedPeers = options.copyFrom !== undefined;
    this.#options = options;
    this.#context = context;
  }

  lock(): Promise<Disposable | undefined> {
    return this.#member.lock();
  }

  async plan(): Promise<MemberReplacePlan> {
    const model = await this.#member.look();
    if (this.#hasJoinedRestore(model)) return this.#report([]);
    const ids = planReplacement(model, this.#options);
    if (ids.includes('stop')) await this.#assertReceipt();
    // A member that seems sound may only not have been compared, so the others must be fit in any case.
    const unmet = findRefusal(model, this.#options);
    if (unmet?.need === 'othersServe' && this.#options.stopped !== undefined)
      throw refusal('replace', unmet.reason, AWAIT_RESTORE);
    if (unmet) throw gateRefusal('replace', unmet, model);
    // Only the full look of a plan can show damage to the data that a second run starts.
    if (ids[0] === 'start') this.#member.assertAllowed('start');
    if (ids.length > 0) await this.#assertRights();
    if (ids.includes('stop') && this.#options.copyFrom === undefined) await this.#compareVoters();
    return this.#report(ids);
  }

  /** Returns whether an earlier run with this receipt has finished, so that `copyFrom` must not replace the member again. */
  #hasJoinedRestore(model: ClusterModel): boolean {
    const { stopped } = this.#options;
    if (stopped === undefined || !isSound(model, this.#options)) return false;
    const isOfOtherCluster = parseReceipt(stopped).clusterTag !== tagOfId(model.facts.store.clusterId);
    return isOfOtherCluster && findSource(model, this.#options) !== undefined;
  }

  /** The new member copies the leader, so wrong data there would spread to a majority. */
  async #compareVoters(): Promise<void> {
    const { serving } = this.#member.model;
    const ids = serving.map((peer) => entryOfPeer(peer)!.id);
    if (ids.length < 2 || ids.every((id) => this.#comparedIds.includes(id))) return;
    await assertVotersEqual(this.#member.model, await this.#connection(), this.#context);
    this.#comparedIds = ids;
  }

  async #assertReceipt(): Promise<void> {
    const { stopped } = this.#options;
    if (stopped !== undefined) await assertOwnReceipt(stopped, this.#member, this.#context);
  }

  async #assertRights(): Promise<void> {
    this.#member.assertRoot();
    if (this.#member.model.serving.length === 0) return;
    try {
      // Only the role root may list the users, and change the members.
      await this.#call((client) => client.call('UserList', {}));
    } catch (error) {
      throw new ToolError('rpc.status', `cannot change the members: ${readStatusMessage(error)}`, {
        hint: 'if the cluster has users, export ETCDCTL_USER=root and ETCDCTL_PASSWORD',
      });
    }
  }

  async run(): Promise<MemberReplacePlan> {
    this.#member.setDeadline(this.#options.deadline);
    const before = this.#member.model;
    let ids = planReplacement(before, this.#options);
    const { steps, loss, notes } = this.#report(ids);
    try {
      if (ids.includes('stop')) ids = await this.#stopAndPlan();
      await this.#runSteps(ids.filter((id) => REVERSIBLE_STEPS.includes(id)));
    } catch (error) {
      const wasServing = before.data === 'own' && hasLeader(before.facts);
      if (wasServing && !this.#context.signal?.aborted) await this.#startAgain();
      throw error;
    }
    await this.#runSteps(ids.filter((id) => !REVERSIBLE_STEPS.includes(id)));
    await this.#member.waitFor(() => this.#describeUnfinished());
    await this.#member.waitForApi();
    return { ...this.#report([], loss), steps, notes };
  }

  async #runSteps(ids: readonly ReplaceStepId[]): Promise<void> {
    const actions: Record<ReplaceStepId, () => Promise<void> | void> = {
      stop: () => this.#member.stop('replace'),
      'set-join': () => this.#setJoin(),
      remove: () => this.#remove(),
      'move-aside': () => this.#member.moveAside(),
      add: () => this.#add(),
      'move-leader': () => this.#moveLeader(),
      start: () => this.#start(),
      'restart-api': () => restartApiServer(),
      promote: () => this.#promote(),
    };
    for (const id of ids) {
      this.#options.onStep?.({ id, text: STEP_TEXTS[id](this.#member.model) });
      await actions[id]();
    }
  }

  /** `earlierLoss` is that of the plan, which the replaced data no longer shows. */
  #report(ids: readonly ReplaceStepId[], earlierLoss: string | null = null): MemberReplacePlan {
    const model = this.#member.model;
    const { facts, serving, entry } = model;
    const types = statusesOf(model).flatMap((status) => status.alarms.map(({ type }) => type.toUpperCase()));
    const alarms = [...new Set(types)];
    const source = findSource(model, this.#options);
    const loss = (ids.includes('stop') && NEEDS.nothingLost(model)) || earlierLoss;
    // This host cannot see whether the restore was given its receipt.
    const lossText =
      this.#options.stopped === undefined
        ? `writes of this member may be given up: ${loss}`
        : 'unless member restore was given this receipt, writes of this member may be given up';
    return {
      name: facts.settings.name,
      memberId: entry?.id ?? null,
      revision: facts.status?.revision ?? null,
      steps: ids.map((id) => ({ id, text: STEP_TEXTS[id](model) })),
      sourceNames: (source ? [source] : serving).map(nameOfPeer),
      loss,
      keptPaths: this.#member.keptPaths,
      alarms,
      warnings: renderList([
        ...(loss === null ? [] : [lossText]),
        ...alarms.map((alarm) => step(`alarm ${alarm} is active; afterwards, run`, sh`etcdkit doctor`)),
      ]),
      notes: source || this.#comparedIds.length > 0 ? [] : describeUncompared(model),
    };
  }

  /** Calls the other voters. The leader is first, because etcd 3.4 forwards a promotion without its user. */
  async #call<T>(use: (client: Client) => Promise<T>): Promise<T> {
    const ranked = this.#member.model.serving.toSorted(
      (a, b) => Number(b.status.role === 'leader') - Number(a.status.role === 'leader'),
    );
    const [endpoint = '', ...fallbacks] = ranked.map(({ status }) => status.clientUrl);
    return withClient({ ...(await this.#connection()), endpoint, fallbacks }, this.#context.signal, use);
  }

  async #connection(): Promise<Omit<EndpointOptions, 'endpoint'>> {
    const { host, timeoutMs: dialTimeoutMs } = this.#member;
    return { ...hostConnectionOf(host, await readPairFiles(host)), user: this.#user, dialTimeoutMs };
  }

  /** Sends a change until the list of members shows it. etcd rejects changes for 5 s after a member has connected. */
  #changeMembers(
    isDone: (members: ApiMember[]) => boolean,
    send: (client: Client) => Promise<unknown>,
    limitMs = Infinity,
  ): Promise<void> {
    const attempt = async (client: Client): Promise<undefined> => {
      if (!isDone((await client.call('MemberList', {})).members)) await send(client);
    };
    return this.#member.waitFor(() => this.#call(attempt).catch(readStatusMessage), { limitMs });
  }

  /** Returns the steps after the stop. This member can have taken further writes, and another one can have failed. */
  async #stopAndPlan(): Promise<ReplaceStepId[]> {
    await this.#runSteps(['stop']);
    const endMs = Date.now() + UNDO_AFTER_MS;
    await this.#member.waitFor(async () => {
      const model = await this.#member.look();
      if (model.facts.isRunning) return 'etcd still runs';
      const unmet = findRefusal(model, this.#options);
      if (!unmet) return undefined;
      // No election brings back a member that is down, and the cluster may have no quorum meanwhile.
      const mayPass = TRANSIENT_NEEDS.includes(unmet.need) && model.absent.length === 0 && Date.now() < endMs;
      if (mayPass) return unmet.reason;
      throw gateRefusal('replace', unmet, model);
    });
    await this.#assertReceipt();
    return planReplacement(this.#member.model, this.#options).filter((id) => id !== 'stop');
  }

  async #startAgain(): Promise<void> {
    const { notice } = this.#context;
    notice?.('starting etcd again, with its old data');
    this.#member.setDeadline(UNDO_AFTER_MS);
    // The error that has led here matters more.
    await this.#member.start(() => undefined).catch((error: Error) => notice?.(error.message));
  }

  #setJoin(): void {
    const changes = joinSettingsOf(this.#member.model);
    this.#member.assertTrustedPaths();
    const texts = editSettings(this.#member.host, changes, readForEdit);
    const oldTexts = new Map([...(texts?.keys() ?? [])].map((path) => [path, readForEdit(path)]));
    if (texts) writeFiles(this.#context.disk, texts);
    const { values, errors } = this.#member.reload().settings;
    if (errors.length === 0 && [...changes].every(([name, value]) => values.get(name)?.text === value))
      return;
    writeFiles(this.#context.disk, oldTexts);
    const reason = `the settings in ${this.#member.model.facts.host.settingsPlace} cannot be edited with certainty`;
    throw gateRefusal('replace', { need: 'supported', reason });
  }

  #remove(): Promise<void> {
    const id = parseId(this.#member.model.entry!.id)!;
    const isGone = (members: ApiMember[]): boolean => members.every((member) => member.id !== id);
    return this.#changeMembers(isGone, (client) => client.call('MemberRemove', { id }), UNDO_AFTER_MS);
  }

  async #add(): Promise<void> {
    const { peerUrls } = this.#member.model.facts.settings;
    const request = { peerUrls, isLearner: joinsAsLearner(this.#member.model) };
    const isListed = (members: Array<{ peerUrls: string[] }>): boolean =>
      members.some((member) => haveCommonUrl(member.peerUrls, peerUrls));
    await this.#changeMembers(isListed, (client) => client.call('MemberAdd', request));
    // etcd exits at its first start if the member that it asks lacks the new entry.
    await this.#member.waitFor(async () => {
      const model = await this.#member.look({ isQuick: true });
      const isKnown = isAwaited(model) && model.peers.every(({ members }) => isListed(members));
      return isKnown ? undefined : 'not all members list this host yet';
    });
  }

  /** A new member gets its data from the leader. */
  #moveLeader(): Promise<void> {
    return this.#member.waitFor(async () => {
      const source = findSource(await this.#member.look({ isQuick: true }), this.#options);
      if (source?.status.role === 'leader') return undefined;
      const reason = `${this.#options.copyFrom} is not the leader yet`;
      if (!source) return reason;
      const targetId = parseId(entryOfPeer(source)!.id)!;
      return await this.#call((client) => client.call('MoveLeader', { targetId })).then(
        () => undefined,
        readStatusMessage,
      );
    });
  }

  #start(): Promise<void> {
    return this.#member.start(({ facts, entry }) =>
      entry?.hasStarted && facts.status ? undefined : 'etcd receives the data of the leader',
    );
  }

  /** etcd itself waits only for the entries of the leader, which lack the older keys if its WAL was ever deleted. */
  async #promote(): Promise<void> {
    await this.#member.waitFor(async () => {
      // Under load, the others are always a little ahead. So their revision is that of the earlier look.
      const wanted = this.#member.model.latest?.revision ?? Infinity;
      const { facts, doubts } = await this.#member.look({ isQuick: true });
      const hasReached = (facts.status?.revision ?? 0) >= wanted && this.#member.model.serving.length > 0;
      return (
        [...doubts.self, ...doubts.others][0] ??
        (hasReached ? undefined : 'it is below the revision of the others')
      );
    });
    const id = parseId(this.#member.model.entry!.id)!;
    const isVoter = (members: ApiMember[]): boolean =>
      members.some((member) => member.id === id && !member.isLearner);
    await this.#changeMembers(isVoter, (client) => client.call('MemberPromote', { id }));
  }

  async #describeUnfinished(): Promise<string | undefined> {
    const model = await this.#member.look({ isQuick: true });
    return isSound(model, this.#options) ? undefined : 'the new member serves no read yet';
  }
}

/** Returns the message with which etcd has rejected a call. Throws any other error. */
function readStatusMessage(error: unknown): string {
  if (error instanceof ToolError && error.code === 'rpc.status') return error.message;
  throw error;
}
