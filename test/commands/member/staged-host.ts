/** A host for the `member` commands, with a static pod that no kubelet runs, and recorded states of its cluster. */
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { LocalMember } from '../../../src/commands/member/local-member.ts';
import { ToolError } from '../../../src/errors.ts';
import {
  memberAddRequest,
  memberListResponse,
  memberPromoteRequest,
  memberRemoveRequest,
} from '../../../src/format/proto/cluster-service.ts';
import type { DoctorFacts, PeerFacts } from '../../../src/host/doctor/facts.ts';
import { entryOfPeer, modelOf } from '../../../src/host/doctor/model.ts';
import { parseFacts } from '../../../src/host/doctor/saved-facts.ts';
import { API, type MethodName } from '../../../src/rpc/api.ts';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import { pod } from '../../support/doctor-facts.ts';
import { readFixture } from '../../support/fixtures.ts';
import { sendBackup, startSnapshotServer } from '../../support/snapshot-server.ts';
import { hostTree } from '../../support/host-trees.ts';
import { projectRoot } from '../../support/project.ts';

/** Returns the root of a host whose stopped member `m3.6` has no data yet. */
export function podHost(t: TestContext, ...flags: string[]): string {
  const urls = ['initial-advertise-peer', 'listen-peer'].map(
    (name) => `--${name}-urls=http://localhost:2380`,
  );
  const root = hostTree(t, pod('--name=m3.6', ...urls, ...flags));
  mkdirSync(join(root, 'var/lib/etcd'), { recursive: true, mode: 0o700 });
  return root;
}

/** Returns a state of `test/host/doctor/states`. */
export const readState = (name: string): DoctorFacts =>
  parseFacts(readFileSync(join(projectRoot(), `test/host/doctor/states/${name}.json`), 'utf8'), name);

/** The behaviour of a staged cluster. */
export interface Script {
  /** State of the cluster once the command has stopped etcd. */
  stoppedState?: string | undefined;
  /** Whether a start succeeds. Otherwise it ends the command. */
  starts?: boolean;
  /** A method that the other members reject, such as `MemberRemove`. */
  rejected?: MethodName;
  /** The databases of the other members, in their order. By default they are equal. */
  databases?: readonly Uint8Array[];
  /** Changes the facts of each look, given the changes so far. */
  edit?(facts: DoctorFacts, events: readonly string[]): void;
}

const NEW_ID = 0xadn;

/** Starts stubs for the other members, which add each change of the membership to `events`. Returns their URLs. */
async function startOthers(
  t: TestContext,
  peers: readonly PeerFacts[],
  events: string[],
  { rejected, databases }: Script,
): Promise<string[]> {
  const listed = peers[0]?.members ?? [];
  let members = listed.map(({ id, peerUrls, isLearner }) => ({ id: BigInt(`0x${id}`), peerUrls, isLearner }));
  const note = (event: string): Uint8Array => (events.push(event), new Uint8Array());
  const nameOf = (id: bigint): string | undefined =>
    id === NEW_ID ? 'itself' : listed.find((one) => BigInt(`0x${one.id}`) === id)?.name;
  const unary: Record<string, (request: Uint8Array) => Uint8Array> = {
    [API.UserList.path]: () => new Uint8Array(),
    [API.MemberList.path]: () => memberListResponse.encode({ members }),
    [API.MemberRemove.path](request) {
      const { id } = memberRemoveRequest.decode(request);
      members = members.filter((member) => member.id !== id);
      return note(`remove ${nameOf(id)}`);
    },
    [API.MemberAdd.path](request) {
      const { peerUrls, isLearner } = memberAddRequest.decode(request);
      members.push({ id: NEW_ID, peerUrls, isLearner });
      return note(`add ${isLearner ? 'learner' : 'voter'}`);
    },
    [API.MemberPromote.path]: (request) => note(`promote ${nameOf(memberPromoteRequest.decode(request).id)}`),
    [API.MoveLeader.path]: (request) =>
      note(`elect ${nameOf(API.MoveLeader.request.decode(request).targetId)}`),
  };
  if (rejected)
    unary[API[rejected].path] = () => {
      throw new RpcError(STATUS.permissionDenied, 'etcdserver: permission denied');
    };
  const urls: string[] = [];
  for (const [at, peer] of peers.entries()) {
    const header = { memberId: BigInt(`0x${entryOfPeer(peer)?.id ?? 0}`) };
    const own = { [API.Status.path]: () => API.Status.response.encode({ header }), ...unary };
    const { server, endpoint } = await startSnapshotServer((stream) => {
      const database = databases?.[at] ?? readFixture('snap/snap-3.6.db').subarray(0, -32);
      return sendBackup(stream, { database, digest: hash('sha256', database, 'buffer') });
    }, own);
    t.after(() => server.close(0));
    urls.push(endpoint);
  }
  return urls;
}

/** Changes the facts to those after this host was added again. */
function showNewMember(facts: DoctorFacts, events: readonly string[], hasStarted: boolean): void {
  const id = NEW_ID.toString(16);
  const isLearner = events.includes('add learner') && !events.includes('promote itself');
  for (const { members } of facts.peers) {
    const own = members.find(({ name }) => name === facts.settings.name)!;
    Object.assign(own, { id, name: hasStarted ? own.name : '', isLearner, hasStarted });
  }
  if (!hasStarted) return;
  const { status, clusterId, members } = facts.peers[0]!;
  Object.assign(facts, { isRunning: true, status: { ...status, role: 'follower', reads: !isLearner } });
  Object.assign(facts.store, { wal: 'used', hasKeys: true, memberId: id, clusterId, members });
}

/**
 * Makes the commands see `state`. A stub stands for the other members. Returns the list that receives each change of the
 * service, the data and the membership.
 */
export async function stageCluster(t: TestContext, state: string, script: Script = {}): Promise<string[]> {
  const { stoppedState = state, starts = false } = script;
  const events: string[] = [];
  const clientUrls = await startOthers(t, readState(state).peers, events, script);
  const { prototype } = LocalMember;
  t.mock.method(prototype, 'look', async function (this: LocalMember) {
    const isStopped = events.includes('stop');
    const facts = readState(isStopped ? stoppedState : state);
    if (isStopped) Object.assign(facts, { isRunning: false, status: undefined });
    for (const [at, { status }] of facts.peers.entries())
      if (status) status.clientUrl = clientUrls[at] ?? clientUrls[0]!;
    if (events.some((event) => event.startsWith('add')))
      showNewMember(facts, events, starts && events.includes('start'));
    script.edit?.(facts, events);
    return (this.model = modelOf(facts));
  });
  t.mock.method(prototype, 'stop', async () => void events.push('stop'));
  t.mock.method(prototype, 'moveAside', () => void events.push('move aside'));
  t.mock.method(prototype, 'start', async () => {
    events.push('start');
    if (!starts) throw new ToolError('host.service', 'the staged host starts no etcd');
  });
  return events;
}

/** Passes the facts that the commands gather on a host through `edit`. */
export function editFacts(t: TestContext, edit: (facts: DoctorFacts) => unknown): void {
  // oxlint-disable-next-line typescript/unbound-method -- It is called with its own `this`.
  const { look } = LocalMember.prototype;
  t.mock.method(
    LocalMember.prototype,
    'look',
    async function (this: LocalMember, ...options: Parameters<typeof look>) {
      const { facts } = await look.apply(this, options);
      edit(facts);
      return (this.model = modelOf(facts));
    },
  );
}
