/** The Maintenance service. etcd v3.6 server/etcdserver/api/v3rpc/maintenance.go. */
import { Pacer } from '../../base/work/pacer.ts';
import type { MessageInit } from '../../format/proto/field.ts';
import { hashKvRequest } from '../../format/proto/kvpb.ts';
import {
  alarmResponse,
  defragmentRequest,
  defragmentResponse,
  hashKvResponse,
  hashRequest,
  hashResponse,
  moveLeaderRequest,
  moveLeaderResponse,
  statusRequest,
  statusResponse,
} from '../../format/proto/maintenance-service.ts';
import type { Value } from '../../format/proto/message.ts';
import {
  ALARM_ACTION,
  alarmName,
  ALARM_TYPE,
  type AlarmMember,
  type AlarmRequest,
  alarmRequest,
} from '../../format/proto/rpcpb.ts';
import type { DurableView } from '../../store/backend/backend.ts';
import { hashDatabase } from '../../store/database-hash.ts';
import { hashKv } from '../../store/mvcc/hash.ts';
import type { Version } from '../../store/versions.ts';
import type { Access } from '../auth/access.ts';
import type { Core } from '../core.ts';
import { emulationOf } from '../emulation.ts';
import { DiskStats } from '../monitor/stats.ts';
import { etcdError, readOnlyError } from '../rpc-errors.ts';
import type { Call, Methods } from '../transport/handler-types.ts';
import { downgradeOf, storageVersionOf } from '../versions.ts';
import { downgradeHandler } from './downgrade.ts';
import { unary } from './method.ts';
import { snapshotHandler } from './snapshot.ts';

export interface MaintenanceOptions {
  access: Access;
  /** Emulated etcd version and the release reported to clients, such as `3.6` and `3.6.18`. */
  emulated: Version;
  version: string;
  /** Maximum database size in bytes. Negative for no limit. */
  quotaBytes: number;
  /** Called when defragmentation starts and ends, so that health checks can report it. */
  onDefrag?: (isRunning: boolean) => void;
  stats?: DiskStats;
}

export function maintenanceService(core: Core, options: MaintenanceOptions): Methods {
  const defragment = defragmenter(core, options);
  const { stats = new DiskStats() } = options;
  const { hasMaintenanceDetails } = emulationOf(options.emulated);
  return {
    unary: {
      '/etcdserverpb.Maintenance/Alarm': unary(alarmRequest, alarmResponse, async (request, call) => {
        const caller = await options.access.callerOf(call);
        if (request.action === ALARM_ACTION.get) caller.requireLogin();
        else caller.requireRoot();
        const alarms = await changeAlarms(core, request);
        return { header: core.header(), alarms };
      }),
      '/etcdserverpb.Maintenance/Status': unary(statusRequest, statusResponse, () => ({
        ...statusOf(core, options),
        ...(hasMaintenanceDetails ? detailsOf(core, options) : {}),
      })),
      '/etcdserverpb.Maintenance/Defragment': unary(defragmentRequest, defragmentResponse, async () => {
        await defragment();
        return {};
      }),
      '/etcdserverpb.Maintenance/Hash': unary(hashRequest, hashResponse, (_request, call) =>
        onView(core, stats, 'hash', async (view) => {
          const hash = await hashDatabase(view.leaves(), pacerOf(call));
          return { header: core.header(), hash };
        }),
      ),
      '/etcdserverpb.Maintenance/HashKV': unary(hashKvRequest, hashKvResponse, ({ revision }, call) =>
        onView(core, stats, 'hashRevision', async (view) => {
          const current = core.keys.revision;
          // A negative revision counts as compacted.
          if (revision < 0n) throw etcdError('etcdserver: mvcc: required revision has been compacted');
          if (revision > current) throw etcdError('etcdserver: mvcc: required revision is a future revision');
          const found = await hashKv(view.leaves(), { revision: Number(revision), pacer: pacerOf(call) });
          return {
            header: { ...core.header(), revision: Math.max(current, found.hashRevision) },
            hash: found.hash,
            compactRevision: BigInt(found.compactRevision),
            ...(hasMaintenanceDetails ? { hashRevision: found.hashRevision } : {}),
          };
        }),
      ),
      '/etcdserverpb.Maintenance/MoveLeader': unary(moveLeaderRequest, moveLeaderResponse, ({ targetId }) => {
        // The only valid target is this member, which is already the leader.
        if (targetId !== core.identity.memberId) throw etcdError('etcdserver: bad leader transferee');
        return {};
      }),
      '/etcdserverpb.Maintenance/Downgrade': downgradeHandler(core, options.emulated),
    },
    stream: {
      '/etcdserverpb.Maintenance/Snapshot': snapshotHandler(core, {
        isVersionSent: hasMaintenanceDetails,
        stats,
      }),
    },
  };
}

