/** A member without a server, whose WAL the shipper of `backup --follow` stores under a fake clock. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { openDestination } from '../../src/commands/backup/destination.ts';
import { Shipper, type ShipperSettings } from '../../src/commands/backup/follow/shipper.ts';
import { plainContext } from '../../src/context.ts';
import { RESTORE_TERM } from '../../src/datadir/start.ts';
import { ALARM_ACTION } from '../../src/format/proto/rpcpb.ts';
import { sealed } from '../store/database-builder.ts';
import { backupName, sealOf } from './backup-names.ts';
import { hastyDisk } from './faulty-disk.ts';
import { appendTo } from './member-copy.ts';
import { scratch } from './scratch.ts';
import { type Request, SimulatedMember, walPath } from './simulated-member.ts';

export const INTERVAL_MS = 10_000;
export const LIST_ALARMS: Request = { alarm: { action: ALARM_ACTION.get } };

export function fakeClock(t: TestContext): void {
  t.mock.timers.enable({ apis: ['Date'], now: Date.UTC(2026, 2, 2, 9) });
}

export class FollowedMember {
  readonly t: TestContext;
  readonly member: SimulatedMember;
  readonly dataDir: string;
  readonly folder: string;
  readonly clusterId: bigint;
  /** Whether no member answers. */
  isCutOff = false;
  hasLogins = false;
  listsAlarms = true;

  private constructor(t: TestContext, member: SimulatedMember, dataDir: string, folder: string, id: bigint) {
    this.t = t;
    this.member = member;
    this.dataDir = dataDir;
    this.folder = folder;
    this.clusterId = id;
  }

  static async start(
    t: TestContext,
    { folder = join(scratch(t), 'backups'), clusterId = 7n, version = '3.6.0' } = {},
  ): Promise<FollowedMember> {
    const member = await SimulatedMember.start(t, undefined, version);
    mkdirSync(folder, { recursive: true });
    return new FollowedMember(t, member, await member.directory({ clusterId }), folder, clusterId);
  }

  /** Returns a member that is restored from the present state. It has the same ids and the same destination. */
  async restore(): Promise<FollowedMember> {
    const { t, folder, clusterId } = this;
    const member = await SimulatedMember.restore(t, await this.member.commit());
    const dataDir = await member.directory({ clusterId });
    appendTo(dataDir, (writer) => writer.snapshot({ index: 1, term: RESTORE_TERM }));
    return new FollowedMember(t, member, dataDir, folder, clusterId);
  }

  /** Applies requests. As in etcd, the WAL records the commit of each only with the next one. */
  write(...requests: Request[]): void {
    const { member } = this;
    appendTo(this.dataDir, (writer) => {
      for (const request of requests) {
        const entry = member.append(request);
        member.applier.apply(entry).compaction?.finish();
        writer.entry(entry).state({ term: member.term, vote: 1n, commit: entry.index - 1 });
      }
    });
  }

  /** Starts a job, and returns a function that writes, waits for an interval, and runs a round. */
  async follow(settings: Partial<ShipperSettings> = {}) {
    const context = plainContext({ disk: hastyDisk() });
    const ask = async () =>
      this.isCutOff
        ? undefined
        : { clusterId: this.clusterId, revision: this.member.revision, commit: this.member.lastIndex };
    const cluster = {
      readPosition: ask,
      askMember: ask,
      recordCommit: async () => {
        if (this.listsAlarms) this.write(LIST_ALARMS);
        return this.listsAlarms;
      },
      hasLogins: async () => this.hasLogins,
    };
    const destination = await openDestination(join(this.folder, 'pieces'), {}, context);
    const defaults = { source: 'job', compression: 'gz', encryptTo: [], isWithheld: false } as const;
    const place = { walDir: walPath(this.dataDir), intervalMs: INTERVAL_MS, destination, cluster };
    const shipper = new Shipper({ ...defaults, ...place, ...settings }, context);
    const round = async (...requests: Request[]): Promise<void> => {
      if (requests.length > 0) this.write(...requests);
      this.t.mock.timers.tick(INTERVAL_MS);
      await shipper.runRound();
      this.t.mock.timers.tick(1);
    };
    return Object.assign(round, { shipper });
  }

  /** Stores a backup as the job names it, and returns its path. */
  async backUp(source = 'job'): Promise<string> {
    const { member, clusterId } = this;
    const bytes = gzipSync(sealed(await member.commit()));
    const keyCount = member.applier.keys.count({ key: Uint8Array.of(0), end: new Uint8Array() });
    const position = { revision: member.revision, keyCount, index: member.lastIndex };
    const name = backupName({
      timeMs: Date.now(),
      clusterId,
      source,
      ...position,
      rules: 'n2p3600',
      seal: sealOf(bytes),
    });
    writeFileSync(join(this.folder, name), bytes);
    this.t.mock.timers.tick(1);
    return join(this.folder, name);
  }

  /** The paths of the pieces, in order of time. */
  get pieces(): string[] {
    const folder = join(this.folder, 'pieces');
    return readdirSync(folder)
      .sort()
      .map((name) => join(folder, name));
  }
}
