/** The member of this host, as the `member` commands observe, stop and start it. */
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isThere } from '../../bytes/disk/directory.ts';
import { RefusedError, ToolError } from '../../errors.ts';
import { gatherFacts } from '../../host/doctor/gather.ts';
import { type ClusterModel, modelOf } from '../../host/doctor/model.ts';
import { dataDirOf, type Host, selectorOf } from '../../host/host.ts';
import { readMachine } from '../../host/machine.ts';
import {
  holdCommands,
  listApiServers,
  runServiceCommands,
  startCommands,
  stopCommands,
} from '../../host/service.ts';
import type { Context } from '../../input/context.ts';
import { type DiagnosisOptions, findDiagnosedHost } from '../doctor.ts';
import { moveDataAside } from './exchange.ts';

const POLL_MS = 500;
/** The kubelet can still start a container just after its manifest has left. */
const POD_SETTLE_MS = 3000;
const CONTINUE = 'the same command continues from here; if it does not get further, run: etcdkit doctor';

export interface MemberStep<Id extends string = string> {
  id: Id;
  text: string;
}

/** The options of each command that changes the member of this host. */
export interface MemberCommandOptions<Plan> extends DiagnosisOptions {
  isDryRun: boolean;
  /** Time limit of all steps together, in milliseconds. */
  deadlineMs: number;
  /** Receives the plan before any change, and throws to decline it. Returns whether it has waited for an answer. */
  confirm(plan: Plan): Promise<boolean>;
  /** Receives each step when it begins. */
  onStep(step: MemberStep): void;
}

export interface MemberOperation<Plan> {
  /** Checks the conditions, and returns the remaining steps. It changes nothing. */
  plan(): Promise<Plan>;
  run(): Promise<Plan>;
}

/** Plans, asks and runs. Returns the plan if there is nothing to run. */
export async function carryOut<Plan extends { steps: readonly MemberStep[] }>(
  operation: MemberOperation<Plan>,
  options: MemberCommandOptions<Plan>,
  { signal }: Context,
): Promise<Plan> {
  const plan = await operation.plan();
  if (plan.steps.length === 0 || options.isDryRun) return plan;
  // The cluster can have changed while the operator read the plan.
  const current = (await options.confirm(plan)) ? await operation.plan() : plan;
  if (current.steps.length === 0) return current;
  try {
    return await operation.run();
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

  constructor(options: DiagnosisOptions, context: Context) {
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

  /** Throws `member.refused` unless this process may control the service. */
  assertRoot(): void {
    if (this.host.root.path === '/' && process.getuid?.() !== 0)
      throw new RefusedError('member.refused', 'nothing was changed: only root may stop and start etcd');
  }

  setDeadline(durationMs: number): void {
    this.#endMs = Date.now() + durationMs;
  }

  /** Gathers new facts. The peers that were found stay known, although a stopped member gets no calls from them. */
  async look({ isQuick = false, further = [] as readonly string[] } = {}): Promise<ClusterModel> {
    const earlier = (this.model as ClusterModel | undefined)?.peers ?? [];
    const peerUrls = [...new Set([...this.#options.peerUrls, ...further, ...earlier.map(({ url }) => url)])];
    const facts = await gatherFacts(this.reload(), { ...this.#options, peerUrls, isQuick }, this.#context);
    // Without this member, the quorum has no voter to spare for another hash.
    for (const { url, status } of facts.isRunning ? [] : facts.peers)
      if (status) status.hash ??= earlier.find((peer) => peer.url === url)?.status?.hash;
    this.model = modelOf(facts);
    return this.model;
  }

  /** Repeats `attempt` until it returns no reason to wait. Throws `member.deadline`, and the reason of an abort. */
  async waitFor(attempt: () => Promise<string | undefined>, limitMs = Infinity): Promise<void> {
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

  /** Stops etcd, which hands its leadership to another member. With `holds`, also the control plane, and past a reboot. */
  async stop({ holds = false } = {}): Promise<void> {
    const { control } = this.host.service!;
    const commands = holds ? holdCommands(control, this.host.root) : stopCommands(control);
    await runServiceCommands(commands);
    if (control.kind === 'pod' && commands.length > 0) await sleep(POD_SETTLE_MS);
    await this.waitFor(async () => {
      const machine = await readMachine(this.host);
      if (machine?.pid !== undefined || machine?.lockHolders.length !== 0) return 'etcd still runs';
      const isCacheLeft = holds && this.isControlPlane && listApiServers().length > 0;
      return isCacheLeft ? 'the API server still runs' : undefined;
    });
  }

  get isControlPlane(): boolean {
    return this.host.kind === 'kubeadm' && this.host.root.path === '/';
  }

  /** Starts etcd, and waits until `describeUnstarted` has no reason left for the running process. */
  async start(describeUnstarted: (model: ClusterModel) => string | undefined): Promise<void> {
    const { host, lastError: oldError } = this.model.facts;
    this.makeDataDirectory();
    const units = host.inactiveUnits.map(({ name }) => name);
    await runServiceCommands(startCommands(this.reload().service!.control, units));
    await this.waitFor(async () => {
      const model = await this.look({ isQuick: true });
      const { isRunning, lastError = oldError } = model.facts;
      if (isRunning) return describeUnstarted(model);
      return lastError === oldError ? 'etcd has not started yet' : `etcd has ended: ${lastError}`;
    });
  }

  moveAside(): void {
    const { time, host } = this.model.facts;
    this.keptPaths.push(...moveDataAside(host, time, this.#context.disk));
  }

  /** The owner of etcd's files, unless that is root or unknown. */
  get owner(): { uid: number; gid: number } | undefined {
    const { account } = this.host;
    return account?.uid ? { uid: account.uid, gid: account.gids[0]! } : undefined;
  }

  /** Creates a missing data directory. The user of etcd need not be allowed to do that. */
  makeDataDirectory(): void {
    const { disk } = this.#context;
    const dataDir = dataDirOf(this.host);
    if (isThere(dataDir)) return;
    const makeParent = (path: string): void => {
      if (isThere(dirname(path))) return;
      makeParent(dirname(path));
      disk.makeDirectory(dirname(path), 0o755);
    };
    makeParent(dataDir);
    disk.makeDirectory(dataDir, 0o700);
    if (this.owner) disk.setOwner(dataDir, this.owner);
  }
}
