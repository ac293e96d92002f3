/** Implements `ServerView` on top of the server's core. */
import { ALARM_TYPE } from '../../format/proto/rpcpb.ts';
import { formatFull, TRAITS, type Version } from '../../store/versions.ts';
import type { Core } from '../core.ts';
import type { Services } from '../services.ts';
import { clusterVersionOf, storedVersionOf } from '../versions.ts';
import type { ActiveAlarm, ServerView } from './server-view.ts';
import type { RequestStats } from './stats.ts';

interface ViewOptions {
  emulated: Version;
  quotaBytes: number;
  stats: RequestStats;
  services: Pick<Services, 'hub' | 'lessor'>;
}

/** Key for health checks. Any key will do, because only the success of the read matters. */
const PROBE = { key: Uint8Array.of(0), end: undefined };

const ALL_KEYS = { key: Uint8Array.of(0), end: new Uint8Array() };

export function viewOf(core: Core, { emulated, quotaBytes, stats, services }: ViewOptions): ServerView {
  const { applier, backend, keys, identity } = core;
  return {
    memberId: identity.memberId,
    serverVersion: TRAITS[emulated].release,
    get clusterVersion() {
      const version = clusterVersionOf(backend);
      return version && formatFull(version);
    },
    get storageVersion() {
      const version = storedVersionOf(backend);
      return version === '' ? undefined : version;
    },
    term: core.term,
    hasLeader: true,
    isLeader: true,
    isLearner: false,
    get committedIndex() {
      return core.committedIndex;
    },
    get appliedIndex() {
      return core.appliedIndex;
    },
    get revision() {
      return keys.revision;
    },
    get compactRevision() {
      return keys.compactRevision;
    },
    get keyCount() {
      return keys.count(ALL_KEYS);
    },
    tally: keys.tally,
    leases: services.lessor.counts,
    get watcherCount() {
      return services.hub.watcherCount;
    },
    get slowWatcherCount() {
      return services.hub.unsyncedCount;
    },
    get databaseBytes() {
      return backend.sizeBytes;
    },
    get databaseInUseBytes() {
      return backend.inUseBytes;
    },
    quotaBytes,
    get authRevision() {
      return applier.users.revision;
    },
    get alarms() {
      return applier.alarms().map(({ memberId, alarm }): ActiveAlarm => {
        return { memberId, type: alarm === ALARM_TYPE.corrupt ? 'CORRUPT' : 'NOSPACE' };
      });
    },
    async read() {
      stats.of('range').time(() => stats.ranges.time(() => keys.range(PROBE)));
    },
  };
}
