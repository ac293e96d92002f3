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

const ACCOUNT_CHANGE = /^auth(?:User|Role)(?:Add|Delete|Change|Grant|Revoke)/;

export class ClusterLog {
  events: ClusterEvent[] = [];
  /** Indexes of v2 requests, ascending. */
  v2Indexes: number[] = [];
  /**
   * Indexes of the custom v2 requests, on which etcd 3.6 and later panic. Every v2 request is custom except for the two
   * kinds that etcd 3.5 writes itself.
   */
  customIndexes: number[] = [];
  /** Method and path of the first custom v2 request, such as `PUT /1/key`. */
  firstCustom: string | undefined;
  /** The custom v2 requests that can store a key. A health check of etcd 3.5 is a custom request too, but only reads. */
  v2Writes: Array<{ index: number; request: string }> = [];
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
    this.customIndexes = this.customIndexes.filter(isKept);
    this.v2Writes = this.v2Writes.filter(({ index }) => isKept(index));
    if (this.customIndexes.length === 0) this.firstCustom = undefined;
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
    this.v2Indexes.push(index);
    if (isCustomRequest(request)) {
      this.firstCustom ??= `${request.method} ${request.path}`;
      this.customIndexes.push(index);
      if (['PUT', 'POST'].includes(request.method))
        this.v2Writes.push({ index, request: `${request.method} ${request.path}` });
    } else if (request.path === VERSION_PATH)
      this.events.push({ index, kind: 'version', version: request.val });
    else {
      const id = parseId(ATTRIBUTES_PATH.exec(request.path)![1]!.toLowerCase());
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
