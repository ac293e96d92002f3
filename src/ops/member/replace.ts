/**
 * `member replace`: makes this host a new member, with the data of the others. It asks the gate before it stops etcd,
 * and again afterwards. Until the old member is removed, a failure starts it again if it was serving. It deletes no data.
 */
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isThere } from '../../bytes/disk/directory.ts';
import type { Client } from '../../client/client.ts';
import type { UserLogin } from '../../client/login.ts';
import { withClient } from '../../client/with-client.ts';
import { RefusedError, ToolError } from '../../errors.ts';
import { MEMBER_DIRECTORY } from '../../format/datadir.ts';
import { parseId } from '../../format/ids.ts';
import { hostConnectionOf } from '../../host/certificates.ts';
import { describeUncompared } from '../../host/doctor/diagnosis.ts';
import { type NeedName, NEEDS } from '../../host/doctor/gate.ts';
import { gatherFacts } from '../../host/doctor/gather.ts';
import { KEPT_PREFIX } from '../../host/doctor/gather/nearby.ts';
import {
  type ClusterModel,
  entryOfPeer,
  hasLeader,
  haveCommonUrl,
  isAwaited,
  modelOf,
  nameOfPeer,
  statusesOf,
} from '../../host/doctor/model.ts';
import { editSettings } from '../../host/edit.ts';
import { dataDirOf, type Host } from '../../host/host.ts';
import { readMachine } from '../../host/machine.ts';
import { restartApiServer, runServiceCommands, startCommands, stopCommands } from '../../host/service.ts';
import type { Context } from '../../input/context.ts';
import { type DiagnosisOptions, findDiagnosedHost } from '../doctor.ts';
import {
  findRefusal,
  isSound,
  joinsAsLearner,
  joinSettingsOf,
  planReplacement,
  refusalError,
  type ReplaceChoices,
  type ReplaceStepId,
} from './replace-plan.ts';
import { writeEdits } from './write-edits.ts';

const POLL_MS = 500;
/** Longest time for which the cluster runs without a member that could still return. An election takes a few seconds. */
const UNDO_AFTER_MS = 30_000;
/** The kubelet can still start a container just after its manifest has left. */
const POD_SETTLE_MS = 3000;
/** The needs that are unmet for a moment after a stop, until the others have noticed it and have elected a leader. */
const TRANSIENT_NEEDS: readonly NeedName[] = ['observed', 'onlyCopy', 'othersServe', 'othersAgree'];
/** If one of these steps fails, the old member can start again. */
const REVERSIBLE_STEPS: readonly ReplaceStepId[] = ['set-join', 'remove'];
const CONTINUE = 'the same command continues from here; if it does not get further, run: etcdkit doctor';

interface ApiMember {
  id: bigint;
  peerUrls: string[];
  isLearner: boolean;
}

export interface ReplaceStep {
  id: ReplaceStepId;
  text: string;
}

/** The plan, and after the run also the result, of `member replace`. */
export interface ReplaceReport {
  name: string;
  /** It is empty if the member is sound. */
  steps: ReplaceStep[];
  /** The names of the voters whose data it gets. */
  sources: string[];
  /** The evidence of writes that only this member may have, and that `copyFrom` gives up. */
  loss: string | undefined;
  /** The id in hex, and the revision. After a run, they are those of the new member. */
  memberId: string | undefined;
  revision: number | undefined;
  /** The paths under which the old data is kept. */
  keptPaths: string[];
  notChecked: string[];
  /** The active alarms in lower case. */
  alarms: string[];
}

export interface ReplaceOptions extends DiagnosisOptions, ReplaceChoices {
  isDryRun: boolean;
  /** Time limit of all steps together, in milliseconds. */
  deadlineMs: number;
  user: UserLogin | undefined;
  /** Receives the plan before any change, and throws to decline it. Returns whether it has waited for an answer. */
  confirm(plan: ReplaceReport): Promise<boolean>;
  /** Receives each step when it begins. */
  onStep(step: ReplaceStep): void;
}

