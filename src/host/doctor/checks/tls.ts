/** Checks that the members and their clients accept each other's certificates. */
import type { X509Certificate } from 'node:crypto';
import { CorruptError } from '../../../errors.ts';
import {
  allowsChain,
  hasUnknownCriticalExtension,
  hasWeakSignature,
} from '../../../format/tls/extensions.ts';
import { isForHost } from '../../../format/tls/names.ts';
import {
  type CertificateFile,
  chainTo,
  isForClients,
  isForServers,
  isRevokedIn,
  isValidAt,
  type PairFile,
} from '../../certificates.ts';
import { hostOfUrl } from '../../readers/static-pod.ts';
import { isSwitchedOn, settingList, settingText } from '../../settings/launch.ts';
import { clustersOf, hasPeers, knownMembersOf, ownClusterOf, quorumOf } from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import type { Peer } from '../peers.ts';
import {
  calledHostsOf,
  findUnlistedSources,
  hasSigned,
  issueSteps,
  isUnusedCaFile,
  putBackCaStep,
} from '../reissue.ts';
import {
  remainingStep,
  type RemedyStep,
  restartSteps,
  settingsPlace,
  step,
  underCondition,
} from '../remedies.ts';
import { type CheckResult, type HostCheck, type HostFault, notChecked } from './check.ts';
import { checkExpiry, checkTlsFiles, isOfPeers } from './tls-files.ts';

const NO_INSECURE = 'Do not turn the verification off: any host could then read and change the data.';

interface Mismatch {
  pair: PairFile;
  text: string;
  /** Whether only a peer objects, and the files of this host show no fault. */
  isRejection?: boolean;
  /** A CA file that does not fit. */
  caFile?: CertificateFile | undefined;
  /** Whether the fault concerns only a URL that does not answer, or the pair of the operator. */
  isHarmless?: boolean;
  isRevoked?: boolean;
}

/** Returns whether only advertised URLs that do not answer have this host, while another one answers. */
function isSpareHost({ own, host, machine }: HostFacts, name: string): boolean {
  const silent = own.clientFailures?.filter(({ kind }) => kind === 'silent').map(({ url }) => url) ?? [];
  const answering = settingList(host.settings, 'advertise-client-urls').filter(
    (url) => !silent.includes(url),
  );
  return (
    answering.length > 0 && ![...answering, ...(machine?.clientUrls ?? [])].map(hostOfUrl).includes(name)
  );
}

function wrongNames(facts: HostFacts): Mismatch[] {
  return facts.pairs.flatMap((pair) => {
    const [leaf] = pair.certificates;
    const lacking = calledHostsOf(facts, pair).filter((host) => leaf && !isForHost(leaf, host));
    // A peer tries the next URL of a member.
    const hasOtherUrl =
      facts.own.health?.isHealthy === true && lacking.length < calledHostsOf(facts, pair).length;
    return lacking.map((host) => ({
      pair,
      isHarmless: pair.role === 'server' ? isSpareHost(facts, host) : hasOtherUrl,
      text: `${pair.path} is for ${leaf!.subjectAltName ?? 'no name'}, but ${pair.role === 'peer' ? 'its peers' : 'its clients'} call ${host}`,
    }));
  });
}

function wrongUsages(facts: HostFacts): Mismatch[] {
  return facts.pairs.flatMap((pair) => {
    const [leaf] = pair.certificates;
    const serves = pair.role === 'server' || (pair.role === 'peer' && hasPeers(facts));
    if (leaf && serves && !isForServers(leaf))
      return { pair, text: `${pair.path} is not allowed for servers` };
    return leaf && pair.role === 'API server' && !isForClients(leaf)
      ? { pair, text: `${pair.path} is not allowed for clients` }
      : [];
  });
}

/** Returns the pair for operators in the files of the host. One from the caller may be meant for another cluster. */
function operatorPairOf({ host, pairs }: HostFacts): PairFile | undefined {
  const files = host.clients.find(({ isApiServer, isGiven }) => !isApiServer && !isGiven);
  return pairs.find(({ role, path }) => role === 'operator' && path === files?.certFile);
}

