/**
 * The Watch service: watchers of one client multiplexed on a stream. Behaviour: etcd v3.6
 * server/etcdserver/api/v3rpc/watch.go.
 */
import type { ResponseHeader } from '../../format/proto/kvpb.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import type { MvccStore } from '../../store/mvcc/store.ts';
import type { Access } from '../auth/access.ts';
import { WatchStats } from '../monitor/stats.ts';
import type { Methods } from '../transport/handler-types.ts';
import type { WatchedKeys } from '../watch/events.ts';
import { WatchHub } from '../watch/watch.ts';
import { WatchFrames } from './watch-frames.ts';
import { type WatchClock, WatchSession } from './watch-session.ts';

/** The part of the core that watches use. */
export interface WatchCore {
  readonly keys: WatchedKeys & Pick<MvccStore, 'onRevision'>;
  readonly backend: BackendView;
  header(): ResponseHeader;
}

export interface WatchServiceOptions {
  access: Access;
  /** An existing hub, to which the caller must publish changes. By default, a new hub is attached to `keys`. */
  hub?: WatchHub;
  /** Interval between progress notifications for idle watchers. */
  progressNotifyMs?: number;
  /** Number of unread bytes at which events for a client are paused. */
  queuedBytesMax?: number;
  /** Size limit for fragmented responses: etcd's request limit plus 512 KiB. */
  fragmentBytes?: number;
  clock?: WatchClock;
  stats?: WatchStats;
  /** Returns a number from 0 to 1, used as jitter for progress notifications. */
  random?: () => number;
}

const PROGRESS_NOTIFY_MS = 600_000;
const PROGRESS_NOTIFY_MS_MIN = 100;
const QUEUED_BYTES_MAX = 1 << 20;
const FRAGMENT_BYTES = 2 << 20;

const systemClock: WatchClock = {
  after(ms, run) {
    const timer = setTimeout(run, ms).unref();
    return () => clearTimeout(timer);
  },
};

/** Serves watches of the keys in `core`. */
export function watchService(core: WatchCore, options: WatchServiceOptions): Methods {
  const hub = options.hub ?? attachedHub(core);
  const shared = {
    access: options.access,
    header: () => core.header(),
    hub,
    frames: new WatchFrames(() => core.header(), options.fragmentBytes ?? FRAGMENT_BYTES),
    queuedBytesMax: options.queuedBytesMax ?? QUEUED_BYTES_MAX,
    stalled: { count: 0 },
    progressNotifyMs: Math.max(options.progressNotifyMs ?? PROGRESS_NOTIFY_MS, PROGRESS_NOTIFY_MS_MIN),
    clock: options.clock ?? systemClock,
    stats: options.stats ?? new WatchStats(),
    random: options.random ?? Math.random,
  };
  return { stream: { '/etcdserverpb.Watch/Watch': (stream) => new WatchSession(stream, shared).run() } };
}

function attachedHub({ keys, backend }: WatchCore): WatchHub {
  const hub = new WatchHub(keys, backend);
  const before = keys.onRevision;
  keys.onRevision = (revision, changes) => {
    before?.(revision, changes);
    hub.notify(revision, changes);
  };
  return hub;
}
