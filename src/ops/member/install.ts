/**
 * `member install`: puts a restored directory into service on this host. etcd cannot start while the data is exchanged,
 * not even after a reboot, so it founds no empty cluster. The old data is kept. A second run continues the first.
 */
import { dirname, join } from 'node:path';
import { isDirectory, listNames } from '../../bytes/disk/directory.ts';
import { ownedDisk, ownerOf } from '../../bytes/disk/ownership.ts';
import { removeTree, syncTree } from '../../bytes/disk/staging.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import { MEMBER_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import { KEPT_PREFIX } from '../../host/doctor/gather/nearby.ts';
import { dataDirOf, settingPath } from '../../host/host.ts';
import { restartKubelet } from '../../host/service.ts';
import type { Context } from '../../input/context.ts';
import { copyFile } from '../snapshot/restore/database.ts';
import {
  assertControllable,
  assertSaved,
  type ControlOptions,
  type ControlReport,
  controlReportOf,
  START_STEP,
  startAndWait,
  stopStepOf,
} from './control.ts';
import {
  assertHostFits,
  assertPeersReady,
  assertRevisionHolds,
  assertRoom,
  isInstalled,
  readRestoredDirectory,
  type RestoredDirectory,
} from './install-checks.ts';
import { carryOut, LocalMember, type MemberStep } from './local-member.ts';

/** The end of the name of a copy until it is put in place. A second run replaces it. */
const COPY_SUFFIX = '.etcdkit-new';

type InstallStepId = 'copy' | 'stop' | 'move-aside' | 'put-in-place' | 'start';

export interface InstallOptions extends ControlOptions {
  /** The names or the peer URLs of members whose hosts are gone for good. */
  gone: readonly string[];
  allowsLowerRevision: boolean;
}

/** Installs the restored data directory at `path`. Throws `member.refused`, `member.deadline`, and `host.` and `io.` errors. */
export async function installMember(
  path: string,
  options: InstallOptions,
  context: Context,
): Promise<ControlReport> {
  const member = new LocalMember(options, context);
  assertControllable(member, 'install');
  const restored = await readRestoredDirectory(path, context);
  return await carryOut(new Installation(member, restored, options, context), options, context);
}

class Installation {
  readonly #member: LocalMember;
  readonly #restored: RestoredDirectory;
  readonly #options: InstallOptions;
  readonly #context: Context;
  #steps: Array<MemberStep<InstallStepId>> = [];

  constructor(member: LocalMember, restored: RestoredDirectory, options: InstallOptions, context: Context) {
    this.#member = member;
    this.#restored = restored;
    this.#options = options;
    this.#context = context;
  }

  async plan(): Promise<ControlReport> {
    const [member, restored] = [this.#member, this.#restored];
    const { facts } = await this.#look();
    assertHostFits(facts, restored);
    if (isInstalled(facts, restored)) {
      this.#steps = [START_STEP];
      return controlReportOf(member, this.#steps, ['it is already installed, and keeps its later writes']);
    }
    assertSaved(member, 'install');
    assertRoom(member.host, facts, restored);
    this.#assertReplaceable();
    this.#steps = [
      { id: 'copy', text: `copy the directory, at revision ${restored.revision}, beside the old data` },
      stopStepOf(member),
      { id: 'move-aside', text: `keep any old data as ${join(facts.host.dataDir, KEPT_PREFIX)}TIME` },
      { id: 'put-in-place', text: 'put the copy in its place' },
      START_STEP,
    ];
    return controlReportOf(member, this.#steps);
  }

  async run(): Promise<ControlReport> {
    const member = this.#member;
    const actions: Record<InstallStepId, () => Promise<void> | void> = {
      copy: () => this.#copy(),
      stop: () => this.#stop(),
      'move-aside': () => member.moveAside(),
      'put-in-place': () => this.#putInPlace(),
      start: () => this.#start(),
    };
    member.setDeadline(this.#options.deadlineMs);
    for (const step of this.#steps) {
      this.#options.onStep(step);
      await actions[step.id]();
    }
    return controlReportOf(member, this.#steps);
  }

  #look(): ReturnType<LocalMember['look']> {
    return this.#member.look({
      isQuick: true,
      further: this.#restored.others.flatMap(({ peerUrls }) => peerUrls),
    });
  }

  #assertReplaceable(): void {
    const { facts } = this.#member.model;
    if (!this.#options.allowsLowerRevision) assertRevisionHolds(facts, this.#restored);
    assertPeersReady(facts, this.#restored, this.#options.gone);
  }

  /** Returns each directory with its place. A WAL is first, because a directory with a database looks complete. */
  #places(): Array<{ from: string; to: string }> {
    const { host } = this.#member;
    const { memberDir } = this.#restored;
    const walDir = settingPath(host, 'wal-dir');
    return [
      ...(walDir === undefined ? [] : [{ from: join(memberDir, WAL_DIRECTORY), to: walDir }]),
      { from: memberDir, to: join(dataDirOf(host), MEMBER_DIRECTORY) },
    ];
  }

  async #copy(): Promise<void> {
    const member = this.#member;
    member.makeDataDirectory();
    // Without a known user, the owner of the data directory is the best guess.
    const disk = ownedDisk(this.#context.disk, member.owner ?? ownerOf(dataDirOf(member.host)));
    const pacer = new Pacer({ signal: this.#context.signal });
    const places = this.#places();
    const copyTree = async (from: string, to: string): Promise<void> => {
      if (!isDirectory(from)) return await copyFile(disk, from, to, pacer);
      disk.makeDirectory(to, 0o700);
      for (const name of listNames(from))
        if (places.every((place) => place.from !== join(from, name)))
          await copyTree(join(from, name), join(to, name));
    };
    for (const { from, to } of places) {
      removeTree(disk, to + COPY_SUFFIX);
      await copyTree(from, to + COPY_SUFFIX);
      syncTree(disk, to + COPY_SUFFIX);
    }
  }

  /** Until its stop, the member can take further writes, and a peer can return. */
  async #stop(): Promise<void> {
    await this.#member.stop({ holds: true });
    await this.#look();
    this.#assertReplaceable();
  }

  #putInPlace(): void {
    const { disk } = this.#context;
    for (const { to } of this.#places()) {
      disk.rename(to + COPY_SUFFIX, to);
      disk.syncDirectory(dirname(to));
    }
  }

  /** A kubelet keeps the pods that the backup lacks, and delays an API server that has waited for the quorum. */
  async #start(): Promise<void> {
    await startAndWait(this.#member);
    if (this.#member.isControlPlane) await restartKubelet();
  }
}