/** Only the lists of this host are known. The peers probably have the same one if they drop its calls. */
function revokedPairs(facts: HostFacts): Mismatch[] {
  const { pairs, peers } = facts;
  const [server, outgoing] = [pairs.find(({ role }) => role === 'server'), pairs.findLast(isOfPeers)];
  const isDropped = peers.some(({ failure }) => failure?.sourceAddress !== undefined);
  const callers = [
    [pairs.find(({ role }) => role === 'API server'), server?.revocations],
    [operatorPairOf(facts), server?.revocations],
    [isDropped ? outgoing : undefined, outgoing?.revocations],
  ] as const;
  return callers.flatMap(([pair, list]) => {
    if (!pair || !isRevokedIn(list, pair)) return [];
    const text = `${pair.path} is revoked in ${list!.path}`;
    return { pair, text, isRevoked: true, isHarmless: pair.role === 'operator' };
  });
}

/** The probes show whether etcd accepts a client, but not whether a client in Go accepts etcd. */
function wrongForGo({ pairs, nowMs, own }: HostFacts): Mismatch[] {
  const pair = pairs.find(({ role }) => role === 'server');
  if (!pair?.pem) return [];
  const known = pairs.flatMap(({ authorities }) => authorities?.certificates ?? []);
  const trusted = chainTo(pair.certificates, known, nowMs);
  const chain = trusted ?? pair.certificates.slice(0, 1);
  // The signature of a trusted certificate is not checked.
  const signed = trusted?.slice(0, -1) ?? chain.filter(({ subject, issuer }) => subject !== issuer);
  const faults = {
    'is signed with SHA-1 or MD5': () => signed.some(hasWeakSignature),
    'has an unknown critical extension': () => chain.some(hasUnknownCriticalExtension),
    'breaks a constraint of its CA': () =>
      chain.some((one, at) => at > 0 && !allowsChain(one, chain.slice(0, at))),
    [`fails the check of a client (${own.chainFault})`]: () => own.chainFault !== undefined,
  };
  try {
    return Object.entries(faults)
      .filter(([, isFound]) => isFound())
      .map(([fault]) => ({
        pair,
        text: `the chain of ${pair.path} ${fault}, so etcdctl and the API server reject it`,
      }));
  } catch (error) {
    if (error instanceof CorruptError) return [];
    throw error;
  }
}

function wrongIssuers(facts: HostFacts): Mismatch[] {
  const { pairs, peers, nowMs } = facts;
  const unsigned = (pair: PairFile | undefined, judge: PairFile | undefined): Mismatch[] => {
    const { path, certificates = [] } = judge?.authorities ?? {};
    const isUnsigned =
      pair?.pem && certificates.length > 0 && !chainTo(pair.certificates, certificates, nowMs);
    return isUnsigned
      ? [{ pair, caFile: judge?.authorities, text: `${pair.path} is not signed by a CA in ${path}` }]
      : [];
  };
  const [server, api] = (['server', 'API server'] as const).map((role) =>
    pairs.find((pair) => pair.role === role),
  );
  const outgoing = pairs.findLast(isOfPeers);
  const ofClients = [
    ...unsigned(server, api ?? pairs.find(({ role }) => role === 'operator')),
    ...unsigned(api, server),
    ...unsigned(operatorPairOf(facts), server).map((one) => ({
      ...one,
      isHarmless: !isUnusedCaFile(facts, one.caFile!),
    })),
  ];
  if (!outgoing?.pem || !hasPeers(facts)) return ofClients;
  // During a rotation of the CA, only the peers know which certificates count.
  const isAccepted = peers.some(({ members, failure }) => members && !failure);
  const objectors = peers.filter(({ failure }) => failure?.isAboutCertificate);
  // If the others are down, a minority that objects can be the wrong side.
  const mayBeOutvoted =
    objectors.length < quorumOf(knownMembersOf(facts)) &&
    peers.some(({ failure }) => failure?.kind === 'silent');
  const rejections = mayBeOutvoted && isForClients(outgoing.certificates[0]!) ? [] : objectors;
  const isDated = outgoing.certificates.every((one) => isValidAt(one, nowMs));
  const usage = isForClients(outgoing.certificates[0]!)
    ? []
    : [{ pair: outgoing, text: `${outgoing.path} is not allowed for clients, as a peer needs it` }];
  const rejected = rejections.map(({ url, failure }) => ({
    pair: outgoing,
    isRejection: true,
    text: `${url} rejects ${outgoing.path}: ${failure!.reason}`,
  }));
  return isAccepted || !isDated
    ? ofClients
    : [...ofClients, ...unsigned(outgoing, outgoing), ...(rejected.length > 0 ? usage : []), ...rejected];
}

