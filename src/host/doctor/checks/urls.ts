/** Checks that the URLs at which peers and clients call this member lead to it. */
import { BlockList, isIP } from 'node:net';
import { argument, option, sh } from '../../../bytes/text/shell.ts';
import { formatId } from '../../../format/ids.ts';
import type { Member } from '../../../format/proto/member-json.ts';
import { isLoopbackUrl } from '../../../format/urls.ts';
import { dialUrlOf } from '../../certificates.ts';
import { hostOfUrl } from '../../readers/static-pod.ts';
import type { ServeFlag } from '../../settings/flags.ts';
import { settingList, settingText } from '../../settings/launch.ts';
import { endpointsOfOthers, knownMembersOf, nameOfMember, ownClusterOf, ownIdOf } from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import { advertisedUrlsOf, isServedBy } from '../listeners.ts';
import { HEALTH_FLAGS } from '../machine.ts';
import { findMisdirectedUrls } from '../reissue.ts';
import {
  conditionalStep,
  ctlCommand,
  loginSteps,
  type RemedyStep,
  settingsPlace,
  step,
} from '../remedies.ts';
import { type HostCheck, notChecked } from './check.ts';

/** Returns whether the address of a URL is that of another host in a network of this one, so that no NAT leads here. */
function isOfNeighbour({ machine }: HostFacts, url: string): boolean {
  const { addresses = [], subnets = [], sharesNetwork } = machine ?? {};
  const address = hostOfUrl(url);
  if (isIP(address) === 0 || isLoopbackUrl(url) || addresses.includes(address) || !sharesNetwork)
    return false;
  const familyOf = (one: string): 'ipv4' | 'ipv6' => (isIP(one) === 4 ? 'ipv4' : 'ipv6');
  const local = new BlockList();
  for (const [own, bits] of subnets.map((cidr) => cidr.split('/')))
    local.addSubnet(own!, Number(bits), familyOf(own!));
  return local.check(address, familyOf(address));
}

/** Returns whether a URL leads each caller to its own host. */
const isLocalUrl = (url: string): boolean => isLoopbackUrl(dialUrlOf(url));

/** Returns whether the members are on several hosts. For a single member, its advertised URLs show the intention. */
function spansHosts(facts: HostFacts): boolean {
  const others = knownMembersOf(facts).filter(({ id }) => id !== ownIdOf(facts));
  const lists = others.length > 0 ? others.map(({ peerUrls }) => peerUrls) : [advertisedUrlsOf(facts)];
  const isHere = (url: string): boolean =>
    isLocalUrl(url) || (others.length > 0 && facts.machine?.addresses.includes(hostOfUrl(url)) === true);
  return lists.some((urls) => urls.length > 0 && !urls.some(isHere));
}

/** Returns why a call from this host to a peer URL of this member has failed, although the member listens. */
function silenceAt({ own, registered, wasStalled }: HostFacts, url: string): string | undefined {
  const failure = registered.find((one) => one.url === url)?.failure;
  const isListening = own.peer !== undefined && own.peer.failure?.kind !== 'silent';
  return failure?.kind === 'silent' && isListening && !wasStalled ? `${url}: ${failure.reason}` : undefined;
}

const isTakenOver = ({ registered }: HostFacts, url: string): boolean =>
  registered.some((one) => one.url === url && one.isOtherMember);

/** Returns whether the other members may reach this one at a URL. */
function mayLeadHere(facts: HostFacts, url: string): boolean {
  if (isTakenOver(facts, url) || (isLocalUrl(url) && spansHosts(facts))) return false;
  // A proxy or NAT can lead from the URL to the listener.
  if (facts.registered.some((one) => one.url === url && one.members)) return true;
  const listeners = settingList(facts.host.settings, 'listen-peer-urls').filter((one) =>
    isServedBy(url, one),
  );
  if (silenceAt(facts, url) === undefined || isLocalUrl(url)) return listeners.length > 0;
  // A floating address can lie in the network of the host. The connections of the peers then show that it leads here.
  const isCalled = facts.own.health?.isHealthy === true && facts.machine?.isPeerPortIdle === false;
  return !listeners.every(isLoopbackUrl) && (isCalled || !isOfNeighbour(facts, url));
}

