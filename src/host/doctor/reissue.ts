/** Determines the names that the certificates of a host need, and builds the steps that issue them again. */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { basename, dirname, join, relative } from 'node:path';
import { argument, sh, type ShellText } from '../../bytes/text/shell.ts';
import { addressesOf, dnsNamesOf, isForHost } from '../../format/tls/names.ts';
import type { CertificateFile, PairFile } from '../certificates.ts';
import { isRancher } from '../host.ts';
import { hostOfUrl, PKI } from '../readers/static-pod.ts';
import type { ServeFlag } from '../settings/flags.ts';
import { isSwitchedOn, settingList } from '../settings/launch.ts';
import { hasPeers, knownMembersOf, ownIdOf, ownNameOf } from './cluster.ts';
import type { HostFacts } from './facts.ts';
import { advertisedUrlsOf, movedUrlsOf } from './listeners.ts';
import { isUnspecified } from './machine.ts';
import { urlsOf } from './peers.ts';
import type { PeerAnswer } from './probes.ts';
import {
  newPeerUrls,
  type RemedyStep,
  restartSteps,
  settingsPlace,
  startSteps,
  step,
  underCondition,
} from './remedies.ts';

const LOOPBACK_NAMES = ['localhost', '127.0.0.1', '0:0:0:0:0:0:0:1'];
const SKIP_FLAGS = [
  'peer-skip-client-san-verification',
  'experimental-peer-skip-client-san-verification',
] as const;

/** The name of each pair's files in kubeadm, and its name in kubeadm's commands. */
const KUBEADM_PAIRS: Readonly<Record<PairFile['role'], readonly [file: string, name: string]>> = {
  server: ['server', 'etcd-server'],
  gateway: ['healthcheck-client', 'etcd-healthcheck-client'],
  peer: ['peer', 'etcd-peer'],
  'peer client': ['peer', 'etcd-peer'],
  operator: ['healthcheck-client', 'etcd-healthcheck-client'],
  'API server': ['apiserver-etcd-client', 'apiserver-etcd-client'],
};

/** Returns whether kubeadm writes both files of the pair. Any other file may belong to another program. */
export function isOfKubeadm({ role, path, keyPath }: PairFile): boolean {
  const [file] = KUBEADM_PAIRS[role];
  return basename(path) === `${file}.crt` && keyPath === path.replace(/crt$/, 'key');
}

/** Returns the peer URLs that lead to this host. The cluster can still have those of an old address, or of copied data. */
function currentPeerUrls(facts: HostFacts): string[] {
  const { host, registered, ownUrls } = facts;
  const known =
    knownMembersOf(facts).find(({ id }) => id === ownIdOf(facts))?.peerUrls ?? newPeerUrls(facts, ownUrls);
  const advertised = advertisedUrlsOf(facts);
  if (advertised.length === 0) return known;
  const own = facts.pairs.find(({ role }) => role === 'peer')?.leaf;
  const reached = registered.flatMap(({ url, certificate }) =>
    own && certificate?.raw.equals(own.raw) ? url : [],
  );
  const local = [
    ...advertised,
    ...settingList(host.settings, 'listen-peer-urls'),
    ...movedUrlsOf(facts, known),
    ...reached,
  ];
  return known.some((url) => local.includes(url)) ? known : advertised;
}

/** Returns the advertised client URLs that name the host of another member, as after a copy of its settings. */
export function findMisdirectedUrls(facts: HostFacts): string[] {
  const listOf = (flag: ServeFlag): string[] => settingList(facts.host.settings, flag);
  const own = [...currentPeerUrls(facts), ...listOf('listen-client-urls')].map(hostOfUrl);
  const others = urlsOf(knownMembersOf(facts).filter(({ id }) => id !== ownIdOf(facts)))
    .map(hostOfUrl)
    .filter((host) => !own.includes(host) && !LOOPBACK_NAMES.includes(host));
  return listOf('advertise-client-urls').filter((url) => others.includes(hostOfUrl(url)));
}

/** Returns the hosts for which the certificate of a pair must be valid. */
export function calledHostsOf(facts: HostFacts, { role }: PairFile): string[] {
  const misdirected = findMisdirectedUrls(facts);
  const urlsByRole = {
    server: [
      ...settingList(facts.host.settings, 'advertise-client-urls').filter(
        (url) => !misdirected.includes(url),
      ),
      ...(facts.machine?.clientUrls ?? []),
    ],
    peer: hasPeers(facts) ? currentPeerUrls(facts) : [],
  };
  const urls = role === 'server' || role === 'peer' ? urlsByRole[role] : [];
  const hosts = urls.filter((url) => url.startsWith('https:') && URL.canParse(url)).map(hostOfUrl);
  return [...new Set(hosts)].filter((host) => !isUnspecified(host));
}

/**
 * Returns the peers that drop a call after the handshake, from an address that the certificate lacks. etcd checks that
 * address, and waits for DNS if the certificate has names (client/pkg/transport/listener_tls.go).
 */