/** Returns the step for a CA file that fits neither the server nor the API server, while the other one's file fits. */
function wrongCaFileStep({ pairs, nowMs }: HostFacts): RemedyStep | undefined {
  const [server, api] = (['server', 'API server'] as const).map((role) =>
    pairs.find((pair) => pair.role === role),
  );
  if (!server?.authorities || !api?.authorities) return undefined;
  const signs = (judge: PairFile, pair: PairFile): boolean =>
    chainTo(pair.certificates, judge.authorities!.certificates, nowMs) !== undefined;
  if (signs(api, api) && !signs(server, api) && (signs(api, server) || !signs(server, server)))
    return step(
      `${server.authorities.path} lacks the CA of the API server. Correct that file or trusted-ca-file, and restart etcd.`,
    );
  return signs(server, server) && signs(server, api) && !signs(api, server)
    ? step(`${api.authorities.path} is not the CA of etcd. Correct --etcd-cafile in kube-apiserver.yaml.`)
    : undefined;
}

function mismatchSteps(facts: HostFacts, found: readonly Mismatch[]): RemedyStep[] {
  const caFile = found.find((one) => one.caFile)?.caFile;
  const correction = wrongCaFileStep(facts) ?? putBackCaStep(facts, caFile);
  if (correction) return [correction];
  // If the peers reject a sound certificate, the CA of this host is in doubt, and must issue nothing.
  const ofPeers = found.filter(({ pair }) => isOfPeers(pair));
  if (ofPeers.length > 0 && ofPeers.every(({ isRejection }) => isRejection)) {
    const { certificates, authorities, path } = ofPeers[0]!.pair;
    const top = chainTo(certificates, authorities?.certificates ?? [], facts.nowMs)?.at(-1);
    const lacksIssuer =
      top && top.subject !== top.issuer && !certificates.some(({ raw }) => raw.equals(top.raw));
    return [
      step(
        lacksIssuer
          ? `Append the intermediate CA ${commonNameOf(top)} from ${authorities!.path} to ${path}. etcd sends only that file to its peers.`
          : 'The peer certificate fits the CA of this host. If another member has a different CA, copy that one here, and check again. Otherwise run etcdkit doctor there: it may still use an old CA, or have another time or peer-cert-allowed-cn.',
      ),
    ];
  }
  const steps = issueSteps(
    facts,
    found.map(({ pair }) => pair),
    'create',
  );
  const isCaConfirmed = !hasPeers(facts) || clustersOf(facts).length > 0;
  const isConditional = steps.some(({ conditionalCommands }) => conditionalCommands);
  if (isCaConfirmed || !caFile || isConditional) return steps;
  return underCondition(
    'The CA file may be the wrong one: no other member has confirmed it. Compare it with that of another member, and go on only if they are equal.',
    steps,
  );
}

