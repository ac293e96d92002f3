/**
 * Computes the membership and cluster version as 3.5 does: from the v2 store of its .snap file and the later WAL
 * entries. 3.6 and later use the database instead, and the two can differ (promoted learners, removed members: etcd
 * issues 19557, 20967). Source: etcd v3.5 server/etcdserver/api/membership.
 */
import { decodeMember, decodeMemberChange, type Member } from '../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, type ConfChange } from '../format/proto/raftpb.ts';
import type { V2Store } from '../format/snap/v2store.ts';
import type { ClusterEvent } from './cluster-log.ts';

/** Maximum number of learners in etcd 3.5. */
const LEARNERS_MAX = 1;
const NOTHING = new Uint8Array();

export interface ReplayOptions {
  after: number;
  upTo: number;
  /** Maximum number of learners; configurable since 3.6. */
  learnersMax?: number;
}

/** Returns `store` after applying the events with `after < index <= upTo`. */
export function replayMembership(
  store: V2Store,
  events: readonly ClusterEvent[],
  { after, upTo, learnersMax = LEARNERS_MAX }: ReplayOptions,
): V2Store {
  const members = new Map(store.members.map((member) => [member.id, member]));
  const removed = new Set(store.removedMembers);
  let { clusterVersion } = store;
  for (const event of events) {
    if (event.index <= after || event.index > upTo) continue;
    if (event.kind === 'change') applyChange(event.change, members, removed, learnersMax);
    else if (event.kind === 'version') clusterVersion = event.version;
    else if (event.kind === 'attributes') {
      const member = members.get(event.id);
      if (member) members.set(event.id, { ...member, name: event.name, clientUrls: event.clientUrls });
    }
  }
  return {
    members: [...members.values()],
    removedMembers: [...removed],
    ...(clusterVersion === undefined ? {} : { clusterVersion }),
  };
}

/** Applies a membership change. As in a server, an invalid change has no effect. */
function applyChange(
  { type, nodeId: id, context = NOTHING }: ConfChange,
  members: Map<bigint, Member>,
  removed: Set<bigint>,
  learnersMax: number,
): void {
  if (removed.has(id)) return;
  const before = members.get(id);
  if (type === CONF_CHANGE_TYPE.removeNode) {
    if (!before) return;
    members.delete(id);
    removed.add(id);
  } else if (type === CONF_CHANGE_TYPE.updateNode) {
    const { peerUrls } = decodeMember(context);
    if (before && !sharesUrl(peerUrls, members, id)) members.set(id, { ...before, peerUrls });
  } else {
    const { isPromote, ...member } = decodeMemberChange(context);
    if (isPromote) {
      if (before?.isLearner) members.set(id, { ...before, isLearner: false });
    } else if (!before && !sharesUrl(member.peerUrls, members) && !isOneTooMany(member, members, learnersMax))
      members.set(id, member);
  }
}

function sharesUrl(urls: readonly string[], members: Map<bigint, Member>, except?: bigint): boolean {
  return [...members.values()].some(
    ({ id, peerUrls }) => id !== except && peerUrls.some((url) => urls.includes(url)),
  );
}

function isOneTooMany({ isLearner }: Member, members: Map<bigint, Member>, learnersMax: number): boolean {
  return isLearner && [...members.values()].filter((member) => member.isLearner).length >= learnersMax;
}