export function findUnlistedSources(
  facts: HostFacts,
  { role, leaf }: PairFile,
): Array<{ url: string; address: string }> {
  const { host, peers, pairs, ledMembers } = facts;
  const outgoing = pairs.some((one) => one.role === 'peer client') ? 'peer client' : 'peer';
  const isSkipped = SKIP_FLAGS.some((flag) => isSwitchedOn(host.settings, flag));
  if (role !== outgoing || !leaf?.subjectAltName || isSkipped) return [];
  const reliesOnDns = addressesOf(leaf).every((one) => LOOPBACK_NAMES.includes(one));
  return peers.flatMap(({ url, failure }) => {
    const address = failure?.sourceAddress;
    if (address === undefined || isForHost(leaf, address)) return [];
    // A member that is still starting completes the handshake too, and then waits.
    const mayBeStarting = failure!.kind === 'silent' && reliesOnDns && !urlsOf(ledMembers).includes(url);
    return mayBeStarting || facts.wasStalled ? [] : { url, address };
  });
}

/** Returns kubeadm's `certificatesDir` as a path of the host, unless it is the default. */
function customCertDirOf({ host: { root } }: HostFacts, { role, path }: PairFile): string | undefined {
  const directory = role === 'API server' ? dirname(path) : dirname(dirname(path));
  return directory === root.resolve(dirname(PKI)) ? undefined : join('/', relative(root.path, directory));
}

function certDirFlag(facts: HostFacts, pair: PairFile): ShellText {
  const directory = customCertDirOf(facts, pair);
  return directory === undefined ? sh`` : sh` --cert-dir ${argument(directory)}`;
}

/** Without a configuration, kubeadm issues a certificate only for the host name and the address of the default route. */
function kubeadmConfigOf(facts: HostFacts, pair: PairFile): ShellText {
  const [url = ''] = settingList(facts.host.settings, 'initial-advertise-peer-urls');
  const [address, name, { leaf, role }] = [hostOfUrl(url), ownNameOf(facts), pair];
  // The names of another host's certificate are not kept.
  const isOwn = leaf && [address, name].some((one) => isForHost(leaf, one));
  const kept = isOwn ? [...dnsNamesOf(leaf), ...addressesOf(leaf)] : [];
  const isUsable = isIP(address) > 0 && !address.startsWith('127.');
  const implied = [...LOOPBACK_NAMES, name, ...(isUsable ? [address] : [])];
  const sources = findUnlistedSources(facts, pair).map((one) => one.address);
  const names = [...new Set([...calledHostsOf(facts, pair), ...sources, ...kept])].filter(
    (one) => !implied.includes(one),
  );
  if (!isUsable && names.length === 0) return certDirFlag(facts, pair);
  const documents = [
    {
      kind: 'InitConfiguration',
      ...(isUsable && { localAPIEndpoint: { advertiseAddress: address } }),
      nodeRegistration: { name },
    },
    {
      kind: 'ClusterConfiguration',
      certificatesDir: customCertDirOf(facts, pair),
      etcd: { local: { [role === 'server' ? 'serverCertSANs' : 'peerCertSANs']: names } },
    },
  ].map((one) => argument(JSON.stringify({ apiVersion: 'kubeadm.k8s.io/v1beta3', ...one })));
  return sh` --config <(printf '%s\\n' ${documents[0]!} --- ${documents[1]!})`;
}

/** Returns the place that has a copy of a lost file of the CA. */
export const copySourceOf = (facts: HostFacts): string =>
  hasPeers(facts) ? 'another member' : 'a backup of this host, or from a client';

export const hasSigned = (
  { publicKey }: X509Certificate,
  certificates: readonly X509Certificate[],
): boolean => certificates.some((one) => one.verify(publicKey));

const ownCertificatesOf = ({ pairs }: HostFacts): X509Certificate[] =>
  pairs.flatMap(({ certificates }) => certificates);

const certificatesIn = (answers: readonly PeerAnswer[]): X509Certificate[] =>
  answers.flatMap(({ certificate, failure }) => certificate ?? failure?.certificate ?? []);

/** Returns whether a CA file has signed no certificate of this host or its peers. That file has then changed, and not they. */
export function isUnusedCaFile(facts: HostFacts, { certificates, isHidden }: CertificateFile): boolean {
  const known = [...ownCertificatesOf(facts), ...certificatesIn([...facts.peers, ...facts.guessed])];
  return !isHidden && known.length > 0 && !certificates.some((one) => hasSigned(one, known));
}

/** Returns the step for an unused CA file, unless kubeadm has a key for it. */
export function putBackCaStep(facts: HostFacts, file: CertificateFile | undefined): RemedyStep | undefined {
  if (!file || facts.signingCa || !isUnusedCaFile(facts, file)) return undefined;
  return step(
    `${file.path} has signed no certificate of this host, so it is probably the wrong file. Copy the right one from ${copySourceOf(facts)}, and keep every key. Only if the CA has changed on purpose, issue all certificates from the new one.`,
  );
}