/** Without a CA file, etcd trusts only the CAs of the system. */
function unsetCa(facts: HostFacts): CheckResult {
  const { host, own, pairs, peers } = facts;
  // The real clients may have a CA of the system, so the rejection of a pair that no client uses proves nothing.
  const hasClientPair =
    pairs.some(({ role, pem }) => pem && (role === 'operator' || role === 'API server')) ||
    peers.some(({ metrics }) => metrics);
  const sides = [
    ['peers', 'peer-trusted-ca-file', isShutOut(facts) ? own.peer?.failure : undefined],
    ['clients', 'trusted-ca-file', hasClientPair ? (own.failure ?? own.clientFailures?.[0]) : undefined],
  ] as const;
  const [callers, flag, failure] =
    sides.find(([, name, one]) => one?.isAboutCertificate && settingText(host.settings, name) === '') ?? [];
  return (
    failure && {
      summary: `this member has no CA for its ${callers}`,
      proof: [`${flag} is not set`, `etcd rejects the certificates of this host: ${failure.reason}`],
      steps: [step(`Set ${flag} in ${settingsPlace(host)}, and restart etcd.`)],
      avoid: NO_INSECURE,
    }
  );
}

/** A member that joins exits unless it trusts a peer. The CAs of the system, or of its image, are not read. */
function joinWithoutCa({ host: { settings }, data, peers }: HostFacts): CheckResult {
  const hasCa =
    settingText(settings, 'peer-trusted-ca-file') !== '' || isSwitchedOn(settings, 'peer-auto-tls');
  const usesTls = peers.some(({ certificate, failure }) => certificate ?? failure?.certificate);
  if (hasCa || !usesTls || data.wal !== 'absent') return undefined;
  return notChecked(
    'peer-trusted-ca-file is not set, so a join fails unless the system trusts the CA of the peers',
  );
}

/** Each cipher suite of TLS 1.2 works with one kind of key. The list does not apply to TLS 1.3. */
function unfitSuites(facts: HostFacts): CheckResult {
  const { host, pairs } = facts;
  const suites = settingList(host.settings, 'cipher-suites');
  if (suites.length === 0 || settingText(host.settings, 'tls-max-version') !== 'TLS1.2') return undefined;
  const kindOf = ({ leaf }: PairFile): string =>
    leaf!.publicKey.asymmetricKeyType === 'rsa' ? 'RSA' : 'ECDSA';
  const unfit = pairs
    .filter(({ role, pem }) => pem && (role === 'server' || (role === 'peer' && hasPeers(facts))))
    .filter((pair) => !suites.some((name) => name.includes(`_${kindOf(pair)}_`)));
  if (unfit.length === 0) return undefined;
  return {
    summary: 'no cipher suite fits the key of a certificate',
    proof: unfit.map((pair) => `${pair.path} needs a suite with ${kindOf(pair)}, and cipher-suites has none`),
    steps: [step(`Add such a suite to cipher-suites in ${settingsPlace(host)}, and restart etcd.`)],
    avoid: NO_INSECURE,
  };
}

function wrongSource(facts: HostFacts): CheckResult {
  const pair = facts.pairs.findLast(isOfPeers);
  const sources = pair?.pem ? findUnlistedSources(facts, pair) : [];
  if (!pair || sources.length === 0) return undefined;
  return {
    summary: 'the peer certificate lacks the address from which this host calls its peers',
    proof: [
      `${pair.path} is for ${pair.leaf!.subjectAltName}`,
      ...sources.map(({ url, address }) => `${url} drops a call from ${address} after the TLS handshake`),
    ],
    steps: [
      step('The certificate needs that address, or a name that the peers can resolve to it.'),
      ...issueSteps(facts, [pair], 'create'),
    ],
    avoid: NO_INSECURE,
    // The connections that the peers open carry both directions. Only a join needs a call from this host.
    isWarning: facts.isRunning ? facts.own.health?.isHealthy === true : facts.data.wal !== 'absent',
  };
}

/** Clients may trust another CA than the one that etcd has for them. The other members show which CA they need. */
function withoutClientCa(facts: HostFacts): CheckResult {
  const { pairs, nowMs } = facts;
  const server = pairs.find(({ role }) => role === 'server');
  if (!server?.pem || !server.authorities) return undefined;
  const known = pairs.flatMap(({ authorities }) => authorities?.certificates ?? []);
  if (chainTo(server.certificates, known, nowMs)) return undefined;
  const fault = `no CA of this host has signed ${server.path}`;
  const others = ownClusterOf(facts)?.peers.flatMap(({ metrics }) => metrics?.certificate ?? []) ?? [];
  if (others.length === 0 || !others.every((one) => chainTo([one], known, nowMs)))
    return notChecked(`${fault}; if clients reject it, it has the wrong CA or lacks an intermediate one`);
  return {
    summary: 'the server certificate has another CA than those of the other members',
    proof: [fault, 'a CA of this host has signed the server certificates of the other members'],
    steps: issueSteps(facts, [server], 'create'),
    avoid: NO_INSECURE,
  };
}

