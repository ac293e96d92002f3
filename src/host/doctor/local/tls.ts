/** Checks that the certificates load, that their dates are valid, and that the members and their clients accept them. */
import { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { isFile, isReadDenied } from '../../../base/fs/directory.ts';
import { isForHost } from '../../../format/tls/names.ts';
import { chainTo, isForClients, isForServers, isValidAt, type PairFile } from '../../certificates.ts';
import { type Host, settingPath } from '../../host.ts';
import { listensForPeersAt } from '../../listeners.ts';
import { isUnspecified } from '../../machine.ts';
import { startTimeOf } from '../../processes.ts';
import { hostOfUrl, PKI, podManifestOf } from '../../readers/static-pod.ts';
import { isSwitchedOn, settingList, settingText } from '../../settings/launch.ts';
import type { LocalFix } from '../facts.ts';
import type { Observation } from '../gather/observation.ts';
import { describeDistrust } from '../gather/probes.ts';
import { type LocalCheck, warningIf } from './check.ts';

const WARNING_MS = 30 * 24 * 3_600_000;
/** etcd logs a warning above this. */
const SKEW_MS_MAX = 1000;

/** The files that `kubeadm certs renew all` writes. The first two lists are relative to its certificate directory. */
const KUBEADM = {
  ofEtcd: ['etcd/server.crt', 'etcd/peer.crt', 'etcd/healthcheck-client.crt', 'apiserver-etcd-client.crt'],
  ofControlPlane: ['apiserver.crt', 'apiserver-kubelet-client.crt', 'front-proxy-client.crt'],
  kubeconfigs: ['admin', 'super-admin', 'controller-manager', 'scheduler'].map(
    (name) => `/etc/kubernetes/${name}.conf`,
  ),
  restarted: ['kube-apiserver.yaml', 'kube-controller-manager.yaml', 'kube-scheduler.yaml'],
};

const isOfPeers = ({ role }: PairFile): boolean => role === 'peer' || role === 'peer client';
const pairOf = ({ pairs }: Observation, role: PairFile['role']): PairFile | undefined =>
  pairs.find((one) => one.role === role);

const hasPeers = ({ peers, data }: Observation): boolean =>
  peers.length > 0 || (data.schema?.members.length ?? 0) > 1;

/** Returns whether the members and their gRPC clients work even if the pair is rejected. */
const isIdle = (pair: PairFile, seen: Observation): boolean =>
  pair.role === 'operator' || pair.role === 'gateway' || (isOfPeers(pair) && !hasPeers(seen));

/** Returns a sentence for each side that listens with TLS, and has neither a key pair nor `auto-tls`. */
function listUnsetPairs({ settings }: Host): string[] {
  const sides = [
    ['listen-client-urls', 'cert-file', 'auto-tls'],
    ['listen-peer-urls', 'peer-cert-file', 'peer-auto-tls'],
  ] as const;
  return sides.flatMap(([urls, file, automatic]) => {
    const url = settingList(settings, urls).find((one) => one.startsWith('https:'));
    const isSet = settingText(settings, file) !== '' || isSwitchedOn(settings, automatic);
    return url === undefined || isSet ? [] : `it listens on ${url}, but ${file} is not set`;
  });
}

export const checkTlsFiles: LocalCheck = (seen) => {
  const faults = seen.pairs.flatMap((pair) => {
    const { path, keyPath, problem, authorities } = pair;
    const isEmpty = authorities?.certificates.length === 0 && !authorities.isHidden;
    const caProblem = authorities?.problem ?? (isEmpty ? 'it has no certificate in PEM format' : undefined);
    const line = (text: string, paths: string[]): string =>
      paths.some((one) => one && text.includes(one))
        ? text
        : `${paths.filter(Boolean).join(' with ')}: ${text}`;
    if (problem !== undefined) return { pair, line: line(problem, [path, keyPath]), isOfCa: false };
    return caProblem === undefined ? [] : { pair, line: line(caProblem, [authorities!.path]), isOfCa: true };
  });
  const unset = listUnsetPairs(seen.host);
  const needed = faults.filter(({ pair }) => pair.role !== 'operator');
  // etcd reads a key pair at each connection, and a CA file only at its start.
  const isLatent = needed.every(({ pair, isOfCa }) => isOfCa && pair.role !== 'API server');
  const level = needed.length + unset.length === 0 ? 'warning' : isLatent ? 'latent' : 'cause';
  return { proof: [...unset, ...faults.map(({ line }) => line)], level };
};

interface DatedCertificate {
  /** The file that holds the certificate. */
  path: string;
  certificate: X509Certificate;
  isAuthority: boolean;
  isIdle: boolean;
}

/** Returns kubeadm's `certificatesDir`, as a path on this machine. */
function certDirOf(host: Host): string {
  const peer = settingPath(host, 'peer-cert-file');
  return peer?.endsWith('/etcd/peer.crt') ? join(peer, '../..') : host.root.resolve(dirname(PKI));
}

/** Returns the certificate in a PEM file or in a kubeconfig, or undefined if there is none or it is hidden. */
function readCertificate({ root }: Host, path: string): X509Certificate | undefined {
  const text = isReadDenied(path) ? '' : (root.read(path) ?? '');
  const embedded = /^\s*client-certificate-data: *(\S+)/m.exec(text)?.[1];
  try {
    return new X509Certificate(embedded === undefined ? text : Buffer.from(embedded, 'base64'));
  } catch {
    return undefined;
  }
}

const controlPlaneFilesOf = (host: Host): string[] => [
  ...KUBEADM.ofControlPlane.map((name) => join(certDirOf(host), name)),
  ...KUBEADM.kubeconfigs.map((path) => host.root.resolve(path)),
];

/** Returns each certificate on which etcd or the control plane of kubeadm depends. An unused one in a CA file does not count. */
function listCertificates(seen: Observation): DatedCertificate[] {
  const { host, pairs, nowMs } = seen;
  const ofPairs = pairs.flatMap((pair) => {
    const { certificates, authorities } = pair;
    const chain = chainTo(certificates, authorities?.certificates ?? [], nowMs) ?? certificates.slice(0, 1);
    return chain.map((certificate, at) => ({
      path: certificates.includes(certificate) ? pair.path : authorities!.path,
      certificate,
      isAuthority: at > 0,
      isIdle: isIdle(pair, seen),
    }));
  });
  if (host.kind !== 'kubeadm') return ofPairs;
  const authorities = ['ca.crt', 'front-proxy-ca.crt'].map((name) => join(certDirOf(host), name));
  const ofControlPlane = [...controlPlaneFilesOf(host), ...authorities].flatMap((path) => {
    const certificate = readCertificate(host, path);
    return certificate ? { path, certificate, isAuthority: authorities.includes(path), isIdle: false } : [];
  });
  return [...ofPairs, ...ofControlPlane];
}

/** Returns one line for the files that have the same text, which is usual for kubeadm. */
function groupedLines(
  found: readonly DatedCertificate[],
  describe: (one: X509Certificate) => string,
): string[] {
  const groups = new Map<string, Set<string>>();
  for (const { path, certificate, isAuthority } of found) {
    const text = describe(certificate);
    groups.getOrInsert(text, new Set()).add(isAuthority ? `the CA in ${path}` : path);
  }
  return Array.from(groups, ([text, paths]) => `${text}: ${[...paths].join(', ')}`);
}

const dateText = (date: string | number): string => `${new Date(date).toISOString().slice(0, 16)}Z`;

/** kubeadm renews only its own files, and needs the key of their CA. */
function renewFix({ host }: Observation, invalid: readonly DatedCertificate[]): LocalFix | undefined {
  const certDir = certDirOf(host);
  const renewed = [...KUBEADM.ofEtcd.map((name) => join(certDir, name)), ...controlPlaneFilesOf(host)];
  const canRenew = invalid.every(({ path, isAuthority }) => renewed.includes(path) && !isAuthority);
  if (host.kind !== 'kubeadm' || host.root.isForeign || !canRenew || !isFile(join(certDir, 'etcd/ca.key')))
    return undefined;
  const directory = dirname(host.root.resolve(podManifestOf(host.root)));
  const manifests = KUBEADM.restarted.map((name) => join(directory, name)).filter(isFile);
  const onHost = join('/', relative(host.root.path, certDir));
  return { kind: 'renew', manifests, certDir: onHost === dirname(PKI) ? undefined : onHost };
}

export const checkExpiry: LocalCheck = (seen) => {
  const { nowMs } = seen;
  const invalid = listCertificates(seen).filter(({ certificate }) => !isValidAt(certificate, nowMs));
  if (invalid.length === 0) return undefined;
  const lines = groupedLines(invalid, ({ validFrom, validTo }) =>
    Date.parse(validFrom) > nowMs
      ? `valid only from ${dateText(validFrom)}`
      : `expired at ${dateText(validTo)}`,
  );
  return {
    proof: [...lines, `the clock of this host shows ${dateText(nowMs)}`],
    fix: renewFix(seen, invalid),
    level: warningIf(invalid.every((one) => one.isIdle)),
  };
};

export const checkComingExpiry: LocalCheck = (seen) => {
  const isExpiring = ({ certificate }: DatedCertificate): boolean =>
    isValidAt(certificate, seen.nowMs) && !isValidAt(certificate, seen.nowMs + WARNING_MS);
  const found = listCertificates(seen).filter(isExpiring);
  return { proof: groupedLines(found, ({ validTo }) => `valid until ${dateText(validTo)}`) };
};

/** A wrong clock is a cause if it alone makes the certificates invalid. Issuing them again would spoil them. */
export const checkClocks: LocalCheck = (seen) => {
  const { answers, nowMs } = seen;
  const skewed = answers.filter(({ skewMs = 0 }) => Math.abs(skewMs) > SKEW_MS_MAX);
  if (skewed.length === 0) return undefined;
  const areValidAt = (timeMs: number): boolean =>
    listCertificates(seen).every((one) => one.isIdle || isValidAt(one.certificate, timeMs));
  const isCause = !areValidAt(nowMs) && skewed.every(({ skewMs }) => areValidAt(nowMs + skewMs!));
  const proof = skewed.map(({ url, skewMs }) => {
    const seconds = (Math.abs(skewMs!) / 1000).toFixed(1);
    return `the clock at ${url} is at least ${seconds} s ${skewMs! > 0 ? 'ahead of' : 'behind'} this one`;
  });
  return { proof, level: isCause ? 'cause' : undefined };
};

/** Returns a line for a certificate that is valid for none of the URLs of one kind of caller. */
function listWrongNames(seen: Observation): string[] {
  const { host, machine, ownUrls } = seen;
  const peerUrls = hasPeers(seen) ? ownUrls.filter((url) => listensForPeersAt(seen, url)) : [];
  const callers = [
    ['server', 'the API server calls', machine?.clientUrls ?? []],
    ['server', 'its clients call', settingList(host.settings, 'advertise-client-urls')],
    ['peer', 'its peers call', peerUrls],
  ] as const;
  return callers.flatMap(([role, caller, urls]) => {
    const { path, certificates: [leaf] = [] } = pairOf(seen, role) ?? {};
    const names = urls
      .filter((url) => url.startsWith('https:'))
      .map(hostOfUrl)
      .filter((name) => !isUnspecified(name));
    const isWrong = leaf && names.length > 0 && !names.some((name) => isForHost(leaf, name));
    return isWrong
      ? `${path} is for ${leaf.subjectAltName ?? 'no name'}, but ${caller} ${names.join(', ')}`
      : [];
  });
}

function listWrongIssuers(seen: Observation): string[] {
  const [server, apiServer] = [pairOf(seen, 'server'), pairOf(seen, 'API server')];
  // During a rotation of the CA, only the peers know which certificates count.
  const isAccepted = seen.answers.some(({ members, failure }) => members && !failure);
  const outgoing = hasPeers(seen) && !isAccepted ? seen.pairs.findLast(isOfPeers) : undefined;
  const uses = [
    [server, apiServer ?? pairOf(seen, 'operator'), isForServers, 'servers'],
    [apiServer, server, isForClients, 'clients'],
    [outgoing, outgoing, isForClients, 'clients'],
  ] as const;
  return uses.flatMap(([pair, judge, isAllowed, side]) => {
    if (!pair?.pem) return [];
    if (!isAllowed(pair.certificates[0]!)) return `${pair.path} is not allowed for ${side}`;
    const { path, certificates = [] } = judge?.authorities ?? {};
    const isUnsigned = certificates.length > 0 && !chainTo(pair.certificates, certificates, seen.nowMs);
    return isUnsigned ? `${pair.path} is not signed by a CA in ${path}` : [];
  });
}

/** Returns the errors of the handshakes that fail although the files show no fault. */
function listRejections(seen: Observation): string[] {
  const { own, answers, peers } = seen;
  const lines: string[] = [];
  // Without the pair of a real client, a rejection says nothing about those.
  const client = pairOf(seen, 'API server') ?? pairOf(seen, 'operator');
  if (client?.pem && own.clientFailure?.kind === 'rejected' && own.metrics?.hasLeader)
    lines.push(`etcd rejects ${client.path}: ${own.clientFailure.reason}`);
  // This process can call etcd at another address than its clients.
  const distrust = own.metrics?.distrust;
  if (distrust && distrust !== 'ERR_TLS_CERT_ALTNAME_INVALID')
    lines.push(`a client rejects etcd: ${describeDistrust(distrust)}`);
  const isShutOut = !own.metrics?.hasLeader && peers.some(({ status }) => status?.reads);
  const handshakes = isShutOut ? [own.peerAnswer, ...answers] : [];
  for (const { url, failure } of handshakes.flatMap((answer) => answer ?? []))
    if (failure?.isAboutCertificate) lines.push(`${url} rejects the peer certificate: ${failure.reason}`);
  return lines;
}

/** etcd reads a CA file only at its start. */
function listChangedAuthorities({ pairs, machine }: Observation): string[] {
  const startedMs = machine?.pid === undefined ? Infinity : startTimeOf(machine.pid);
  return pairs
    .flatMap(({ authorities }) => authorities?.path ?? [])
    .filter((path) => isFile(path) && statSync(path).ctimeMs > startedMs)
    .map((path) => `${path} has changed since etcd started, and needs a restart`);
}

export const checkCertificateMatch: LocalCheck = (seen) => {
  const ofFiles = [...listWrongNames(seen), ...listWrongIssuers(seen)];
  const proof = ofFiles.length > 0 ? ofFiles : listRejections(seen);
  return proof.length > 0 ? { proof: [...proof, ...listChangedAuthorities(seen)] } : undefined;
};
