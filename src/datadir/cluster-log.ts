/**
 * Collects the WAL entries that concern the cluster itself: versions, downgrades, members, and v2 requests, which newer
 * servers cannot read. Source: etcd v3.6 server/etcdserver/apply_v2.go.
 */
import { parseId } from '../format/ids.ts';
import { attributesOf, decodeObject } from '../format/proto/member-json.ts';
import { hasNonUtf8Text } from '../format/proto/message.ts';
import { type ConfChange, confChange, ENTRY_TYPE } from '../format/proto/raftpb.ts';
import { requestName, requestOf } from '../format/proto/request.ts';
import { ALARM_ACTION, type InternalRaftRequest } from '../format/proto/rpcpb.ts';
import { ATTRIBUTES_PATH, isCustomRequest, VERSION_PATH } from '../format/proto/v2-paths.ts';
import type { V2Request } from '../format/proto/v2pb.ts';
import { isQuickRequest } from '../format/wal/quick-request.ts';
import type { WalEvent } from '../format/wal/reader.ts';
import { OutdatedUsers } from './outdated-users.ts';

/** An entry that concerns the cluster. */
export type ClusterEvent = { index: number } & (
  | { kind: 'version'; version: string }
  | { kind: 'downgrade'; targetVersion: string; isEnabled: boolean }
  | { kind: 'attributes'; id: bigint; name: string; clientUrls: string[] }
  | { kind: 'change'; change: ConfChange }
  /** An entry for etcd's tests, which only servers of this version or later may read. */
  | { kind: 'version-test'; version: string }
);

/** A v2 request of a client, or a health check of etcd 3.4 or 3.5, which is a `QGET` without a path. */
export interface CustomRequest {
  index: number;
  method: string;
  path: string;
}

/** Returns the method and the path, such as `PUT /1/key`. */
export const formatRequest = ({ method, path }: CustomRequest): string => `${method} ${path}`.trimEnd();

/** Returns whether the request can store a key. */
export const isV2Write = ({ method }: CustomRequest): boolean => method === 'PUT' || method === 'POST';

const ACCOUNT_CHANGE = /^auth(?:User|Role)(?:Add|Delete|Change|Grant|Revoke)/;

export class ClusterLog {
  events: ClusterEvent[] = [];
  /** Indexes of the v2 requests that have a path, ascending. etcd 3.7 decodes the others as empty ranges. */
  v2Indexes: number[] = [];
  /** The v2 requests on which etcd 3.6 panics: all except the two kinds that it converts. */
  customRequests: CustomRequest[] = [];
  /** Indexes of entries with a string that is not UTF-8, ascending. */
  nonUtf8Indexes: number[] = [];
  /** Index of the last entry that can change which writes are allowed: an alarm or an auth request. */
  lastAccessChange = 0;
  /** Index of the last entry that raises or clears an alarm. */
  lastAlarmChange = 0;
  /** Index of the last entry that is a request about leases, alarms, users or roles. */
  lastAccessEntry = 0;
  /** Index of the last compaction request for each revision. */
  readonly compactions = new Map<number, number>();
  /** The users that a permission check of etcd 3.5 can see in an earlier state. */
  readonly outdatedUsers = new OutdatedUsers();

  /** Processes the next WAL event. Throws `proto.malformed` for an entry that does not decode. */
  add(event: WalEvent): void {
    if (event.kind === 'truncate') this.#truncate(event.index);
    else if (event.kind === 'entry') this.#entry(event);
  }

  #truncate(from: number): void {
    const isKept = (index: number): boolean => index < from;
    this.events = this.events.filter(({ index }) => isKept(index));
    this.nonUtf8Indexes = this.nonUtf8Indexes.filter(isKept);
    this.v2Indexes = this.v2Indexes.filter(isKept);
    this.customRequests = this.customRequests.filter(({ index }) => isKept(index));
  }

  #entry({ index, type, data, at }: WalEvent & { kind: 'entry' }): void {
    if (type === ENTRY_TYPE.confChange) {
      const { context, ...change } = confChange.decode(data, at);
      this.events.push({
        index,
        kind: 'change',
        change: context ? { ...change, context: context.slice() } : change,
      });
    } else if (type === ENTRY_TYPE.normal && !isQuickRequest(data)) {
      const request = requestOf(data, at);
      if (request.kind === 'v2') this.#v2(index, request.request);
      else if (request.kind === 'v3') this.#v3(index, request.request);
    }
  }

  #v3(index: number, request: InternalRaftRequest): void {
    if (hasNonUtf8Text(request)) this.nonUtf8Indexes.push(index);
    if (changesAccess(request)) {
      this.lastAccessChange = Math.max(this.lastAccessChange, index);
      if (request.alarm) this.lastAlarmChange = Math.max(this.lastAlarmChange, index);
    }
    if (!request.txn && /^(?:auth|lease|alarm)/.test(requestName(request) ?? ''))
      this.lastAccessEntry = Math.max(this.lastAccessEntry, index);
    this.outdatedUsers.add(request, index);
    if (request.compaction) this.compactions.set(Number(request.compaction.revision), index);
    const { clusterVersionSet, clusterMemberAttrSet, downgradeInfoSet, downgradeVersionTest } = request;
    if (clusterVersionSet) this.events.push({ index, kind: 'version', version: clusterVersionSet.ver });
    else if (downgradeInfoSet) {
      const { enabled, ver } = downgradeInfoSet;
      this.events.push({ index, kind: 'downgrade', targetVersion: enabled ? ver : '', isEnabled: enabled });
    } else if (clusterMemberAttrSet) {
      const { memberId, memberAttributes } = clusterMemberAttrSet;
      const { name = '', clientUrls = [] } = memberAttributes ?? {};
      this.events.push({ index, kind: 'attributes', id: memberId, name, clientUrls });
    } else if (downgradeVersionTest)
      this.events.push({ index, kind: 'version-test', version: downgradeVersionTest.ver });
  }

  #v2(index: number, request: V2Request): void {
    const { method, path } = request;
    if (path !== '') this.v2Indexes.push(index);
    if (isCustomRequest(request)) this.customRequests.push({ index, method, path });
    else if (path === VERSION_PATH) this.events.push({ index, kind: 'version', version: request.val });
    else {
      const id = parseId(ATTRIBUTES_PATH.exec(path)![1]!.toLowerCase());
      const attributes = attributesOf(decodeObject(request.val, {}), {});
      if (id !== undefined) this.events.push({ index, kind: 'attributes', id, ...attributes });
    }
  }
}

/**
 * Returns whether a request can change which writes are allowed. A change of users or roles counts only while auth is
 * enabled, which shows as a user name in the request header.
 */
export function changesAccess(request: InternalRaftRequest): boolean {
  const { alarm, authEnable, authDisable, header } = request;
  if (alarm) return alarm.action !== ALARM_ACTION.get;
  if (authEnable || authDisable) return true;
  return Boolean(header?.username) && ACCOUNT_CHANGE.test(requestName(request) ?? '');
}