export const checkPeerUrl: HostCheck = (facts) => {
  const own = (ownClusterOf(facts)?.members ?? knownMembersOf(facts)).find(({ id }) => id === ownIdOf(facts));
  if (!own || !facts.isRunning) return undefined;
  const isAlone = knownMembersOf(facts).length === 1;
  const failures = own.peerUrls.flatMap((url) => silenceAt(facts, url) ?? []);
  if (own.peerUrls.some((url) => mayLeadHere(facts, url))) {
    if (isAlone || failures.length < own.peerUrls.length) return undefined;
    if (facts.registered.some(({ failure }) => failure?.isLocalAlias)) return notChecked(failures.join('; '));
    return {
      summary: 'this member does not answer here at its own peer URL',
      proof: failures,
      steps: [step('Check on another host that this URL still leads here. Behind NAT, it may.')],
      isWarning: true,
    };
  }
  const listened = settingList(facts.host.settings, 'listen-peer-urls');
  const wanted = advertisedUrlsOf(facts).find(
    (url) => mayLeadHere(facts, url) && listened.some((one) => isServedBy(url, one)),
  );
  const isLocal = own.peerUrls.every(isLocalUrl) && spansHosts(facts);
  if (isAlone && !isLocal && wanted === undefined) return undefined;
  const fault = isLocal ? 'the loopback address' : 'a URL on which it does not listen';
  // The peers may run on this host under other names, or come through a tunnel.
  const isCalledLocally = isLocal && failures.length === 0 && facts.machine?.isPeerPortIdle === false;
  return {
    isWarning: isAlone || isCalledLocally,
    summary: isAlone
      ? `no member can join, because this one is registered at ${fault}`
      : `the other members call this one at ${fault}`,
    proof: [
      `the cluster has ${own.peerUrls.join(', ')} for this member`,
      `it listens on ${listened.join(', ')}`,
      ...own.peerUrls
        .filter((url) => isTakenOver(facts, url))
        .map((url) => `another member answers at ${url}`),
      ...failures,
    ],
    steps: updateSteps(facts, own, wanted) ?? [
      ...(isLocal
        ? []
        : [
            step(
              `If that address is one of this host, make listen-peer-urls cover ${own.peerUrls.join(',')} in ${settingsPlace(facts.host)}.`,
            ),
          ]),
      step(
        `To register ${wanted ? `${wanted},` : 'a new URL, set initial-advertise-peer-urls, and'} check again when the others have a leader. If most members have new addresses, or the only other one cannot join, follow docs/recovery/quorum-lost.md with the new URLs.`,
      ),
    ],
    avoid: 'Do not remove and add the member: it can keep its data.',
  };
};

/** Returns the steps that register a URL, or undefined if there is no URL or no member with a leader. */
function updateSteps(facts: HostFacts, own: Member, url: string | undefined): RemedyStep[] | undefined {
  const cluster = ownClusterOf(facts);
  const endpoints = cluster ? endpointsOfOthers(cluster) : [];
  if (url === undefined || (endpoints.length === 0 && !facts.own.metrics?.hasLeader)) return undefined;
  const condition = schemeCondition(facts, own, url);
  const isMoved = own.peerUrls.every((one) => !isLocalUrl(one) && hostOfUrl(one) !== hostOfUrl(url));
  const register = (text: string, next: string): RemedyStep[] => {
    const update = sh`${ctlCommand(facts, endpoints)} member update ${argument(formatId(own.id))} ${option('peer-urls', next)}`;
    return [...loginSteps(facts), condition ? conditionalStep(condition, update) : step(text, update)];
  };
  const members = cluster?.members ?? knownMembersOf(facts);
  const holder = members.find(({ id, peerUrls }) => id !== own.id && peerUrls.includes(url));
  const text = isMoved
    ? `Unless this host is a clone, and its original at ${own.peerUrls[0]} will return, register`
    : 'Register';
  if (!holder) return register(`${text} the new URL`, url);
  // etcd gives no URL to two members. After a swap, each waits for that of the other.
  const release = own.peerUrls.some((one) => isTakenOver(facts, one))
    ? register('Release the old URL. The one with port 1 is temporary', url.replace(/:\d+$/, ':1'))
    : [];
  return [
    ...release,
    step(
      `The cluster still has ${url} for ${nameOfMember(holder)}. Run etcdkit doctor on that host to register its new URL, and then here again.`,
    ),
  ];
}

/** Returns the condition under which a member may turn TLS on or off for its peers. */
function schemeCondition(facts: HostFacts, own: Member, url: string): string | undefined {
  const isSecure = (one: string): boolean => one.startsWith('https:');
  if (isSecure(url) === own.peerUrls.some(isSecure)) return undefined;
  if (!isSecure(url))
    return 'Go back to https in the settings. Only to let any host read the data, register the URL without TLS';
  return knownMembersOf(facts).some(({ id, peerUrls }) => id !== own.id && !peerUrls.some(isSecure))
    ? 'Register the new URL, but only if every other member already runs with its TLS settings for peers'
    : undefined;
}

/** Each member keeps connections open to the peer port of every other one. */
export const checkPeerCalls: HostCheck = (facts) => {
  const callers = ownClusterOf(facts)?.peers.filter(({ metrics }) => metrics) ?? [];
  if (!facts.machine?.isPeerPortIdle || !facts.own.peer?.members || callers.length === 0) return undefined;
  return {
    summary: 'no other member is connected to the peer port of this one',
    proof: callers.map(({ url }) => `${url} answers, but has no connection to that port`),
    steps: [
      step(
        'Check that the firewall admits calls to the peer port and the client port. On another host, etcdkit doctor shows why its calls fail.',
      ),
    ],
    avoid: 'Do not replace this member: the leader could not send it the data.',
    // A member that does not serve yet may still be starting.
    isCurrent: facts.own.health?.isHealthy === true,
  };
};

