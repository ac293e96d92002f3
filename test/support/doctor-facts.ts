/** Hosts and facts for the checks of `doctor`, without a running etcd. */
import type { TestContext } from 'node:test';
import type { Member } from '../../src/format/proto/member-json.ts';
import { type Cause, diagnose, type Diagnosis } from '../../src/host/doctor/diagnosis.ts';
import { gatherFacts, type HostFacts } from '../../src/host/doctor/facts.ts';
import type { Peer } from '../../src/host/doctor/peers.ts';
import { findHost } from '../../src/host/find.ts';
import { plainContext } from '../../src/input/context.ts';
import { diagnoseHost, type DoctorReport } from '../../src/ops/doctor.ts';
import type { SchemaState } from '../../src/store/schema/state.ts';
import { hostTree, podManifest, UNIT_TEXT } from './host-trees.ts';

export const MANIFEST = 'etc/kubernetes/manifests/etcd.yaml';

export const examine = (t: TestContext, files: Record<string, string | Uint8Array>): Promise<DoctorReport> =>
  diagnoseHost({ root: hostTree(t, { 'etc/machine-id': 'another', ...files }) }, plainContext());
export const pod = (...args: string[]): Record<string, string> => ({
  [MANIFEST]: podManifest({ args: ['--data-dir=/var/lib/etcd', ...args] }),
});
export const unit = (variables: string): Record<string, string> => ({
  'lib/systemd/system/etcd.service': UNIT_TEXT,
  'etc/default/etcd': variables,
});

/** Returns the facts of a single member that serves, after a change. */
export async function factsOf(t: TestContext, over: Partial<HostFacts>): Promise<HostFacts> {
  const host = findHost({ root: hostTree(t, { 'etc/machine-id': 'another', ...pod() }) });
  const facts = await gatherFacts(host, { timeoutMs: 1000, signal: undefined });
  // The manifest is older than any run that a test puts in the log.
  const times = { ...facts.times, sourceMovedMs: 0 };
  return { ...facts, times, data: { ...facts.data, isBootstrapped: true }, isRunning: true, ...over };
}

export const MEMBERS = ['a', 'b', 'c'].map((name, at) => ({
  id: BigInt(at + 1),
  name,
  peerUrls: [`http://${name}:2380`],
  clientUrls: [`http://${name}:2379`],
  isLearner: false,
}));
export const METRICS = {
  id: 1n,
  hasLeader: true,
  commitIndex: 9,
  revision: 5,
  compactRevision: 0,
  sizeBytes: 1,
  quotaBytes: 9,
  syncs: [],
  hasUsers: false,
};
export const HEALTH = { isHealthy: true, alarm: undefined, reason: '' };

/** Returns the data of member a, with these members in its database. */
export function dataWith(members: Member[], removedMembers: bigint[] = []): HostFacts['data'] {
  const schema = { members, removedMembers, alarms: [] } as Partial<SchemaState> as SchemaState;
  return { wal: 'used', memberId: 1n, clusterId: 7n, schema };
}

export const MACHINE = {
  pid: 1,
  portHolders: [],
  lockHolders: [],
  unboundUrls: [],
  addresses: [],
  clientUrls: [],
  deadClientUrls: { urls: [], areAll: false },
  detached: [],
  replacedVolumes: [],
  callerUrls: [],
};

/** Diagnoses member a of three. `answer` changes the answer of each other member. */
export async function diagnoseCluster(
  t: TestContext,
  answer: (peer: Peer) => Peer,
  over: Partial<HostFacts> & { hasLeader: boolean },
): Promise<Diagnosis> {
  const { hasLeader } = over;
  const port = { url: 'http://a:2380', clusterId: 7n, members: MEMBERS };
  const peers = MEMBERS.slice(1).map((member) =>
    answer({
      ...port,
      url: member.peerUrls[0]!,
      member,
      metrics: { ...METRICS, id: member.id, clientUrl: member.clientUrls[0]! },
    }),
  );
  const own = {
    peer: port,
    metrics: { ...METRICS, hasLeader },
    health: { isHealthy: hasLeader, alarm: undefined, reason: '' },
  };
  const data = { wal: 'used', memberId: 1n, clusterId: 7n } as const;
  return diagnose(
    await factsOf(t, { machine: MACHINE, ownUrls: [port.url], wasStalled: false, data, own, peers, ...over }),
  );
}

export const commandsOf = (cause: Cause | undefined): string =>
  cause!.steps.flatMap(({ commands }) => commands).join('\n');
export const idsOf = (causes: readonly Cause[]): string[] => causes.map(({ id }) => id);
