/** Checks that a member without data can join or found its cluster with its settings. */
import { plural } from '../../../bytes/text/humanize.ts';
import { clusterId, formatId, memberId } from '../../../format/ids.ts';
import { dataDirOf, hostWalDirOf, isRancher } from '../../host.ts';
import { initialMembersOf, settingList, settingText } from '../../settings/launch.ts';
import { clustersOf, clusterToJoin, type ClusterView, ownNameOf, peerNamesOf } from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import { hasHostName } from '../listeners.ts';
import { type Peer, urlsOf } from '../peers.ts';
import { doctorCommand, settingsPlace, step } from '../remedies.ts';
import { replaceSteps } from '../replacement.ts';
import { type CheckResult, type HostCheck, notChecked } from './check.ts';
import { withoutMachine } from './machine.ts';

/** Returns the reason why the peers could not be compared with, or undefined if there are none. */
export function withoutPeers(facts: HostFacts): CheckResult {
  if (!facts.machine) return withoutMachine(facts);
  return facts.peers.length > 0 && clustersOf(facts).length === 0
    ? notChecked('no other member has answered')
    : undefined;
}

/** Returns the id of the cluster that the settings would found. */
function initialClusterId({ host: { settings } }: HostFacts): bigint {
  const token = settingText(settings, 'initial-cluster-token');
  return clusterId([...initialMembersOf(settings).values()].map((peerUrls) => memberId({ peerUrls, token })));
}

/** Returns the id that this member gets as a founder. `member add` gives another one. */
export function initialMemberId(facts: HostFacts): bigint {
  const { settings } = facts.host;
  const peerUrls = initialMembersOf(settings).get(ownNameOf(facts)) ?? [];
  return memberId({ peerUrls, token: settingText(settings, 'initial-cluster-token') });
}

function joinProblems(facts: HostFacts, cluster: ClusterView | undefined): string[] {
  const { settings } = facts.host;
  const initial = initialMembersOf(settings);
  const textOf = (urls: readonly string[]): string => urls.toSorted().join(', ');
  const [name, isNew] = [ownNameOf(facts), settingText(settings, 'initial-cluster-state') === 'new'];
  const own = initial.get(name);
  const isNamed = !isNew && own && textOf(own) === textOf(facts.ownUrls);
  const advertised = textOf(isNamed ? own : settingList(settings, 'initial-advertise-peer-urls'));
  const problems = !own
    ? [`initial-cluster lacks this member's name, ${name}`]
    : textOf(own) === advertised || own.concat(advertised).some(hasHostName)
      ? []
      : [`initial-cluster has ${textOf(own)} for ${name}, but it advertises ${advertised}`];
  if (!isNew && own && initial.size === 1)
    problems.push('initial-cluster-state is existing, but initial-cluster names no other member');
  if (!cluster) return problems;
  if (!cluster.own)
    return [...problems, `the cluster of ${peerNamesOf(cluster)} has no member with ${advertised}`];
  if (isNew)
    return initialClusterId(facts) === cluster.id && (!own || initialMemberId(facts) === cluster.own.id)
      ? problems
      : [...problems, `initial-cluster-state is new, but cluster ${formatId(cluster.id)} exists`];
  const [listed, actual] = [
    [...initial.values()].flat(),
    cluster.members.flatMap(({ peerUrls }) => peerUrls),
  ];
  if (listed.length === actual.length && initial.size !== cluster.members.length)
    return [
      ...problems,
      `initial-cluster has ${plural(initial.size, 'distinct name')}, but the cluster has ${plural(cluster.members.length, 'member')}`,
    ];
  const isResolved = listed.length === actual.length && [...listed, ...actual].some(hasHostName);
  return textOf(listed) === textOf(actual) || isResolved
    ? problems
    : [...problems, `initial-cluster has ${textOf(listed)}, but the cluster has ${textOf(actual)}`];
}

/** Returns whether a URL and its server disagree about TLS. A TLS port closes a plain connection. */
const hasWrongScheme = ({ url, failure }: Peer): boolean =>
  failure?.kind === 'rejected' && (failure.lacksTls === true || url.startsWith('http:'));

/** A member without data exits unless another one sends it the list of members. */
function silentCluster(facts: HostFacts): CheckResult {
  const { peers, host, data, wasStalled } = facts;
  const joins =
    settingText(host.settings, 'initial-cluster-state') === 'existing' && !data.schema?.consistentIndex;
  const areSilent =
    peers.length > 0 && peers.every((one) => one.failure?.kind === 'silent' || hasWrongScheme(one));
  if (!joins || !areSilent || wasStalled) return undefined;
  return {
    summary: 'this member has no data, and no member of the cluster to join answers',
    proof: [
      `${hostWalDirOf(host)} has no WAL`,
      ...peers.map(({ url, failure }) => `${url}: ${failure!.reason}`),
    ],
    steps: [
      step(`If it had data, look for that first. It may lie elsewhere than in ${dataDirOf(host)}.`),
      ...(peers.some(hasWrongScheme)
        ? [step(`Check http and https in initial-cluster, in ${settingsPlace(host)}.`)]
        : []),
      step('Run etcdkit doctor on those hosts. If etcd is healthy there, check the URLs and the firewall.'),
      step(
        `If the cluster has other members by now, run ${doctorCommand(facts)} --peer with the peer URL of one.`,
      ),
    ],
    avoid: 'Do not set initial-cluster-state to new, unless the cluster has never run: it would begin empty.',
  };
}

/** A restore without --initial-cluster registers its member at localhost, so no other host can join it. */
function misregisteredPeer(facts: HostFacts): CheckResult {
  const joins = settingText(facts.host.settings, 'initial-cluster-state') === 'existing';
  const peer = facts.peers.find(({ url, members, member }) => members && !member && !hasHostName(url));
  if (!joins || !peer || clustersOf(facts).length > 0) return undefined;
  return {
    summary: 'the member to join is registered with another peer URL',
    proof: [`${peer.url} answers, but its cluster has only ${urlsOf(peer.members).join(', ')}`],
    steps: [
      step('Run etcdkit doctor on that host, and register its URL.'),
      step('Check again', doctorCommand(facts)),
    ],
    avoid: 'Do not add a member before that: a second voter that cannot join ends the quorum.',
  };
}

export const checkJoin: HostCheck = (facts) => {
  const { settings } = facts.host;
  const usesDiscovery = [...settings.values].some(
    ([name, { text }]) => ['discovery', 'discovery-srv', 'discovery-endpoints'].includes(name) && text !== '',
  );
  if (facts.data.wal !== 'absent' || usesDiscovery || isRancher(facts.host)) return undefined;
  const cluster = clusterToJoin(facts);
  const proof = joinProblems(facts, cluster);
  if (proof.length === 0) return silentCluster(facts) ?? misregisteredPeer(facts) ?? withoutPeers(facts);
  return {
    summary: 'this member cannot join with its settings',
    proof,
    steps: cluster
      ? replaceSteps(facts, cluster)
      : [
          step(`Correct name or initial-cluster in ${settingsPlace(facts.host)}.`),
          step('Check again', doctorCommand(facts)),
        ],
    avoid:
      'Do not add the member a second time: each voter that never starts brings the cluster closer to losing its quorum.',
  };
};