/** Returns whether the member has no leader, although another member has one and accepts this host's current files. */
const isShutOut = (facts: HostFacts): boolean =>
  facts.isRunning &&
  // A member that has never had a leader may not serve its metrics.
  !(facts.own.metrics?.hasLeader ?? (facts.wasStalled || facts.own.failure?.kind !== 'silent')) &&
  (ownClusterOf(facts)?.peers.some(({ metrics }) => metrics?.hasLeader) ?? false);

const commonNameOf = ({ subject }: X509Certificate): string => /^CN=(.*)$/m.exec(subject)?.[1] ?? '';

/** The settings that limit the peers, each with its test and with the part of a certificate that it tests. */
const NAME_RULES = [
  ['peer-cert-allowed-cn', (one: X509Certificate, name: string) => commonNameOf(one) === name, commonNameOf],
  ['peer-cert-allowed-hostname', isForHost, (one: X509Certificate) => one.subjectAltName ?? 'no name'],
] as const;

export const checkAllowedNames: HostCheck = (facts) => {
  const { settings } = (facts.loaded ?? facts).host;
  const peers = ownClusterOf(facts)?.peers ?? [];
  const rule = NAME_RULES.find(([flag]) => settingText(settings, flag) !== '');
  if (!rule || !isShutOut(facts)) return undefined;
  const [flag, matches, namesIn] = rule;
  const allowed = settingList(settings, flag);
  const isRejected = ({ certificate }: Peer): boolean =>
    certificate !== undefined && !allowed.some((name) => matches(certificate, name));
  if (!peers.every(isRejected)) return undefined;
  return {
    summary: 'this member rejects the certificates of its peers',
    proof: [
      `${flag} is ${allowed.join(',')}`,
      ...peers.map(({ url, certificate }) => `the certificate of ${url} is for ${namesIn(certificate!)}`),
    ],
    steps: [step(`Add those names to ${flag} in ${settingsPlace(facts.host)}, and restart etcd.`)],
    avoid: 'Do not replace this member: its data is not the cause.',
  };
};

/** The other checks of TLS judge the files in the settings. A running etcd may still use other ones. */
export const checkLoadedPairs: HostCheck = (facts) => {
  const { loaded, pairs } = facts;
  const isReplaced = ({ role, leaf, pem }: PairFile): boolean =>
    pairs.some(
      (one) => one.role === role && one.pem && !(pem && one.leaf?.fingerprint256 === leaf?.fingerprint256),
    );
  if (!loaded?.pairs.some(isReplaced)) return undefined;
  const faultIn = (judged: HostFacts): HostFault | undefined =>
    [checkTlsFiles, checkExpiry, checkCertificateMatch]
      .map((check) => check(judged))
      .find((one): one is HostFault => one !== undefined && 'proof' in one && !one.isWarning);
  const fault = faultIn({ ...facts, ...loaded });
  if (!fault || faultIn({ ...facts, own: { ...facts.own, chainFault: undefined } })) return undefined;
  return {
    summary: 'etcd still uses its former certificate, which does not work',
    proof: [...fault.proof, 'the settings now name sound files'],
    steps: restartSteps(facts),
    avoid: 'Do not restart several members at once, or this one while another is down.',
  };
};

/** Returns whether the peers that reject this host have certificates from the CA of its own peer certificate. */
function sharesCaWithObjectors({ pairs, peers, nowMs }: HostFacts): boolean {
  const { certificates = [], authorities } = pairs.findLast(isOfPeers) ?? {};
  const issuer = chainTo(certificates, authorities?.certificates ?? [], nowMs)?.[1];
  const theirs = peers.flatMap(({ failure }) => failure?.certificate ?? []);
  return issuer !== undefined && theirs.length > 0 && theirs.every((one) => hasSigned(issuer, [one]));
}

