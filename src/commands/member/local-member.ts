/**
 * The member of this host, as the `member` commands observe, stop and start it. Every stop leaves one record, and every
 * start passes the gate and removes that record.
 */
import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isThere } from '../../base/fs/directory.ts';
import { lockExclusive } from '../../base/fs/lock.ts';
import { RefusedError, ToolError } from '../../errors.ts';
import { findUntrustedPath } from '../../host/access.ts';
import { findKubectl, listApiServers, probeApiServer, restartApiServer } from '../../host/api-server.ts';
import type { StopRecord } from '../../host/doctor/facts.ts';
import { adviceForNeed, findOwnFault, findUnmetNeed, type UnmetNeed } from '../../host/doctor/gate.ts';
import { gatherFacts } from '../../host/doctor/gather.ts';
import { type ClusterModel, isInstallPending, modelOf } from '../../host/doctor/model.ts';
import {
  dataDirOf,
  type DataPlace,
  dataPlaceOf,
  type Host,
  ownerOf,
  selectorOf,
  stopRecordPath,
} from '../../host/host.ts';
import { readMachine } from '../../host/machine.ts';
import type { ExamineOptions } from '../../host/options.ts';
import { apiServerOf, parkedPathOf, POD_MANIFEST_NAME } from '../../host/readers/static-pod.ts';
import { holdService, runServiceCommands, startCommands } from '../../host/service.ts';
import { listOtherManifests, RESTART_RUNNING_KUBELET } from '../../host/services/pod.ts';
import { confirmPlan } from '../../ui/confirm.ts';
import { type Context, showWait } from '../../context.ts';
import { type DiagnosisOptions, findDiagnosedHost, readDiagnosisOptions } from '../../host/doctor/examine.ts';
import { STOP_VERSION } from '../../host/doctor/gather/stop.ts';
import { type Hint, step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import { moveDataAside } from './exchange.ts';
import { makeParents, writeFiles } from './host-files.ts';
import { endPods, openParkedPods, POD_SETTLE_MS } from './parked-pods.ts';
import type { MemberChangeOptions, MemberOutcome, MemberStep } from './types.ts';

const POLL_MS = 500;
const TIMEOUT_MS = 5000;
const DEADLINE_MS = 600_000;
/** The longest wait for a process outside of the known pods. A kubelet that works kills a pod after 30 s. */
const STRAY_PROCESS_MS = 45_000;
const STRAY_HINT =
  'it is in no parked pod; look for a copy among the manifests of the kubelet, or a start by hand, and run the same command again';
/** Just after a stop, the peers can still list their connections to this member, or be in an election. */
const GATE_SETTLE_MS = 10_000;
export const LOCK_DIRECTORY = '/run/etcdkit';
const CONTINUE = step(
  'the same command continues from here; if it does not get further, run',
  sh`etcdkit doctor`,
);
const API_HINT =
  'etcd serves, so read the log of the API server in /var/log/pods; etcdkit member start waits again';
const API_NOT_CHECKED =
  'the API server is not checked: kubectl or admin.conf is missing, or another user can change it';

/** Returns the error `member.refused`. */
export const refusal = (verb: string, reason: string, hint: Hint): RefusedError =>
  new RefusedError('member.refused', `cannot ${verb} this member: ${reason}`, { hint });

/** Returns the error `member.refused` for a need of the gate. A fault of this host comes before those of the others. */
export function gateRefusal(verb: string, { need, reason }: UnmetNeed, model?: ClusterModel): RefusedError {
  const fault = model && findOwnFault(need, model);
  return fault === undefined
    ? refusal(verb, reason, adviceForNeed(need, model?.facts))
    : refusal(verb, `${fault}; also, ${reason}`, 'Repair this host first, as etcdkit doctor shows.');
}

export interface MemberOperation<Plan> {
  /** Keeps other `member` commands out until the result is disposed. */
  lock(): Promise<Disposable | undefined>;
  /** Checks the conditions, and returns the remaining steps. It changes nothing. */
  plan(): Promise<Plan>;
  run(): Promise<Plan>;
}

/** Locks a directory against other `member` commands. Throws `member.refused` if one has it. */
export async function lockOutOthers(directory: string): Promise<Disposable> {
  try {
    return await lockExclusive(directory, { timeoutMs: 1, noLock: true });
  } catch (error) {
    if (!(error instanceof ToolError) || error.code !== 'lock.held') throw error;
    throw new RefusedError('member.refused', 'nothing was changed: another member command runs here', {
      hint: 'wait until it has ended; it may be asking for a confirmation on another terminal',
    });
  }
}

/** Locks, plans, asks and runs. Returns the plan if there is nothing to run. */
export async function carryOut<Plan extends { steps: readonly MemberStep[] }>(
  operation: MemberOperation<Plan>,
  options: MemberChangeOptions<Plan>,
  { signal }: Context,
): Promise<Plan & MemberOutcome> {
  const { dryRun = false } = options;
  using _ = dryRun ? undefined : await operation.lock();
  const plan = await operation.plan();
  if (plan.steps.length === 0 || dryRun) return { ...plan, dryRun, changed: false };
  options.onPlan?.(plan);
  if (!options.yes) {
    await confirmPlan(plan, options);
    // The cluster can have changed while the operator read the plan.
    const current = await operation.plan();
    if (current.steps.length === 0) return { ...current, dryRun, changed: false };
  }
  try {
    return { ...(await operation.run()), dryRun, changed: true };
  } catch (error) {
    // Ctrl-C also ends a running systemctl, and the other errors of an interruption say that nothing was changed.
    if (!signal?.aborted) throw error;
    throw new ToolError('interrupted', 'interrupted; the plan is unfinished', { hint: CONTINUE });
  }
}

export class LocalMember {
  /** The paths under which the old data is kept. */
  readonly keptPaths: string[] = [];
  host: Host;
  /** The result of the last {@link look}. */
  model!: ClusterModel;
  readonly #options: DiagnosisOptions;
  readonly #context: Context;
  #endMs = Infinity;
  /** Set by a command that can run while other hosts are still stopped, although the cluster does not list them. */
  mayHaveStoppedPeers = false;

  constructor(given: ExamineOptions & { compare?: boolean | undefined }, context: Context) {
    const options = readDiagnosisOptions(given, TIMEOUT_MS, context);
    this.host = findDiagnosedHost(options);
    const installation = selectorOf({ ...this.host, dataDir: dataDirOf(this.host) });
    this.#options = this.host.isSelected ? { ...options, installation } : options;
    this.#context = context;
  }

  /** Reads the settings and the state of the service again. */
  reload(): Host {
    this.host = findDiagnosedHost(this.#options);
    return this.host;
  }

  /** Time limit of each request to a member. */
  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  get #mayControl(): boolean {
    return this.host.root.path !== '/' || process.getuid?.() === 0;
  }

  /** Throws `member.refused` unless this process may control the service. */
  assertRoot(): void {
    if (!this.#mayControl)
      throw new RefusedError('member.refused', 'nothing was changed: only root may stop and start etcd');
  }

  /** Locks the host, unless this process could change nothing on it. Throws like {@link lockOutOthers}. */
  async lock(): Promise<Disposable | undefined> {
    const { root } = this.host;
    if (root.isForeign || !this.#mayControl) return undefined;
    const directory = root.resolve(LOCK_DIRECTORY);
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return await lockOutOthers(directory);
  }

  /** Throws `member.refused` if the gate forbids the action, by the last {@link look}. */
  assertAllowed(action: Parameters<typeof findUnmetNeed>[0], verb: string = action): void {
    const unmet = findUnmetNeed(action, this.model);
    if (unmet) throw gateRefusal(verb, unmet, this.model);
  }

  /** Throws `member.refused` if another user may have chosen a path in the current settings, and could not change it. */
  assertTrustedPaths(): void {
    const reason = findUntrustedPath(this.host);
    if (reason !== undefined) throw gateRefusal('change', { need: 'trustedPaths', reason });
  }

  /** Returns the place of the data, for a change. The settings can differ from those of the plan, so it checks them. */
  trustedPlace(): DataPlace {
    this.assertTrustedPaths();
    return dataPlaceOf(this.host);
  }

  /** Limits the time of all further steps. 0 is no limit. */
  setDeadline(durationMs = DEADLINE_MS): void {
    this.#endMs = Date.now() + (durationMs || Infinity);
  }

  /** Gathers new facts. The peers that were found stay known, although a stopped member gets no calls from them. */
  async look({ isQuick = false, further = [] as readonly string[] } = {}): Promise<ClusterModel> {
    const earlier = (this.model as ClusterModel | undefined)?.peers ?? [];
    const peerUrls = [...new Set([...this.#options.peerUrls, ...further, ...earlier.map(({ url }) => url)])];
    const depth = isQuick ? 'answers' : 'checks';
    const facts = await gatherFacts(this.reload(), { ...this.#options, peerUrls, depth }, this.#context);
    // Without this member, the quorum has no voter to spare for another hash.
    for (const { url, status } of facts.isRunning ? [] : facts.peers)
      if (status) status.hash ??= earlier.find((peer) => peer.url === url)?.status?.hash;
    this.model = modelOf(facts);
    return this.model;
  }

  /** Repeats `attempt` until it returns no reason to wait. Throws `member.deadline`, and the reason of an abort. */
  async waitFor(
    attempt: () => Promise<string | undefined>,
    { limitMs = Infinity, hint = CONTINUE }: { limitMs?: number; hint?: Hint } = {},
  ): Promise<void> {
    const { notice } = this.#context;
    const endMs = Math.min(this.#endMs, Date.now() + limitMs);
    const shown = new Set<string>();
    for (let reason = await attempt(); reason !== undefined; reason = await attempt()) {
      this.#assertTimeLeft(reason, { endMs, hint });
      if (!shown.has(reason)) notice?.(`  waiting: ${reason}`, 'routine');
      shown.add(reason);
      showWait(this.#context, 'waiting');
      await sleep(POLL_MS);
    }
  }

  /** Throws `member.deadline` after `endMs`, and the reason of an interruption. */
  #assertTimeLeft(
    reason: string,
    { endMs = this.#endMs, hint = CONTINUE }: { endMs?: number; hint?: Hint } = {},
  ): void {
    this.#context.signal?.throwIfAborted();
    if (Date.now() > endMs) throw new ToolError('member.deadline', `the time is up: ${reason}`, { hint });
  }

  /** Writes the record of a stop. It keeps the restart policy of an earlier one, which has turned that policy off. */
  record(record: Omit<StopRecord, 'policy'>): void {
    const { root, service } = this.host;
    const { control } = service!;
    const current = control.kind === 'container' ? control.policy : undefined;
    const earlier = this.model.facts.host.stop;
    const policy = current === 'no' ? earlier?.policy : current;
    const json = `${JSON.stringify({ version: STOP_VERSION, ...record, policy })}\n`;
    writeFiles(this.#context.disk, new Map([[stopRecordPath(root, control), json]]));
    // The record replaces the file that had only the policy.
    if (earlier?.purpose === 'unknown' && control.kind === 'container') this.#removeIfThere(earlier.path);
  }

  #removeIfThere(path: string): void {
    if (isThere(path)) this.#context.disk.remove(path);
  }

  /** Lets the gate judge a plan as if the record were already written. The next {@link look} undoes that. */
  assumeRecord(record: StopRecord): void {
    const { facts } = this.model;
    const policy = facts.host.stop?.policy;
    facts.host.stop = { ...record, policy, path: stopRecordPath(this.host.root, this.host.service!.control) };
    this.model = modelOf(facts);
  }

  /**
   * Stops etcd, also for the next reboot. It hands its leadership to another member. Except for a replacement, the
   * control plane stops too. `member install` writes its {@link record} itself.
   */
  async stop(purpose: StopRecord['purpose']): Promise<void> {
    const { isRunning, store, host } = this.model.facts;
    // A repeated stop must not hide an unfinished restore.
    const isRecorded =
      purpose === 'install' ||
      (purpose === 'stop' && ((!isRunning && host.stop) || isInstallPending(this.model.facts)));
    const record = { purpose, clusterId: isRunning ? store.clusterId : undefined };
    const lacksRecord = !isRecorded && !this.#recordIfRoom(record);
    const { root, service } = this.host;
    const { control } = service!;
    await holdService(control, root, purpose);
    const endsPods = control.kind === 'pod' && root.path === '/';
    if (endsPods) await this.#endPods(purpose);
    else if (control.kind === 'pod') await sleep(POD_SETTLE_MS);
    const describeRunning = async (): Promise<string | undefined> => {
      const machine = await readMachine(this.host);
      if (machine?.pid !== undefined || machine?.lockHolders.length !== 0) return 'etcd still runs';
      const isCacheLeft = purpose !== 'replace' && this.#isControlPlane && listApiServers().length > 0;
      return isCacheLeft ? 'the API server still runs' : undefined;
    };
    await this.waitFor(describeRunning, endsPods ? { limitMs: STRAY_PROCESS_MS, hint: STRAY_HINT } : {});
    // At its exit, etcd deletes its spare WAL segment. Without a record, the service itself shows the stop.
    if (lacksRecord && !this.#recordIfRoom(record) && control.kind === 'container')
      this.#context.notice?.(
        `Warning: the disk is too full to record the restart policy ${control.policy}; set it again after the start`,
      );
  }

  /** Returns false if the disk is full. */
  #recordIfRoom(record: Omit<StopRecord, 'policy'>): boolean {
    try {
      this.record(record);
      return true;
    } catch (error) {
      if (error instanceof ToolError && error.code === 'io.no-space') return false;
      throw error;
    }
  }

  #endPods(purpose: StopRecord['purpose']): Promise<void> {
    const { root } = this.host;
    const manifests = {
      etcd: parkedPathOf(root, POD_MANIFEST_NAME),
      others: listOtherManifests(purpose).map((name) => parkedPathOf(root, name)),
    };
    const restartKubelet = (): Promise<void> => runServiceCommands([RESTART_RUNNING_KUBELET]);
    const wait = (durationMs: number): Promise<void> => {
      this.#assertTimeLeft('the pods have not ended');
      showWait(this.#context, 'waiting for the pods to end');
      return sleep(durationMs);
    };
    return endPods(openParkedPods(root, manifests, { restartKubelet, sleep: wait }), this.#context.notice);
  }

  get #isControlPlane(): boolean {
    return this.host.kind === 'kubeadm' && this.host.root.path === '/';
  }

  /**
   * Starts etcd if the gate allows that now, and waits until `describeUnstarted` has no reason left for the running
   * process. No other code starts etcd. Throws `member.refused`, `member.deadline` and `host.service`.
   */
  async start(describeUnstarted: (model: ClusterModel) => string | undefined): Promise<void> {
    const settledMs = Date.now() + GATE_SETTLE_MS;
    await this.waitFor(async () => {
      const unmet = findUnmetNeed('start', await this.look({ isQuick: true }));
      if (unmet && Date.now() > settledMs) throw gateRefusal('start', unmet, this.model);
      return unmet?.reason;
    });
    const { host, lastError: oldError } = this.model.facts;
    this.makeDataDirectory();
    await runServiceCommands(startCommands(this.host.service!.control, host));
    // A restore is unfinished until etcd has run on its data.
    const isRestore = host.stop?.purpose === 'install';
    if (host.stop && !isRestore) this.#removeIfThere(host.stop.path);
    await this.waitFor(async () => {
      const model = await this.look({ isQuick: true });
      const { isRunning, lastError = oldError } = model.facts;
      if (isRunning) return describeUnstarted(model);
      return lastError === oldError ? 'etcd has not started yet' : `etcd has ended: ${lastError}`;
    });
    if (isRestore) this.#context.disk.remove(host.stop!.path);
  }

  /** Returns why kubectl fails on a host of kubeadm whose etcd could serve the API server. */
  async describeUnreadyApi(): Promise<string | undefined> {
    const { root } = this.host;
    const { facts, entry, absent } = this.model;
    const canServe = facts.status?.reads && facts.status.alarms.length === 0 && !entry?.isLearner;
    if (!this.#isControlPlane || !canServe || !apiServerOf(root)) return undefined;
    const kubectl = findKubectl(root);
    if (kubectl === undefined) this.#context.notice?.(API_NOT_CHECKED);
    // The endpoint of the cluster can lead to a host that is still to be started.
    const includesEndpoint = absent.length === 0 && !this.mayHaveStoppedPeers && !facts.host.awaited;
    return kubectl && (await probeApiServer(root, kubectl, { includesEndpoint }));
  }

  /** Waits until {@link describeUnreadyApi} has no reason. */
  async waitForApi(): Promise<void> {
    if ((await this.describeUnreadyApi()) === undefined) return;
    // The kubelet delays an API server that has failed without a quorum.
    if (listApiServers().length === 0) await restartApiServer();
    await this.waitFor(() => this.describeUnreadyApi(), { hint: API_HINT });
  }

  moveAside(): void {
    this.keptPaths.push(...moveDataAside(this.trustedPlace(), this.model.facts.time, this.#context.disk));
  }

  /** The owner of etcd's files, unless that is root or unknown. */
  get owner(): { uid: number; gid: number } | undefined {
    return ownerOf(this.host);
  }

  /** Creates a missing data directory. The user of etcd need not be allowed to do that. */
  makeDataDirectory(): void {
    const { disk } = this.#context;
    if (isThere(dataDirOf(this.host))) return;
    const { dataDir } = this.trustedPlace();
    makeParents(disk, dataDir);
    disk.makeDirectory(dataDir, 0o700);
    if (this.owner) disk.setOwner(dataDir, this.owner);
  }
}
