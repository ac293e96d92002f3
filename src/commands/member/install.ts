/**
 * `member install`: puts a restored directory into service on this host. etcd cannot start while the data is exchanged,
 * not even after a reboot, so it founds no empty cluster. The old data is kept. A second run only finishes an unfinished one.
 */
import { join, resolve } from 'node:path';
import { isDirectory, isFile } from '../../base/fs/directory.ts';
import { ownedDisk, readOwner } from '../../base/fs/ownership.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { ToolError, UsageError } from '../../errors.ts';
import { MEMBER_DIRECTORY } from '../../format/datadir.ts';
import { formatId, isMemberCalled } from '../../format/ids.ts';
import {
  type ApiServerKeys,
  describeOtherCa,
  hasOtherCa,
  readApiServerKeys,
} from '../../host/api-server-files.ts';
import { isExpectedData, statusesOf } from '../../host/doctor/model.ts';
import { dataPlaceOf } from '../../host/host.ts';
import type { Context } from '../../context.ts';
import { openInput } from '../../input/input.ts';
import { flagText } from '../../ui/flags.ts';
import { findSetOption } from '../../ui/options.ts';
import {
  type AwaitedMember,
  readReplaced,
  replacedRecordPath,
  type ReplacedRecord,
} from '../../host/replaced.ts';
import {
  assertControllable,
  describePlan,
  isStarted,
  START_STEP,
  startAndWait,
  describeStop,
} from './control.ts';
import { copyBeside, moveBeside, putInPlace } from './exchange.ts';
import {
  assertDecryptable,
  assertHostFits,
  assertNotOfSameCluster,
  assertPeersReady,
  assertQuota,
  assertRevisionHolds,
  assertRoom,
  assertUnwritten,
  isInstalled,
  nothingRestored,
  readRestoredDirectory,
  type RestoredDirectory,
} from './install-checks.ts';
import { installInDirectory } from './install-directory.ts';
import { ALREADY_INSTALLED, describeExchange, INSTALL_REFUSAL } from './install-plan.ts';
import { carryOut, LocalMember } from './local-member.ts';
import type { MemberControlPlan, MemberInstallOptions, MemberInstallResult, MemberStep } from './types.ts';
import { countOldMembers, findCurrentData, readOldData } from './old-data.ts';
import { compareOldData } from './rescue-check.ts';
import { writeFiles } from './host-files.ts';

type InstallStepId = 'copy' | 'stop' | 'move-aside' | 'put-in-place' | 'start';

const SERVICE_OPTIONS = [
  'root',
  'installation',
  'peer',
  'timeout',
  'deadline',
  'gone',
  'allowMissingKeys',
] as const;

/**
 * Installs the restored data directory at `path`, which can also be an archive or a stream. Throws `member.refused`,
 * `member.deadline`, and `host.`, `lock.` and `io.` errors.
 */
export async function memberInstall(
  path: string,
  options: MemberInstallOptions,
  context: Context,
): Promise<MemberInstallResult> {
  const { dataDir } = options;
  const unused = dataDir === undefined ? undefined : findSetOption(options, SERVICE_OPTIONS);
  if (unused)
    throw new UsageError('usage', `${flagText('data-dir')} cannot be combined with ${flagText(unused)}`);
  if (dataDir === undefined && options.noLock)
    throw new UsageError('usage', `${flagText('no-lock')} needs ${flagText('data-dir')}`);
  const member = dataDir === undefined ? new LocalMember(options, context) : undefined;
  if (member) assertControllable(member, 'install');
  using input = await openInput(path, { isInPlace: true }, context);
  input.assertSound();
  const keys = member?.host.kind === 'kubeadm' ? readApiServerKeys(member.host.root) : undefined;
  const restored = await readRestoredDirectory(input.path, context, keys?.keyring);
  if (member?.host.kind === 'kubeadm' && hasOtherCa(member.host.root, restored.kubernetes))
    context.notice?.(`Warning: ${describeOtherCa(member.host.root)}`);
  return member
    ? await carryOut(
        new Installation(member, restored, { ...options, path, keys }, context),
        options,
        context,
      )
    : await installInDirectory(restored, dataDir!, options, context);
}

interface InstallationOptions extends Omit<MemberInstallOptions, 'onPlan' | 'onConfirm'> {
  path: string;
  /** Undefined unless the host has an API server. */
  keys: ApiServerKeys | undefined;
  /** Set by `member restore`, whose directory lies beside the data already. */
  restore?: { source: string; awaited: AwaitedMember[]; oldUrls: readonly string[] };
}

