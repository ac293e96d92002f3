/**
 * The state machine: applies WAL entries to a backend. The outcome depends only on the entry and the state, so it is
 * the same on every member. Uses no clock and no I/O except the backend. Source: etcd v3.6 server/etcdserver/apply.
 */
import { CorruptError, type ToolError, type Where } from '../../errors.ts';
import { type ConfChange, confChange, ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import { type RequestName, requestName, requestOf } from '../../format/proto/request.ts';
import { ALARM_TYPE, type AlarmMember, type InternalRaftRequest } from '../../format/proto/rpcpb.ts';
import type { Backend } from '../backend/backend.ts';
import type { Compaction } from '../mvcc/compaction.ts';
import type { MvccStore } from '../mvcc/store.ts';
import { encodeIndex, indexOf } from '../schema/rows.ts';
import { knownVersion } from '../versions.ts';
import { Alarms, noSpace } from './alarms.ts';
import { Cluster } from './cluster.ts';
import { type Effects, effectsOn } from './effects.ts';
import { Leases } from './leases.ts';
import { checkPermission, hasUncertainPermission } from './permissions.ts';
import { costOf } from './quota.ts';
import { isRejection } from './rejected.ts';
import {
  asCheckedByEarlyReleases,
  LIVE_RULES,
  type ReplayRules,
  withoutReads,
  REPLAY_RULES,
} from './replay-rules.ts';
import { isPermissible, Users } from './users.ts';

/** Position of an entry in the WAL. */
export interface EntryPoint {
  index: number;
  term: number;
}

export interface CommittedEntry extends EntryPoint {
  /** See `ENTRY_TYPE`. */
  type: number;
  /** Payload of the entry. It may point into a reused buffer, because the applier keeps no reference to it. */
  data: Uint8Array;
}

/** Result of applying an entry. */
export interface Outcome {
  /** Name of the request, or the kind of entry. `no-op` is the empty entry that a new leader writes. */
  what: RequestName | 'no-op' | 'v2' | 'confChange';
  /** Reason why the request changed nothing, or the quota error if `isOverQuota` is set. */
  rejection?: ToolError;
  /** Whether the request exceeded the quota. In that case the request was applied even though `rejection` is set. */
  isOverQuota?: boolean;
  /** Response message. The header is omitted where it would only identify the member. */
  response?: unknown;
  /** Remaining work of a compaction, which the caller must run. */
  compaction?: Compaction;
  /**
   * The error of a check that was skipped because of the `ReplayRules`. Other members or etcd versions reject the
   * request with this error.
   */
  bypassed?: ToolError;
  /** Whether another release has another outcome. Earlier patch releases lack checks, and Go's sort is not stable. */
  isDisputed?: boolean;
}

export interface ApplierOptions {
  /** Whether bucket `meta` has the field `term` (since 3.5). */
  hasTerm: boolean;
  /**
   * Returns whether `cost` more bytes fit the quota. A request that does not fit is still applied, but the client
   * receives an error.
   */
  hasRoom?: (cost: number) => boolean;
  /** Minimum TTL of a lease, in seconds. */
  leaseTtlMin?: number;
  /** bcrypt cost for the plain passwords in entries of etcd 3.4. */
  passwordCost?: number;
}

const CONSISTENT_INDEX = Buffer.from('consistent_index');
const TERM = Buffer.from('term');

export class Applier {
  readonly keys: MvccStore;
  readonly cluster: Cluster;
  readonly leases: Leases;
  readonly users: Users;
  readonly #alarms: Alarms;
  readonly #backend: Backend;
  readonly #options: ApplierOptions;
  readonly #effects: Effects;
  /** Last term written to the backend; undefined until the first entry. */
  #term: number | undefined;

  /** Loads all state other than the keys from `backend`. `keys` must use the same backend. Throws `CorruptError`. */
  constructor(backend: Backend, keys: MvccStore, options: ApplierOptions) {
    this.#backend = backend;
    this.#options = options;
    this.keys = keys;
    this.cluster = new Cluster(backend);
    this.leases = new Leases(backend, keys, options);
    this.users = new Users(backend, options.passwordCost);
    this.#alarms = new Alarms(backend);
    this.#effects = effectsOn({
      keys,
      leases: this.leases,
      users: this.users,
      cluster: this.cluster,
      alarms: this.#alarms,
    });
  }

  /** Returns the active alarms. */
  alarms(): readonly AlarmMember[] {
    return this.#alarms.list();
  }

  /** Index of the last entry that was applied. */
  get consistentIndex(): number {
    const value = this.#backend.get('meta', CONSISTENT_INDEX);
    return value ? indexOf(value, 'consistent_index') : 0;
  }

  /** Applies an entry. Pass entries in order, each once. Throws `CorruptError` if the entry does not decode. */
  apply(entry: CommittedEntry, where: Where = {}, rules = LIVE_RULES): Outcome {
    const outcome = this.#outcome(entry, where, rules);
    this.#advance(entry);
    return outcome;
  }

  #advance({ index, term }: EntryPoint): void {
    this.#backend.put('meta', CONSISTENT_INDEX, encodeIndex(index));
    if (!this.#options.hasTerm || term === this.#term) return;
    this.#backend.put('meta', TERM, encodeIndex(term));
    this.#term = term;
  }

  #outcome({ type, data }: CommittedEntry, where: Where, rules: ReplayRules): Outcome {
    if (type === ENTRY_TYPE.confChange) return this.#changed(confChange.decode(data, where));
    if (type !== ENTRY_TYPE.normal)
      throw new CorruptError('apply.confchange', `entries of type ${type} are never written`, { where });
    const found = requestOf(data, where);
    if (found.kind === 'empty') return { what: 'no-op' };
    if (found.kind === 'v2') return attempt('v2', () => this.cluster.applyV2(found.request));
    const name = nameOf(found.request, where);
    const { request } = found;
    const { authRoleGrantPermission: grant } = request;
    const isUncertain = grant
      ? this.users.isGrantUncertain(grant)
      : rules !== LIVE_RULES && hasUncertainPermission(request);
    const outcome = this.#requested(name, request, rules);
    const isDisputed = outcome.rejection
      ? this.#mayHavePassed(name, request, rules)
      : isUncertain || this.#mayHaveHashed(request, rules);
    return isDisputed ? { ...outcome, isDisputed } : outcome;
  }

  /** Returns the rules of the oldest etcd that can have applied the current entry. The cluster may be upgraded since. */
  #oldestRules(rules: ReplayRules): ReplayRules {
    const version = rules === LIVE_RULES ? undefined : knownVersion(this.cluster.version ?? '');
    return { ...rules, ...(version && REPLAY_RULES[version]) };
  }

  #mayHaveHashed({ authUserChangePassword: change }: InternalRaftRequest, rules: ReplayRules): boolean {
    const isEmpty = change?.password === '' && change.hashedPassword === '';
    return isEmpty && this.#oldestRules(rules).hashesEmptyPassword === true;
  }

  /** Returns whether another release, or a member without a restart, has applied a request that was rejected here. */
  #mayHavePassed(name: RequestName, request: InternalRaftRequest, rules: ReplayRules): boolean {
    if (rules === LIVE_RULES) return false;
    const oldest = this.#oldestRules(rules);
    const { perm } = request.authRoleGrantPermission ?? {};
    if (oldest.mayGrantEmptyRange && perm && !isPermissible(perm)) return true;
    const passes = (tried: InternalRaftRequest): boolean =>
      attempt(name, () => this.#check(name, tried)).rejection === undefined;
    const passesEarlyRelease = (alarm: number): boolean =>
      attempt(name, () => {
        this.#alarms.check(name, request, alarm);
        if (alarm === ALARM_TYPE.none) checkPermission(name, request, this);
      }).rejection === undefined;
    if (passes(request)) return false;
    // The alarm that replaces the checks is the last one raised. That can have happened before the first entry.
    const { lastRaised } = this.#alarms;
    const replacing = lastRaised === undefined ? this.alarms().map(({ alarm }) => alarm) : [lastRaised];
    const mayReplace = oldest.alarmReplacesChecks || rules.alarmReplacesChecks;
    if (mayReplace && replacing.some(passesEarlyRelease)) return true;
    const txn = request.txn && (rules.dropsTxnReads ? withoutReads(request.txn) : request.txn);
    return txn !== undefined && passes({ ...request, txn: asCheckedByEarlyReleases(txn) });
  }

  #changed(change: ConfChange): Outcome {
    return attempt('confChange', () => this.cluster.applyChange(change));
  }

  /**
   * Applies a request with all checks. If the request is rejected, tries it again without the checks that `rules`
   * bypass. The second attempt is safe because a rejected request changes nothing.
   */
  #requested(name: RequestName, request: InternalRaftRequest, rules: ReplayRules): Outcome {
    const strict = attempt(name, () => this.#run(name, request));
    if (!strict.rejection || strict.isOverQuota) return strict;
    const txn = rules.dropsTxnReads && request.txn ? withoutReads(request.txn) : undefined;
    const onlyAlarm = rules.alarmReplacesChecks ? this.#alarms.lastRaised : undefined;
    if (!txn && onlyAlarm === undefined) return strict;
    const lenient = attempt(name, () => this.#run(name, txn ? { ...request, txn } : request, onlyAlarm));
    return lenient.rejection ? lenient : { ...lenient, bypassed: strict.rejection };
  }

  #check(name: RequestName, request: InternalRaftRequest, onlyAlarm?: number): void {
    this.#alarms.check(name, request, onlyAlarm);
    checkPermission(name, request, this);
  }

  /** Checks and applies a request. For `onlyAlarm`, see `ReplayRules.alarmReplacesChecks`. */
  #run(name: RequestName, request: InternalRaftRequest, onlyAlarm?: number): Omit<Outcome, 'what'> | void {
    const effect = this.#effects[name];
    if (!effect) return;
    this.#check(name, request, onlyAlarm);
    const hasRoom = this.#hasRoomFor(request);
    const done = effect(request);
    return hasRoom ? done : { rejection: noSpace(), isOverQuota: true };
  }

  #hasRoomFor(request: InternalRaftRequest): boolean {
    const { hasRoom } = this.#options;
    const cost = hasRoom ? costOf(request) : 0;
    return cost === 0 || hasRoom!(cost);
  }
}

function nameOf(request: InternalRaftRequest, where: Where): RequestName {
  const name = requestName(request);
  if (name) return name;
  throw new CorruptError('proto.malformed', 'the entry holds no known request', { where });
}

function attempt(what: Outcome['what'], run: () => Omit<Outcome, 'what'> | void): Outcome {
  try {
    return { what, ...run() };
  } catch (error) {
    if (!isRejection(error)) throw error;
    return { what, rejection: error };
  }
}