/** Throws `member.refused` if the gate forbids it, `member.deadline`, and `host.`, `io.` and `rpc.` errors. */
export async function replaceMember(options: ReplaceOptions, context: Context): Promise<ReplaceReport> {
  const replacement = new Replacement(options, context);
  const plan = await replacement.plan();
  if (plan.steps.length === 0 || options.isDryRun) return plan;
  // The cluster can have changed while the operator read the plan.
  const current = (await options.confirm(plan)) ? await replacement.plan() : plan;
  if (current.steps.length === 0) return current;
  try {
    return await replacement.run();
  } catch (error) {
    // Ctrl-C also ends a running systemctl, and the other errors of an interruption say that nothing was changed.
    if (!context.signal?.aborted) throw error;
    throw new ToolError('interrupted', 'interrupted; the replacement is unfinished', { hint: CONTINUE });
  }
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
  readonly #options: ReplaceOptions;
  readonly #context: Context;
  readonly #keptPaths: string[] = [];
  #host: Host;
  #model!: ClusterModel;
  #endMs = Infinity;

  constructor(options: ReplaceOptions, context: Context) {
    this.#host = findDiagnosedHost(options);
    // A stop moves the manifest, but not the data.
    this.#options = this.#host.isSelected ? { ...options, installation: dataDirOf(this.#host) } : options;
    this.#context = context;
  }

  /** Checks the conditions, and returns the remaining steps. It changes nothing. */
  async plan(): Promise<ReplaceReport> {
    const model = await this.#look();
    const ids = planReplacement(model, this.#options);
    // A member that seems sound may only not have been compared, so the others must be fit in any case.
    const unmet = findRefusal(model, this.#options);
    if (unmet) throw refusalError(unmet);
    if (ids.length > 0) await this.#assertRights();
    return this.#report(ids);
  }

  async #assertRights(): Promise<void> {
    if (this.#host.root.path === '/' && process.getuid?.() !== 0)
      throw new RefusedError(
        'member.refused',
        'cannot replace this member: only root may stop and start etcd',
      );
    if (this.#model.serving.length === 0) return;
    try {
      // Only the role root may list the users, and change the members.
      await this.#call((client) => client.call('UserList', {}));
    } catch (error) {
      throw new ToolError('rpc.status', `cannot change the members: ${statusMessageOf(error)}`, {
        hint: 'if the cluster has users, export ETCDCTL_USER=root and ETCDCTL_PASSWORD',
      });
    }
  }

  async run(): Promise<ReplaceReport> {
    this.#endMs = Date.now() + this.#options.deadlineMs;
    const before = this.#model;
    let ids = planReplacement(before, this.#options);
    const { steps } = this.#report(ids);
    try {
      if (ids.includes('stop')) ids = await this.#stopAndPlan();
      await this.#runSteps(ids.filter((id) => REVERSIBLE_STEPS.includes(id)));
    } catch (error) {
      const wasServing = before.data === 'own' && hasLeader(before.facts);
      if (wasServing && !this.#context.signal?.aborted) await this.#startAgain();
      throw error;
    }
    await this.#runSteps(ids.filter((id) => !REVERSIBLE_STEPS.includes(id)));
    await this.#waitFor(() => this.#describeUnfinished());
    return { ...this.#report([]), steps, notChecked: describeUncompared(before) };
  }

  async #runSteps(ids: readonly ReplaceStepId[]): Promise<void> {
    const actions: Record<ReplaceStepId, () => Promise<void> | void> = {
      stop: () => this.#stop(),
      'set-join': () => this.#setJoin(),
      remove: () => this.#remove(),
      'move-aside': () => this.#moveAside(),
      add: () => this.#add(),
      'move-leader': () => this.#moveLeader(),
      start: () => this.#start(),
      'restart-api': () => restartApiServer(),
      promote: () => this.#promote(),
    };
    for (const id of ids) {
      this.#options.onStep({ id, text: STEP_TEXTS[id](this.#model) });
      await actions[id]();
    }
  }

  #report(ids: readonly ReplaceStepId[]): ReplaceReport {
    const model = this.#model;
    const { facts, serving, entry } = model;
    const alarms = statusesOf(model).flatMap((status) => status.alarms.map(({ type }) => type));
    return {
      name: facts.settings.name,
      steps: ids.map((id) => ({ id, text: STEP_TEXTS[id](model) })),
      sources: serving.map(nameOfPeer),
      loss: (ids.includes('stop') && NEEDS.nothingLost(model)) || undefined,
      memberId: entry?.id,
      revision: facts.status?.revision,
      keptPaths: this.#keptPaths,
      notChecked: describeUncompared(model),
      alarms: [...new Set(alarms)],
    };
  }

  /** Gathers new facts. The peers that were found stay known, although a stopped member gets no calls from them. */
  async #look({ isQuick = false } = {}): Promise<ClusterModel> {
    const earlier = (this.#model as ClusterModel | undefined)?.peers ?? [];
    const peerUrls = [...new Set([...this.#options.peerUrls, ...earlier.map(({ url }) => url)])];
    this.#host = findDiagnosedHost(this.#options);
    const facts = await gatherFacts(this.#host, { ...this.#options, peerUrls, isQuick }, this.#context);
    // Without this member, the quorum has no voter to spare for another hash.
    for (const { url, status } of facts.isRunning ? [] : facts.peers)
      if (status) status.hash ??= earlier.find((peer) => peer.url === url)?.status?.hash;
    this.#model = modelOf(facts);
    return this.#model;
  }

  /** Calls the other voters. The leader is first, because etcd 3.4 forwards a promotion without its user. */
  #call<T>(use: (client: Client) => Promise<T>): Promise<T> {
    const ranked = this.#model.serving.toSorted(
      (a, b) => Number(b.status.role === 'leader') - Number(a.status.role === 'leader'),
    );
    const [endpoint = '', ...fallbacks] = ranked.map(({ status }) => status.clientUrl);
    const { user, timeoutMs: dialTimeoutMs } = this.#options;
    return withClient(
      { ...hostConnectionOf(this.#host), endpoint, fallbacks, user, dialTimeoutMs },
      this.#context.signal,
      use,
    );
  }

  /** Repeats `attempt` until it returns no reason to wait. Throws `member.deadline`, and the reason of an abort. */
  async #waitFor(attempt: () => Promise<string | undefined>, limitMs = Infinity): Promise<void> {
    const { signal, notice } = this.#context;
    const endMs = Math.min(this.#endMs, Date.now() + limitMs);
    const shown = new Set<string>();
    for (let reason = await attempt(); reason !== undefined; reason = await attempt()) {
      signal?.throwIfAborted();
      if (Date.now() > endMs)
        throw new ToolError('member.deadline', `the time is up: ${reason}`, { hint: CONTINUE });
      if (!shown.has(reason)) notice?.(`  waiting: ${reason}`);
      shown.add(reason);
      await sleep(POLL_MS);
    }
  }

  /** Sends a change until the list of members shows it. etcd rejects changes for 5 s after a member has connected. */
  #changeMembers(
    isDone: (members: ApiMember[]) => boolean,
    send: (client: Client) => Promise<unknown>,
    limitMs?: number,
  ): Promise<void> {
    const attempt = async (client: Client): Promise<undefined> => {
      if (!isDone((await client.call('MemberList', {})).members)) await send(client);
    };
    return this.#waitFor(() => this.#call(attempt).catch(statusMessageOf), limitMs);
  }

  /** On SIGTERM, etcd hands its leadership to another member. */
  async #stop(): Promise<void> {
    const { control } = this.#host.service!;
    const commands = stopCommands(control);
    await runServiceCommands(commands);
    if (control.kind === 'pod' && commands.length > 0) await sleep(POD_SETTLE_MS);
    await this.#waitFor(async () => {
      const machine = await readMachine(this.#host);
      return machine?.pid === undefined && machine?.lockHolders.length === 0 ? undefined : 'etcd still runs';
    });
  }

  /** Returns the steps after the stop. This member can have taken further writes, and another one can have failed. */
  async #stopAndPlan(): Promise<ReplaceStepId[]> {
    await this.#runSteps(['stop']);
    const endMs = Date.now() + UNDO_AFTER_MS;
    await this.#waitFor(async () => {
      const model = await this.#look();
      if (model.facts.isRunning) return 'etcd still runs';
      const unmet = findRefusal(model, this.#options);
      if (!unmet) return undefined;
      // No election brings back a member that is down, and the cluster may have no quorum meanwhile.
      const mayPass = TRANSIENT_NEEDS.includes(unmet.need) && model.absent.length === 0 && Date.now() < endMs;
      if (mayPass) return unmet.reason;
      throw refusalError(unmet);
    });
    return planReplacement(this.#model, this.#options).filter((id) => id !== 'stop');
  }

  async #startAgain(): Promise<void> {
    const { notice } = this.#context;
    notice?.('starting etcd again, with its old data');
    const commands = startCommands(findDiagnosedHost(this.#options).service!.control);
    // The error that has led here matters more.
    await runServiceCommands(commands).catch((error: Error) => notice?.(error.message));
  }

  #setJoin(): void {
    const changes = joinSettingsOf(this.#model);
    const { root } = this.#host;
    const texts = editSettings(this.#host, changes);
    const oldTexts = new Map([...(texts?.keys() ?? [])].map((path) => [path, root.read(path) ?? '']));
    if (texts) writeEdits(this.#context.disk, texts);
    this.#host = findDiagnosedHost(this.#options);
    const { values, errors } = this.#host.settings;
    if (errors.length === 0 && [...changes].every(([name, value]) => values.get(name)?.text === value))
      return;
    writeEdits(this.#context.disk, oldTexts);
    const reason = `the settings in ${this.#model.facts.host.settingsPlace} cannot be edited with certainty`;
    throw refusalError({ need: 'supported', reason });
  }

  #remove(): Promise<void> {
    const id = parseId(this.#model.entry!.id)!;
    const isGone = (members: ApiMember[]): boolean => members.every((one) => one.id !== id);
    return this.#changeMembers(isGone, (client) => client.call('MemberRemove', { id }), UNDO_AFTER_MS);
  }

  /** Renames the data within its file system. etcd ignores other names in its data directory. */
  #moveAside(): void {
    const { disk } = this.#context;
    const { time, host } = this.#model.facts;
    const memberDir = join(host.dataDir, MEMBER_DIRECTORY);
    for (const path of [memberDir, host.walDir]) {
      if (path === undefined || !isThere(path)) continue;
      const kept = path === memberDir ? join(host.dataDir, KEPT_PREFIX + time) : `${path}.old-${time}`;
      disk.rename(path, kept);
      disk.syncDirectory(dirname(path));
      this.#keptPaths.push(kept);
    }
  }

  /** Creates a missing data directory. The user of etcd need not be allowed to do that. */
  #makeDataDirectory(): void {
    const { disk } = this.#context;
    const [dataDir, { account }] = [dataDirOf(this.#host), this.#host];
    if (isThere(dataDir) || !account?.uid) return;
    const makeParent = (path: string): void => {
      if (isThere(dirname(path))) return;
      makeParent(dirname(path));
      disk.makeDirectory(dirname(path), 0o755);
    };
    makeParent(dataDir);
    disk.makeDirectory(dataDir, 0o700);
    disk.setOwner(dataDir, { uid: account.uid, gid: account.gids[0]! });
  }

  async #add(): Promise<void> {
    const { peerUrls } = this.#model.facts.settings;
    const request = { peerUrls, isLearner: joinsAsLearner(this.#model) };
    const isListed = (members: Array<{ peerUrls: string[] }>): boolean =>
      members.some((one) => haveCommonUrl(one.peerUrls, peerUrls));
    await this.#changeMembers(isListed, (client) => client.call('MemberAdd', request));
    // etcd exits at its first start if the member that it asks lacks the new entry.
    await this.#waitFor(async () => {
      const model = await this.#look({ isQuick: true });
      const isKnown = isAwaited(model) && model.peers.every(({ members }) => isListed(members));
      return isKnown ? undefined : 'not all members list this host yet';
    });
  }

  /** A new member gets its data from the leader. */
  #moveLeader(): Promise<void> {
    return this.#waitFor(async () => {
      const { serving } = await this.#look({ isQuick: true });
      const source = serving.find((peer) => nameOfPeer(peer) === this.#options.copyFrom);
      if (source?.status.role === 'leader') return undefined;
      const reason = `${this.#options.copyFrom} is not the leader yet`;
      if (!source) return reason;
      const targetId = parseId(entryOfPeer(source)!.id)!;
      return await this.#call((client) => client.call('MoveLeader', { targetId })).then(
        () => undefined,
        statusMessageOf,
      );
    });
  }

  async #start(): Promise<void> {
    this.#makeDataDirectory();
    const { host, lastError: oldError } = this.#model.facts;
    const units = host.inactiveUnits.map(({ name }) => name);
    await runServiceCommands(startCommands(this.#host.service!.control, units));
    await this.#waitFor(async () => {
      const { facts, entry } = await this.#look({ isQuick: true });
      if (facts.isRunning)
        return entry?.hasStarted && facts.status ? undefined : 'etcd receives the data of the leader';
      return facts.lastError === oldError ? 'etcd has not started yet' : `etcd has ended: ${facts.lastError}`;
    });
  }

  /** etcd itself waits only for the entries of the leader, which lack the older keys if its WAL was ever deleted. */
  async #promote(): Promise<void> {
    await this.#waitFor(async () => {
      // Under load, the others are always a little ahead. So their revision is that of the earlier look.
      const wanted = this.#model.latest?.revision ?? Infinity;
      const { facts, doubts } = await this.#look({ isQuick: true });
      const hasReached = (facts.status?.revision ?? 0) >= wanted && this.#model.serving.length > 0;
      return (
        [...doubts.self, ...doubts.others][0] ??
        (hasReached ? undefined : 'it is below the revision of the others')
      );
    });
    const id = parseId(this.#model.entry!.id)!;
    const isVoter = (members: ApiMember[]): boolean => members.some((one) => one.id === id && !one.isLearner);
    await this.#changeMembers(isVoter, (client) => client.call('MemberPromote', { id }));
  }

  async #describeUnfinished(): Promise<string | undefined> {
    const model = await this.#look({ isQuick: true });
    return isSound(model, this.#options) ? undefined : 'the new member serves no read yet';
  }
}

/** Returns the message with which etcd has rejected a call. Throws any other error. */
function statusMessageOf(error: unknown): string {
  if (error instanceof ToolError && error.code === 'rpc.status') return error.message;
  throw error;
}
