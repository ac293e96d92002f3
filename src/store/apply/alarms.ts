/** Active alarms (bucket `alarm`) and the requests they reject. Source: etcd v3.6 server/etcdserver/api/v3alarm. */
import type { ToolError } from '../../errors.ts';
import type { RequestName } from '../../format/proto/request.ts';
import {
  ALARM_ACTION,
  ALARM_TYPE,
  type AlarmMember,
  type AlarmRequest,
  alarmMember,
  type InternalRaftRequest,
} from '../../format/proto/rpcpb.ts';
import type { Backend } from '../backend/backend.ts';
import { costOf } from './quota.ts';
import { RestrictedError } from './rejected.ts';

const CORRUPT_REFUSES: readonly RequestName[] = [
  'range',
  'put',
  'deleteRange',
  'txn',
  'compaction',
  'leaseGrant',
  'leaseRevoke',
];

/** Returns the rejection for an exceeded quota. */
export function noSpace(): ToolError {
  return new RestrictedError('alarm', 'etcdserver: mvcc: database space exceeded');
}

export class Alarms {
  readonly #backend: Backend;
  /** The active alarms, in the order of their rows in the bucket. */
  #active: readonly AlarmMember[];
  /**
   * The alarm type that was raised most recently since startup. It is reset to `none` when the last alarm of any type
   * is cleared.
   */
  lastRaised: number | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#active = readAlarms(backend);
  }

  /** Returns the active alarms of a type, or all of them for type `none`. */
  list(type: number = ALARM_TYPE.none): readonly AlarmMember[] {
    return type === ALARM_TYPE.none ? this.#active : this.#active.filter(({ alarm }) => alarm === type);
  }

  /** Applies an alarm request. Returns the alarms that it listed, activated or cleared. */
  apply({ action, memberId, alarm }: AlarmRequest): readonly AlarmMember[] {
    if (action === ALARM_ACTION.get) return this.list(alarm);
    const isKnown = this.#active.some((one) => one.memberId === memberId && one.alarm === alarm);
    const row = alarmMember.encode({ memberId, alarm });
    if (action === ALARM_ACTION.activate && alarm !== ALARM_TYPE.none) {
      if (!isKnown) this.#backend.put('alarm', row, new Uint8Array());
    } else if (action === ALARM_ACTION.deactivate && isKnown) this.#backend.delete('alarm', row);
    else return [];
    const wasActive = this.list(alarm).length > 0;
    this.#active = readAlarms(this.#backend);
    if (!wasActive) this.lastRaised = alarm;
    else if (this.list(alarm).length === 0) this.lastRaised = ALARM_TYPE.none;
    return [{ memberId, alarm }];
  }

  /**
   * Throws a rejection if an active alarm forbids the request. If `onlyType` is given, only alarms of that type are
   * checked.
   */
  check(name: RequestName, request: InternalRaftRequest, onlyType?: number): void {
    if (this.#active.length === 0) return;
    const isActive = (type: number): boolean => type === (onlyType ?? type) && this.list(type).length > 0;
    if (CORRUPT_REFUSES.includes(name) && isActive(ALARM_TYPE.corrupt))
      throw new RestrictedError('alarm', 'etcdserver: corrupt cluster');
    if (costOf(request) > 0 && isActive(ALARM_TYPE.nospace)) throw noSpace();
  }
}

function readAlarms(backend: Backend): AlarmMember[] {
  return [...backend.scan('alarm')].map(({ key }) => alarmMember.decode(key));
}
