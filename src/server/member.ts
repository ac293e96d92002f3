/** Starts a member: opens its directory, creates the core and starts background tasks. */
import { Pacer } from '../base/work/pacer.ts';
import { TRAITS } from '../store/versions.ts';
import { AutoCompactor } from './auto-compactor.ts';
import { requestTimeoutMs, type ServerConfig, type ServerContext, type Target } from './config.ts';
import { shortestTtl } from './lessor.ts';
import { MemberCore } from './member-core.ts';
import type { Stats } from './monitor/stats.ts';
import { isWithinQuota } from './services/quota.ts';
import { planFirstMember } from './start/first-member.ts';
import { openMember } from './start/start.ts';
import type { ServerTarget } from './target.ts';

interface MemberOptions {
  config: ServerConfig;
  target: Target & { kind: 'member' };
  stats: Stats;
  /** Called on a fatal error. */
  onFailure: (error: unknown) => void;
}

/** Starts a member. Throws the errors of `openMember` and leaves the directory unchanged in that case. */
export async function startMember(options: MemberOptions, context: ServerContext): Promise<ServerTarget> {
  const { config, target, stats } = options;
  const { log, disk, signal } = context;
  const opened = await openMember({
    dataDir: target.dataDir,
    walDir: target.walDir,
    name: config.name,
    advertiseClientUrls: config.advertiseClientUrls,
    firstMember: () => planFirstMember(config),
    applying: (backend) => ({
      leaseTtlMin: shortestTtl(config),
      hasRoom: (cost) => isWithinQuota(backend, config.quotaBytes, cost),
    }),
    emulate: config.emulate,
    engine: config.engine,
    isForcedNew: target.isForcedNew,
    ignoreClusterId: config.ignoreClusterId,
    disk,
    pacer: new Pacer({ signal }),
    log,
    lockTimeoutMs: config.lockTimeoutMs,
    noLock: config.noLock,
    snapshotsMax: config.snapshotsMax,
    walsMax: config.walsMax,
    stats: stats.disk,
  });
  const core = new MemberCore(opened, {
    log,
    stats,
    snapshotCount: config.snapshotCount,
    commitIntervalMs: config.backendBatchIntervalMs,
    commitChangesMax: config.backendBatchLimit,
    requestSizeMax: config.requestBytesMax,
    requestTimeoutMs: requestTimeoutMs(config),
    warningApplyMs: config.warningApplyMs,
    onFailure: options.onFailure,
  });
  const compactor = autoCompactor(core, config);
  compactor?.start();
  return {
    core,
    emulated: TRAITS[opened.version].supportedAs,
    isTimed: true,
    async stop() {
      compactor?.stop();
      await core.stop();
    },
  };
}

function autoCompactor(core: MemberCore, { autoCompaction }: ServerConfig): AutoCompactor | undefined {
  if (!autoCompaction) return undefined;
  return new AutoCompactor({
    retention:
      autoCompaction.mode === 'revision'
        ? { mode: 'revision', revisions: autoCompaction.retention }
        : { mode: 'periodic', periodMs: autoCompaction.retentionMs },
    revision: () => core.keys.revision,
    compact: async (revision) => {
      if (revision <= core.keys.compactRevision) return;
      await core.propose({ compaction: { revision: BigInt(revision) } });
    },
    log: core.log,
  });
}