/** Returns whether the pairs would move to a CA that their peers or clients may not trust, as during a rotation. */
function changesCa(facts: HostFacts, pairs: readonly PairFile[]): boolean {
  const { signingCa } = facts;
  if (!signingCa || pairs.every(({ certificates }) => hasSigned(signingCa, certificates))) return false;
  const inUse = [certificatesIn(facts.peers), ownCertificatesOf(facts)].find(({ length }) => length > 0);
  return inUse !== undefined && !hasSigned(signingCa, [...inUse, ...certificatesIn(facts.guessed)]);
}

/** Returns the steps that issue the pairs again. `renew` keeps the names of a certificate, and `create` takes them from the host. */
export function issueSteps(
  facts: HostFacts,
  pairs: readonly PairFile[],
  how: 'renew' | 'create',
): RemedyStep[] {
  const { kind, service, clients } = facts.host;
  const isOfShell = ({ role, path }: PairFile): boolean =>
    role === 'operator' && clients.find(({ certFile }) => certFile === path)?.isGiven === true;
  if (pairs.length > 0 && pairs.every(isOfShell))
    return [step('Correct or unset ETCDCTL_CERT and ETCDCTL_KEY, which name that pair.')];
  const restart = facts.isRunning ? [] : restartSteps(facts);
  const reload = facts.isRunning && !facts.isStartDeferred ? '. A running etcd loads them by itself' : '';
  // A new peer pair lets etcd join and open its client port. It exits if the server pair is missing at that moment.
  const ordered = pairs.toSorted((a, b) => Number(b.role === 'server') - Number(a.role === 'server'));
  const unique = [...new Map(ordered.map((pair) => [pair.path, pair])).values()];
  if (isRancher(facts.host))
    return [
      step(
        'Issue the certificates again',
        ...service!.stop.slice(0, 1),
        sh`${argument(kind)} certificate rotate --service etcd`,
      ),
      ...startSteps(facts),
    ];
  const names = unique.map(({ role }) => KUBEADM_PAIRS[role][1]);
  const foreign = kind === 'kubeadm' ? pairs.find((pair) => !isOfKubeadm(pair)) : undefined;
  if (foreign) {
    const [file] = KUBEADM_PAIRS[foreign.role];
    const place = foreign.role === 'API server' ? 'kube-apiserver.yaml' : settingsPlace(facts.host);
    return [
      step(
        `${place} names ${foreign.path} with the key ${foreign.keyPath}, where kubeadm has ${file}.crt and ${file}.key. Correct those flags. Only if they are intended, issue that pair again from the CA of etcd.`,
      ),
    ];
  }
  if (kind !== 'kubeadm') {
    const files = unique.map(({ path }) => path).join(' and ');
    const issue = `${files} again from the CA of the cluster${reload}.`;
    const correction = `If a path is wrong, correct it in ${settingsPlace(facts.host)}, and check again.`;
    return [step(how === 'create' ? `${correction} Otherwise issue ${issue}` : `Issue ${issue}`), ...restart];
  }
  const correction = putBackCaStep(facts, pairs[0]?.authorities);
  if (correction) return [correction];
  // kubeadm would use the CA and the files of this machine.
  if (facts.host.root.isForeign && how === 'create')
    return [
      step('Start that host, and run etcdkit doctor there for the commands that issue the certificates.'),
    ];
  const commands = unique.flatMap(({ path, keyPath }, at) =>
    how === 'renew'
      ? sh`kubeadm certs renew ${argument(names[at]!)}${certDirFlag(facts, unique[at]!)}`
      : [
          sh`for file in ${argument(path)} ${argument(keyPath)}; do test ! -e "$file" || mv -b "$file" "$file.old"; done`,
          // A running etcd needs the old pair back if kubeadm fails.
          sh`kubeadm init phase certs ${argument(names[at]!)}${kubeadmConfigOf(facts, unique[at]!)} || { for file in ${argument(path)} ${argument(keyPath)}; do mv "$file.old" "$file"; done; false; }`,
        ],
  );
  const api = unique.some(({ role }) => role === 'API server')
    ? [step('If the API server still fails, restart it.')]
    : [];
  const external = facts.signingCa
    ? []
    : [
        step(
          `kubeadm needs a ca.key that fits the first certificate in the ca.crt of etcd, and this host has none. If the key fits a later one, put that first. Otherwise copy the key from ${hasPeers(facts) ? 'another member' : 'a backup of this host'}, and keep any present ca.key under another name. If the CA is external, issue the files there instead.`,
        ),
      ];
  const steps = [...external, step(`Issue the certificates again${reload}`, ...commands), ...restart, ...api];
  if (!changesCa(facts, unique)) return steps;
  return underCondition(
    `kubeadm would sign with ca.key, which has not signed the certificates in use. If that CA is wrong, copy ca.crt and ca.key from ${hasPeers(facts) ? 'another member' : 'a backup of this host'} instead. Go on only if every member and API server has it, and has restarted since.`,
    steps,
  );
}