/** @internal */
export class Installation {
  readonly #member: LocalMember;
  readonly #restored: RestoredDirectory;
  readonly #options: InstallationOptions;
  readonly #context: Context;
  #steps: Array<MemberStep<InstallStepId>> = [];
  #warnings: string[] = [];
  /** It is read before this run's own record, with which data that was set aside would count again. */
  #isWiped = false;

  constructor(
    member: LocalMember,
    restored: RestoredDirectory,
    options: InstallationOptions,
    context: Context,
  ) {
    this.#member = member;
    this.#restored = restored;
    this.#options = options;
    this.#context = context;
  }

  lock(): Promise<Disposable | undefined> {
    return this.#member.lock();
  }

  async plan(): Promise<MemberControlPlan> {
    const [member, restored] = [this.#member, this.#restored];
    const { facts } = await this.#look();
    const place = dataPlaceOf(member.host);
    if (isInstalled(place, restored)) return await this.#planSecondRun();
    this.#isWiped = findCurrentData(member) === undefined;
    assertHostFits(facts, restored);
    member.assertAllowed('install');
    const { keys, allowMissingKeys, restore } = this.#options;
    if (!restore) assertRoom(place, restored, facts.host.freeBytes);
    assertQuota(member.host, restored);
    if (keys && !allowMissingKeys) assertDecryptable(restored, keys);
    await this.#assertReplaceable();
    const { copy, moveAside, putInPlace: put } = describeExchange(place, restored);
    this.#steps = [copy, describeStop(member), moveAside, put, START_STEP];
    return describePlan(member, this.#steps, { warnings: this.#warnings });
  }

  /** Plans for data that is already in place. Only an unfinished run may start it. */
  async #planSecondRun(): Promise<MemberControlPlan> {
    const [member, restored] = [this.#member, this.#restored];
    const { facts } = await this.#look({ isQuick: false });
    // A restore that has never had a leader is unfinished too, unless a member command has stopped it.
    const { purpose = 'unknown' } = facts.host.stop ?? {};
    if (!facts.isRunning && facts.store.wal === 'unused' && purpose === 'unknown')
      member.assumeRecord({ purpose: 'install', clusterId: restored.clusterId });
    const { model } = member;
    const isUnfinished = isExpectedData(facts) && facts.host.stop!.purpose === 'install';
    // The others can have begun to serve while this host was unfinished.
    const revisions =
      isUnfinished || model.data !== 'own' ? [] : statusesOf(model).map(({ revision }) => revision);
    assertUnwritten(facts.host, restored, Math.max(0, ...revisions));
    if (!isUnfinished && !facts.isRunning) throw nothingRestored('has been stopped since');
    this.#steps = (await isStarted(member)) ? [] : [START_STEP];
    if (!facts.isRunning) await this.#assertPeersReady();
    if (this.#steps.length > 0) {
      assertHostFits(facts, restored);
      member.assertAllowed('start');
    }
    return describePlan(member, this.#steps, { notes: [ALREADY_INSTALLED] });
  }

  async run(): Promise<MemberControlPlan> {
    const member = this.#member;
    const actions: Record<InstallStepId, () => Promise<void> | void> = {
      copy: () => this.#copy(),
      stop: () => this.#stop(),
      'move-aside': () => member.moveAside(),
      'put-in-place': () => putInPlace(member.trustedPlace(), this.#context.disk),
      start: () => this.#start(),
    };
    if (!this.#options.restore) member.setDeadline(this.#options.deadline);
    // A member that runs is recorded only at its stop, so that an abandoned copy leaves no record.
    if (!member.model.facts.isRunning) this.#record();
    for (const step of this.#steps) {
      this.#options.onStep?.(step);
      await actions[step.id]();
    }
    const report = describePlan(member, this.#steps, { warnings: this.#warnings });
    // A restored etcd knows the others only by their URLs until they have started.
    const nameOf = (text: string): string =>
      this.#restored.others.find((other) => isMemberCalled(other, text))?.name ?? text;
    return { ...report, absentNames: report.absentNames.map(nameOf) };
  }

  /** Records the restore, so that `doctor` can print the command that finishes it. */
  #record(): void {
    const {
      path,
      gone = [],
      allowLowerRevision: allowsLowerRevision = false,
      allowMissingKeys: allowsMissingKeys,
      acceptLoss: acceptsLoss,
      restore,
    } = this.#options;
    const choices = { gone: [...gone], allowsLowerRevision, allowsMissingKeys, acceptsLoss };
    const isLocal = isDirectory(path) || isFile(path);
    const given = restore
      ? { path: restore.source, receipts: restore.awaited.map(({ receipt }) => receipt) }
      : isLocal && { path: resolve(path) };
    const install = given ? { ...given, ...choices } : undefined;
    this.#member.record({ purpose: 'install', clusterId: this.#restored.clusterId, install });
  }

  #look({ isQuick = true } = {}): ReturnType<LocalMember['look']> {
    return this.#member.look({
      isQuick,
      further: [
        ...this.#restored.others.flatMap(({ peerUrls }) => peerUrls),
        ...(this.#options.restore?.oldUrls ?? []),
      ],
    });
  }

  async #assertPeersReady(): Promise<void> {
    const { gone = [], restore } = this.#options;
    const old = await countOldMembers(this.#member, this.#restored, this.#context);
    const stopped = restore?.awaited.flatMap(({ peerUrls }) => peerUrls) ?? [];
    assertPeersReady(this.#member.model.facts, this.#restored, { ...old, gone: [...gone, ...stopped] });
  }

  async #assertReplaceable(): Promise<void> {
    const place = dataPlaceOf(this.#member.host);
    assertNotOfSameCluster(place, this.#restored);
    const { allowLowerRevision, acceptLoss } = this.#options;
    const comparison = {
      source: this.#restored.source,
      acceptLoss,
      isWiped: this.#isWiped,
      refusal: INSTALL_REFUSAL,
    };
    this.#warnings = await compareOldData(place, comparison, this.#context);
    if (!allowLowerRevision)
      assertRevisionHolds(await readOldData(place, this.#restored, this.#context), this.#restored);
    await this.#assertPeersReady();
  }

  /** Records the old cluster, so that `doctor` knows it if it runs again. The record keeps every such cluster. */
  async #recordReplaced(): Promise<void> {
    const { host } = this.#member;
    const { clusterId } = this.#restored;
    const { source, awaited } = this.#options.restore ?? {};
    const old = await countOldMembers(this.#member, this.#restored, this.#context);
    if (old.clusterId === undefined && !awaited) return;
    const oldId = old.clusterId === undefined ? undefined : formatId(old.clusterId);
    const earlier = readReplaced(host, [clusterId, oldId]).filter((cluster) => cluster.clusterId !== oldId);
    const latest =
      oldId === undefined ? [] : [{ clusterId: oldId, peerUrls: old.peers.flatMap((peer) => peer.peerUrls) }];
    const replaced = [...earlier, ...latest].filter((one) => one.clusterId !== clusterId);
    const record: ReplacedRecord = { clusterId, replaced, ...(awaited && { source, awaited }) };
    writeFiles(this.#context.disk, new Map([[replacedRecordPath(host), `${JSON.stringify(record)}\n`]]));
  }

  async #copy(): Promise<void> {
    const member = this.#member;
    member.makeDataDirectory();
    // Without a known user, the owner of the old data is the best guess.
    const place = member.trustedPlace();
    const disk = ownedDisk(
      this.#context.disk,
      member.owner ?? readOwner(join(place.dataDir, MEMBER_DIRECTORY)),
    );
    const bring = this.#options.restore ? moveBeside : copyBeside;
    await bring(this.#restored.memberDir, place, { ...this.#context, disk });
    // A second run that only starts etcd would leave the rest, which can hold the keys that a bundle includes.
    if (this.#options.restore) removeTree(this.#context.disk, this.#options.path);
  }

  /** Until its stop, the member can take further writes, and a peer can return. */
  async #stop(): Promise<void> {
    this.#record();
    await this.#member.stop('install');
    await this.#look();
    await this.#assertReplaceable();
    await this.#recordReplaced();
  }

  async #start(): Promise<void> {
    await startAndWait(this.#member);
    if (!isInstalled(this.#member.model.facts.host, this.#restored))
      throw new ToolError('host.service', 'etcd runs, but its start has replaced the installed data', {
        hint: 'look for a script that runs before etcd, and for a volume that is mounted over the data',
      });
  }
}
