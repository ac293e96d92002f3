/** Asks the members of a running cluster for their versions and roles: from its host, or through endpoints. */
import { createLookup } from '../../client/lookup.ts';
import { assertNoProxy } from '../../client/one-cluster.ts';
import { askClusterVersion } from '../../client/cluster-version.ts';
import { type EndpointOptions, withClient } from '../../client/with-client.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import type { MemberStatus } from '../../host/doctor/facts.ts';
import { gatherFacts } from '../../host/doctor/gather.ts';
import { askClientUrls } from '../../host/doctor/gather/peers.ts';
import { askVersions, type ProbeAccess } from '../../host/doctor/gather/probes.ts';
import { hasUsers, modelOf, nameOfMember } from '../../host/doctor/model.ts';
import { lowestClusterVersion, releaseOf } from '../../host/doctor/versions.ts';
import type { Host } from '../../host/host.ts';
import { type ClusterVersions, minorOf } from '../../host/version-rules.ts';
import { readPairFile } from '../../host/certificates.ts';
import type { MemberMessage } from '../../format/proto/cluster-service.ts';

/** Deadline of each request. */
const TIMEOUT_MS = 5000;

export interface SurveyedMember {
  id: string;
  name: string;
  release: string | undefined;
  isLearner: boolean;
  /** Undefined if its client port has not answered. Its peer port may still have told its release. */
  status: MemberStatus | undefined;
  /** The reason why it has no status, or serves no read. */
  problem: string | undefined;
}

export interface Survey extends ClusterVersions {
  members: SurveyedMember[];
  hasUsers: boolean;
  /** The target of an enabled downgrade, if an endpoint has reported one. */
  downgradeTo?: string | undefined;
}

/** Asks as `doctor` does. Returns undefined if no member of this host's cluster runs. */
export async function surveyFromHost(host: Host, context: Context): Promise<Survey | undefined> {
  const options = { timeoutMs: TIMEOUT_MS, peerUrls: [], isCompareAsked: false, depth: 'answers' } as const;
  const facts = await gatherFacts(host, options, context);
  const model = modelOf(facts);
  const { members, entry, peers, data } = model;
  if (data !== 'own' || !entry || (!facts.isRunning && peers.length === 0)) return undefined;
  const surveyed = members.map((member): SurveyedMember => {
    const isAt = ({ url }: { url: string }): boolean => member.peerUrls.includes(url);
    const answer = member === entry ? facts : peers.find(isAt);
    const outsider = facts.peers.find(isAt);
    return {
      id: member.id,
      name: nameOfMember(member),
      release: answer && releaseOf(answer),
      isLearner: member.isLearner,
      status: answer?.status,
      problem: (answer ?? outsider)?.problem,
    };
  });
  return {
    clusterVersion: lowestClusterVersion([facts, ...peers]),
    members: surveyed,
    hasUsers: hasUsers(model),
  };
}

/** Lists the members at one endpoint. Throws `upgrade.peers` if they lack `memberId`. */
function listMembers(
  server: EndpointOptions,
  memberId: string | undefined,
  { signal }: Context,
): Promise<{ list: MemberMessage[]; clusterId: bigint | undefined; downgradeTo: string | undefined }> {
  return withClient({ ...server, fallbacks: [] }, signal, async (client) => {
    const { members, header } = await client.call('MemberList', {}, { timeoutMs: TIMEOUT_MS });
    assertNoProxy(members);
    if (memberId !== undefined && members.every(({ id }) => formatId(id) !== memberId))
      throw new ToolError('upgrade.peers', `the cluster of ${server.endpoint} does not have this member`);
    // A cluster with users can allow the list, and reject the call Status.
    const status = await client.call('Status', {}, { timeoutMs: TIMEOUT_MS }).catch(() => undefined);
    const downgrade = status?.downgradeInfo;
    return {
      list: members,
      clusterId: header?.clusterId,
      downgradeTo: downgrade?.enabled ? downgrade.targetVersion : undefined,
    };
  });
}

/** Returns why the member at an endpoint may be of another cluster. A wiped or restored one can keep its id. */
async function describeOtherCluster(
  server: EndpointOptions,
  clusterId: bigint | undefined,
  context: Context,
): Promise<string | undefined> {
  try {
    const own = await listMembers(server, undefined, context);
    return own.clusterId === clusterId ? undefined : 'it is of another cluster, as after a wipe or a restore';
  } catch (error) {
    if (!(error instanceof ToolError) || error.code !== 'rpc.status') throw error;
    return `its cluster is unknown: ${error.message}`;
  }
}

/** Takes the members from the first endpoint that lists `memberId`, and asks each of them. Throws the first error. */
export async function surveyEndpoints(
  server: EndpointOptions,
  memberId: string | undefined,
  context: Context,
): Promise<Survey> {
  const { certFile, keyFile } = server;
  const { signal } = context;
  const endpoints = [server.endpoint, ...(server.fallbacks ?? [])];
  const answers = await Promise.allSettled(
    endpoints.map((endpoint) => listMembers({ ...server, endpoint }, memberId, context)),
  );
  const first = answers.find((answer) => answer.status === 'fulfilled');
  if (!first) throw (answers[0] as PromiseRejectedResult).reason;
  const { list, clusterId, downgradeTo } = first.value;
  const access: ProbeAccess = {
    pairs: certFile === undefined ? [] : [readPairFile('operator', [certFile, keyFile])],
    timeoutMs: TIMEOUT_MS,
    signal,
    lookup: createLookup(TIMEOUT_MS),
    connectTo: server.connectTo,
  };
  const members = await Promise.all(
    list.map(async (member) => {
      const answer = await askClientUrls(member, undefined, access);
      // A learner rejects the question, and does not count for the quorum.
      const endpoint = member.isLearner || list.length === 1 ? undefined : answer.status?.clientUrl;
      const doubt = endpoint && (await describeOtherCluster({ ...server, endpoint }, clusterId, context));
      const { status, metrics, problem }: typeof answer = doubt ? { problem: doubt } : answer;
      const id = formatId(member.id);
      const { clusterVersion } = status ? await askVersions(status.clientUrl, access) : {};
      const { name, isLearner } = member;
      return { id, name: name || id, release: metrics?.release, clusterVersion, isLearner, status, problem };
    }),
  );
  const needsLogin = members.some(({ status }) => status?.needsLogin);
  const minors = members.flatMap(({ release }) => (release ? minorOf(release) : []));
  let clusterVersion = lowestClusterVersion(members);
  if (clusterVersion === undefined && minors.length > 0) {
    const asked = { ...server, endpoint: endpoints[answers.indexOf(first)]!, fallbacks: [] };
    const question = { oldestMinor: Math.min(...minors), timeoutMs: TIMEOUT_MS };
    clusterVersion = await withClient(asked, signal, (client) => askClusterVersion(client, question));
  }
  return { clusterVersion, members, hasUsers: needsLogin, downgradeTo };
}
