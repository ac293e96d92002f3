/** Builds the state of a member from literal values. */
import { ClusterLog, type ClusterEvent } from '../../src/datadir/cluster-log.ts';
import type { MemberState } from '../../src/datadir/member-state.ts';
import { encodeMember, type Member } from '../../src/format/proto/member-json.ts';
import { confChange } from '../../src/format/proto/raftpb.ts';
import type { SchemaState } from '../../src/store/schema/state.ts';

export function memberWithId(id: bigint, over: Partial<Member> = {}): Member {
  return { id, name: `m${id}`, peerUrls: [`http://m${id}:2380`], clientUrls: [], isLearner: false, ...over };
}

export function changeAt(index: number, type: number, id: bigint): ClusterEvent {
  const change = confChange.decode(
    confChange.encode({ type, nodeId: id, context: encodeMember(memberWithId(id)) }),
  );
  return { index, kind: 'change', change };
}

export interface MemberSpec extends Partial<Omit<MemberState, 'schema' | 'log'>> {
  schema?: Partial<SchemaState>;
  log?: Partial<Pick<ClusterLog, 'events' | 'customRequests'>>;
}

/** Returns member 1 of etcd 3.6 alone. It has applied entry 20 of term 2, and its WAL has the entries 1 to 25. */
export function literalMember({ schema, log, ...over }: MemberSpec = {}): MemberState {
  const versions = { storageVersion: '3.6.0', clusterVersion: '3.6.0' };
  const rows = { consistentIndex: 20, term: 2, members: [memberWithId(1n)], removedMembers: [] };
  return {
    schema: { ...versions, ...rows, ...schema } as SchemaState,
    log: Object.assign(new ClusterLog(), log),
    segments: [{ sequence: 0, index: 0 }],
    records: [{ index: 0, term: 0 }],
    commit: 20,
    lastIndex: 25,
    appliedTerm: 2,
    snaps: [],
    snapNames: [],
    ...over,
  };
}
