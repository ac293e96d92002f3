/** A host for the `member` commands, with a static pod that no kubelet runs, and recorded states of its cluster. */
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
import type { DoctorFacts } from '../../../src/host/doctor/facts.ts';
import { modelOf } from '../../../src/host/doctor/model.ts';
import { parseFacts } from '../../../src/host/doctor/saved-facts.ts';
import { startTestServer } from '../../server/transport/server-under-test.ts';
import { pod } from '../../support/doctor-facts.ts';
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
const readState = (name: string): DoctorFacts =>
  parseFacts(readFileSync(join(projectRoot(), `test/host/doctor/states/${name}.json`), 'utf8'), name);

/**
 * Makes the commands see `state`, and `stoppedState` once they have stopped etcd. A stub stands for the other members.
 * Returns the list that receives each change of the service, the data and the membership. A start ends the command.
 */
export async function stageCluster(t: TestContext, state: string, stoppedState = state): Promise<string[]> {
  const events: string[] = [];
  const listed = readState(state).peers[0]?.members ?? [];
  let members = listed.map(({ id, peerUrls, isLearner }) => ({ id: BigInt(`0x${id}`), peerUrls, isLearner }));
  const note = (event: string): Uint8Array => (events.push(event), new Uint8Array());
  const nameOf = (id: bigint): string | undefined => listed.find((one) => BigInt(`0x${one.id}`) === id)?.name;
  const unary: Record<string, (request: Uint8Array) => Uint8Array> = {
    '/etcdserverpb.Auth/UserList': () => new Uint8Array(),
    '/etcdserverpb.Cluster/MemberList': () => memberListResponse.encode({ members }),
    '/etcdserverpb.Cluster/MemberRemove'(request) {
      const { id } = memberRemoveRequest.decode(request);
      members = members.filter((member) => member.id !== id);
      return note(`remove ${nameOf(id)}`);
    },
    '/etcdserverpb.Cluster/MemberAdd': (request) =>
      note(`add ${memberAddRequest.decode(request).isLearner ? 'learner' : 'voter'}`),
    '/etcdserverpb.Cluster/MemberPromote': (request) =>
      note(`promote ${nameOf(memberPromoteRequest.decode(request).id)}`),
  };
  const server = await startTestServer({ methods: [{ unary, stream: {} }] });
  t.after(() => server.close(0));

  const { prototype } = LocalMember;
  t.mock.method(prototype, 'look', async function (this: LocalMember) {
    const isStopped = events.includes('stop');
    const facts = readState(isStopped ? stoppedState : state);
    if (isStopped) Object.assign(facts, { isRunning: false, status: undefined });
    for (const peer of facts.peers) {
      if (peer.status) peer.status.clientUrl = `http://127.0.0.1:${server.ports[0]}`;
      if (!events.some((event) => event.startsWith('add'))) continue;
      const own = peer.members.find(({ name }) => name === facts.settings.name)!;
      Object.assign(own, { id: 'ad', name: '', isLearner: true, hasStarted: false });
    }
    return (this.model = modelOf(facts));
  });
  t.mock.method(prototype, 'stop', async () => void note('stop'));
  t.mock.method(prototype, 'moveAside', () => void note('move aside'));
  t.mock.method(prototype, 'start', async () => {
    note('start');
    throw new ToolError('host.service', 'the staged host starts no etcd');
  });
  return events;
}