/** Lists, raises or clears alarms, and returns the matching ones. */
async function changeAlarms(core: Core, request: AlarmRequest): Promise<readonly AlarmMember[]> {
  // Differs from etcd, which writes a WAL entry for every query.
  if (request.action === ALARM_ACTION.get)
    return core.applier
      .alarms()
      .filter(({ alarm }) => request.alarm === ALARM_TYPE.none || alarm === request.alarm);
  const { response } = await core.propose({ alarm: request });
  return (response as { alarms: readonly AlarmMember[] }).alarms;
}

type StatusAnswer = MessageInit<Value<typeof statusResponse>>;

function statusOf(core: Core, { emulated, version }: MaintenanceOptions): StatusAnswer {
  return {
    header: core.header(),
    version,
    dbSize: core.backend.sizeBytes,
    dbSizeInUse: core.backend.inUseBytes,
    leader: core.identity.memberId,
    raftIndex: core.committedIndex,
    raftTerm: core.term,
    raftAppliedIndex: core.appliedIndex,
    errors: core.applier.alarms().map((alarm) => showAlarm(alarm, emulated)),
  };
}

/** Returns the status fields added in 3.6. */
function detailsOf({ backend }: Core, { quotaBytes }: MaintenanceOptions): StatusAnswer {
  const { isEnabled, targetVersion } = downgradeOf(backend);
  return {
    storageVersion: storageVersionOf(backend),
    dbSizeQuota: BigInt(quotaBytes),
    downgradeInfo: { enabled: isEnabled, targetVersion },
  };
}

/**
 * Formats an alarm in Go's protobuf text format. Up to etcd 3.6, every field is followed by a space. Since 3.7, spaces
 * appear only between fields.
 */
function showAlarm({ memberId, alarm }: AlarmMember, emulated: Version): string {
  const fields = [`memberID:${memberId}`, `alarm:${alarmName(alarm)}`];
  return fields.join(' ') + (emulationOf(emulated).hasTrailingSpace ? ' ' : '');
}

/** Returns a function that defragments the database. Concurrent calls run sequentially. */
function defragmenter(core: Core, { onDefrag, stats }: MaintenanceOptions): () => Promise<void> {
  const run = async (): Promise<void> => {
    core.log.info({}, 'starting defragment');
    onDefrag?.(true);
    if (stats) stats.isDefragmenting = true;
    const began = performance.now();
    try {
      await core.backend.defrag();
      core.log.info({}, 'finished defragment');
    } catch (error) {
      core.log.warn({ error }, 'failed to defragment');
      throw error;
    } finally {
      onDefrag?.(false);
      if (stats) stats.isDefragmenting = false;
      stats?.backendDefrag.observe((performance.now() - began) / 1000);
    }
  };
  let last = Promise.resolve();
  return () => {
    if (core.isReadOnly) throw readOnlyError();
    const next = last.then(run);
    last = next.catch(() => {});
    return next;
  };
}

/** Calls `run` with a point-in-time view of the database and records the duration. */
async function onView<T>(
  core: Core,
  stats: DiskStats,
  kind: 'hash' | 'hashRevision',
  run: (view: DurableView) => Promise<T>,
): Promise<T> {
  const began = performance.now();
  const view = await core.backend.openView();
  stats.openViews++;
  try {
    return await run(view);
  } finally {
    view.close();
    stats.openViews--;
    stats[kind].observe((performance.now() - began) / 1000);
  }
}

const pacerOf = ({ signal }: Call): Pacer => new Pacer({ signal });