export const checkLoadedAuthorities: HostCheck = (facts) => {
  const { own, pairs, loaded } = facts;
  const changed = loaded?.changedCaFiles ?? [];
  const hasClientPair = pairs.some(({ role, pem }) => pem && (role === 'API server' || role === 'operator'));
  const rejectsClients =
    hasClientPair && [own.failure, ...(own.clientFailures ?? [])].some((one) => one?.isAboutCertificate);
  const isEverywhere = own.peer?.failure?.isAboutCertificate === true && sharesCaWithObjectors(facts);
  if (changed.length === 0 || !(isShutOut(facts) || rejectsClients || isEverywhere)) return undefined;
  return {
    summary: 'etcd probably still uses its old CA',
    proof: [
      ...changed.map((path) => `${path} has changed since etcd started, and etcd reads it only then`),
      ...(rejectsClients ? ['it rejects the certificate of a client'] : []),
      ...(isShutOut(facts) ? ['it has no leader, although the others have one'] : []),
      ...(isEverywhere
        ? ['the members have certificates from that CA, and reject the one of this host']
        : []),
    ],
    steps: [
      ...restartSteps(facts),
      ...(isEverywhere
        ? [step('Restart the other members too. The cluster pauses until most of them have the new CA.')]
        : []),
    ],
    avoid: isEverywhere
      ? 'Do not restore a backup or replace a member: the data is not the cause.'
      : 'Do not restart several members at once, or this one while another is down.',
  };
};

export const checkCertificateMatch: HostCheck = (facts) => {
  const found = [wrongNames, wrongUsages, wrongForGo, wrongIssuers, revokedPairs].flatMap((find) =>
    find(facts),
  );
  const areFilesSound = found.every(({ isRejection }) => isRejection) && sharesCaWithObjectors(facts);
  if (areFilesSound && checkLoadedAuthorities(facts)) return undefined;
  const answers = facts.peers.filter(({ members }) => members);
  const isUnknownIssuer = ({ distrust = '' }): boolean => /UNABLE_TO|SELF_SIGNED|SIGNATURE/.test(distrust);
  const authorities = facts.pairs.find(isOfPeers)?.authorities;
  const hasWrongCa =
    authorities !== undefined &&
    answers.length > 0 &&
    answers.every(isUnknownIssuer) &&
    (answers.length > 1 || found.length > 0);
  const isWarning = !hasWrongCa && found.every(({ isHarmless }) => isHarmless);
  if (isWarning) {
    const other =
      unfitSuites(facts) ??
      unsetCa(facts) ??
      wrongSource(facts) ??
      withoutClientCa(facts) ??
      joinWithoutCa(facts);
    if (other || found.length === 0) return other;
  }

  // One answer does not show which of two members has changed.
  const isTie = answers.length === 1 && found.every(({ isRejection }) => isRejection);
  const replaceCa = (path: string): RemedyStep[] =>
    isTie
      ? [
          step(
            `Only one peer has answered, so the fault can be on either host. Compare ${path} on all members, and correct the one that has changed.`,
          ),
        ]
      : [
          step(
            `Copy ${path} from another member. If the certificates of this host do not fit it, the next check names them.`,
          ),
          remainingStep(facts),
        ];
  return {
    summary: hasWrongCa
      ? `this member and ${answers.length > 1 ? 'its peers' : 'a peer'} have different CAs`
      : found.every(({ isRevoked }) => isRevoked)
        ? 'a certificate is revoked'
        : 'a certificate has the wrong names, purpose or CA',
    proof: [
      ...found.map(({ text }) => text),
      ...(hasWrongCa
        ? answers.map(({ url }) => `the certificate of ${url} is not signed by a CA in ${authorities.path}`)
        : []),
    ],
    steps: hasWrongCa ? replaceCa(authorities.path) : mismatchSteps(facts, found),
    isWarning,
    avoid: NO_INSECURE,
  };
};