const withOtherScheme = (url: string): string =>
  url.replace(/^https?/, (scheme) => (scheme === 'http' ? 'https' : 'http'));

export const checkClientUrls: HostCheck = (facts) => {
  const { own, host, pairs, machine } = facts;
  if (!own.health?.isHealthy) return undefined;
  const { urls = [], areAll } = machine?.deadClientUrls ?? {};
  const unused = urls.length > 0 &&
    !own.redirectedUrls?.length && {
      summary: 'the API server calls a URL on which etcd does not listen',
      proof: [
        `kube-apiserver.yaml has ${urls.join(', ')} in --etcd-servers`,
        `etcd listens on ${settingText(host.settings, 'listen-client-urls')}`,
      ],
      steps: [step(`Correct listen-client-urls in ${settingsPlace(host)}, or --etcd-servers.`)],
      isWarning: !areAll,
    };
  if (unused && areAll) return unused;
  const isServedAt = (url: string, flag: ServeFlag): boolean =>
    settingList(host.settings, flag).some((one) => isServedBy(url, one));
  const withoutGrpc = settingList(host.settings, 'advertise-client-urls').filter(
    (url) => isServedAt(url, 'listen-client-http-urls') && !isServedAt(url, 'listen-client-urls'),
  );
  const wrong = [
    ...withoutGrpc.map((url) => `${url} is in listen-client-http-urls, and not in listen-client-urls`),
    ...findMisdirectedUrls(facts).map((url) => `${url} names the host of another member`),
  ];
  if (wrong.length > 0)
    return {
      summary: 'an advertised URL does not lead to the gRPC port of this member',
      proof: wrong,
      steps: [step(`Correct advertise-client-urls in ${settingsPlace(host)}.`)],
      isWarning: true,
    };
  // Without a client's pair, a rejection says nothing about the real clients.
  const allowed = settingText(host.settings, 'client-cert-allowed-hostname');
  const hasClientPair = pairs.some(
    ({ role, pem }) => pem && (role === 'API server' || (role === 'operator' && allowed === '')),
  );
  const hasWrongScheme = (url: string): boolean =>
    !isServedAt(url, 'listen-client-urls') && isServedAt(withOtherScheme(url), 'listen-client-urls');
  const failures = (own.clientFailures ?? []).filter(
    ({ url, kind, lacksTls }) => kind === 'silent' || hasClientPair || lacksTls || hasWrongScheme(url),
  );
  if (unused && failures.length === 0) return unused;
  const [rejection] = own.clientFailures ?? [];
  if (failures.length === 0)
    return (
      rejection &&
      notChecked(
        `${rejection.url} accepts no certificate of this host (${rejection.reason}); to try that of a client, export ETCDCTL_CERT and ETCDCTL_KEY`,
      )
    );
  const texts = failures.map(({ url, reason }) => `${url}: ${reason}`);
  if (failures.every(({ isLocalAlias }) => isLocalAlias)) return unused || notChecked(texts.join('; '));
  return {
    summary: 'clients cannot use an advertised URL of this member',
    proof: [
      ...texts,
      `etcd listens on ${settingText((facts.loaded ?? facts).host.settings, 'listen-client-urls')}`,
      ...(allowed && failures.some(({ isAboutCertificate }) => isAboutCertificate)
        ? [`client-cert-allowed-hostname admits only certificates for ${allowed}`]
        : []),
    ],
    steps: [
      step(
        `Compare advertise-client-urls with listen-client-urls and the rules for client certificates, in ${settingsPlace(host)}.`,
      ),
    ],
    // A host need not reach its own public address.
    isWarning: failures.every(({ kind }) => kind === 'silent'),
  };
};

export const checkProbes: HostCheck = ({ host, own: { silentMetricsPort: silent } }) => {
  if (silent && host.probeUrls?.some((url) => isServedBy(url, silent.url)))
    return {
      summary: 'the kubelet probes a URL that does not answer, so it may stop etcd',
      proof: [`${silent.url}: ${silent.reason}`],
      steps: [step('Check the firewall of this host.')],
    };
  const listened = HEALTH_FLAGS.flatMap((flag) => settingList(host.settings, flag));
  const failing = (host.probeUrls ?? []).filter((url) => !listened.some((one) => isServedBy(url, one)));
  if (failing.length === 0) return undefined;
  return {
    summary: 'the kubelet probes a URL on which etcd does not listen, so it will stop etcd',
    proof: [...failing.map((url) => `a probe calls ${url}`), `etcd listens on ${listened.join(', ')}`],
    steps: [step(`Correct the probes or listen-metrics-urls in ${settingsPlace(host)}.`)],
  };
};
