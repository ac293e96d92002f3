/** Creates all services on top of one core, together with their shared state. */
import { randomBytes } from 'node:crypto';
import type { Version } from '../store/versions.ts';
import { Access } from './auth/access.ts';
import { guarded } from './auth/guards.ts';
import type { Passwords } from './auth/passwords.ts';
import type { TokenProvider } from './auth/tokens.ts';
import { MONOTONIC_CLOCK } from './clock.ts';
import type { Core } from './core.ts';
import { Lessor } from './lessor.ts';
import type { Stats } from './monitor/stats.ts';
import { authService } from './services/auth.ts';
import { clusterService } from './services/cluster.ts';
import { electionService } from './services/election.ts';
import { Health, healthService } from './services/health.ts';
import { KeyNotifier } from './services/key-notifier.ts';
import { kvService } from './services/kv.ts';
import { leaseService } from './services/lease.ts';
import { lockService } from './services/lock.ts';
import { maintenanceService } from './services/maintenance.ts';
import { admit } from './services/quota.ts';
import { rangeStreamService } from './services/range-stream.ts';
import { watchService } from './services/watch.ts';
import type { Methods } from './transport/handler-types.ts';
import { WatchHub } from './watch/watch.ts';

/** Authentication settings. */
export interface AuthOptions {
  tokens: TokenProvider;
  passwords: Pick<Passwords, 'hash' | 'matches'>;
  /** Cost for hashing new passwords. */
  bcryptCost: number;
  /** Whether a client certificate identifies the user. */
  isNamedByCertificate: boolean;
  /** Whether every caller is treated as root. Applies only to mounts. */
  isAuthSkipped: boolean;
}

export interface ServicesOptions {
  /** Emulated etcd version and the release reported to clients, such as `3.6` and `3.6.18`. */
  emulated: Version;
  version: string;
  /** Maximum database size in bytes. Negative for no limit. */
  quotaBytes: number;
  txnOperationsMax: number;
  requestSizeMax: number;
  progressNotifyMs: number;
  electionMs: number;
  isLeaseCheckpointed: boolean;
  auth: AuthOptions;
  stats: Stats;
}

/** The methods and their background components. */
export interface Services {
  methods: Methods[];
  hub: WatchHub;
  lessor: Lessor;
  health: Health;
}

export function makeServices(core: Core, options: ServicesOptions): Services {
  const { stats } = options;
  const { tokens } = options.auth;
  const access = new Access({ authority: core.applier, ...options.auth, stats: stats.access });
  core.applier.users.onLogOut = (name) => (name === undefined ? tokens.clear() : tokens.invalidate(name));
  const hub = new WatchHub(core.keys, core.backend);
  const notifier = new KeyNotifier();
  core.keys.onRevision = (revision, changes) => {
    hub.notify(revision, changes);
    notifier.publish(revision, changes);
  };
  const lessor = new Lessor({
    leases: core.applier.leases,
    propose: (request) => core.propose(request),
    ownSignature: () => access.ownSignature(),
    clock: MONOTONIC_CLOCK,
    log: core.log,
    extensionMs: options.electionMs,
    isCheckpointing: options.isLeaseCheckpointed,
  });
  const health = new Health();
  const admitBytes = (bytes: number): Promise<void> | undefined => admit(core, options.quotaBytes, bytes);
  const methods = [
    kvService(core, {
      access,
      stats: stats.requests,
      txnOperationsMax: options.txnOperationsMax,
      admit: admitBytes,
    }),
    rangeStreamService(core, { access, emulated: options.emulated, stats: stats.requests }),
    watchService(core, {
      access,
      hub,
      progressNotifyMs: options.progressNotifyMs,
      stats: stats.watch,
      fragmentBytes: options.requestSizeMax + REQUEST_OVERHEAD,
    }),
    leaseService(core, {
      access,
      lessor,
      randomId,
      admit: admitBytes,
      onGrant: (ttl) => stats.leaseTtlSeconds.observe(ttl),
    }),
    clusterService(core, { access }),
    maintenanceService(core, {
      access,
      emulated: options.emulated,
      version: options.version,
      quotaBytes: options.quotaBytes,
      stats: stats.disk,
      onDefrag: (isRunning) => {
        health.isServing = !isRunning;
      },
    }),
    lockService(core, { access, notifier, randomId, admit: admitBytes }),
    electionService(core, { access, notifier, randomId, admit: admitBytes }),
    healthService(health),
    authService(core, { access, emulated: options.emulated, ...options.auth, stats: stats.access }),
  ].map((service) => guarded(service, access));
  return { methods, hub, lessor, health };
}

/** Bytes by which a gRPC message may exceed the maximum request size. */
export const REQUEST_OVERHEAD = 512 * 1024;

const randomId = (): bigint => randomBytes(8).readBigUInt64BE();
