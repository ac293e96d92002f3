/** Reads the certificates of a host, and chooses the files with which a client reaches its etcd. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isFile, isReadDenied } from '../base/fs/directory.ts';
import type { EndpointOptions } from '../client/with-client.ts';
import { ToolError } from '../errors.ts';
import { type KeyPair, readAuthorities, readKeyPair } from '../format/tls/files.ts';
import { isForHost } from '../format/tls/names.ts';
import { pemBlocks } from '../format/tls/pem.ts';
import { allowsUsage, serialOf } from '../format/tls/trust.ts';
import { addressOf } from '../format/urls.ts';
import { step } from '../base/text/step.ts';
import { sh } from '../base/text/shell.ts';
import { type Host, localPathIn, settingPath } from './host.ts';
import type { ServeFlag } from './settings/flags.ts';
import { isSwitchedOn, settingList } from './settings/launch.ts';

const CHAIN_LENGTH_MAX = 8;

/** The certificates of a file, or the reason why it has none. */
export interface CertificateFile {
  path: string;
  /** For a key pair, the leaf is first. */
  certificates: X509Certificate[];
  /** The reason why etcd cannot use the file. */
  problem?: string;
  /** Set if this process may not read the file. etcd may still be allowed to. */
  isHidden?: boolean;
}

export interface PairFile extends CertificateFile {
  /** The purpose of the pair. etcd calls its peers with `peer client`, and itself with `gateway`, if they are set. */
  role: 'server' | 'gateway' | 'peer' | 'peer client' | 'API server' | 'operator';
  keyPath: string;
  pem?: KeyPair;
  /** The CAs with which the user of the pair checks the other side. */
  authorities: CertificateFile | undefined;
  /** The serial numbers that etcd rejects on the other side, as `serialOf` writes them. */
  revokedSerials?: ReadonlySet<string> | undefined;
}

function readWith<T extends object>(
  paths: readonly string[],
  read: () => T,
): (T | object) & Omit<CertificateFile, 'path'> {
  if (paths.some(isReadDenied)) return { certificates: [], isHidden: true };
  try {
    return { certificates: [], ...read() };
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    // The caller names the files, so the reason is enough.
    const { message } = error.code === 'usage.key-pair' ? (error.cause as Error) : error;
    return { certificates: [], problem: message };
  }
}

/** Reads a certificate, its key and its CA. A fault is in the result. */
export function readPairFile(
  role: PairFile['role'],
  [path, keyPath = '', caPath]: readonly [string, ...Array<string | undefined>],
): PairFile {
  const pair = readWith([path, keyPath], () => {
    const pem = readKeyPair(path, keyPath);
    return { pem, certificates: pemBlocks(Buffer.from(pem.cert)).flatMap(({ text }) => parseOrSkip(text)) };
  });
  const authorities = caPath
    ? { path: caPath, ...readWith([caPath], () => ({ certificates: readAuthorities(caPath) })) }
    : undefined;
  return { role, path, keyPath, authorities, ...pair };
}

/** Returns undefined if the revocation list is missing, hidden or malformed. */
async function readRevocationList(path: string | undefined): Promise<Set<string> | undefined> {
  if (path === undefined || isReadDenied(path) || !isFile(path)) return undefined;
  const bytes = readFileSync(path);
  const { readRevokedSerials } = await import('../format/tls/revocation.ts');
  const body = /-----BEGIN X509 CRL-*([^-]*)/.exec(bytes.toString('latin1'))?.[1];
  try {
    return readRevokedSerials(body === undefined ? bytes : Buffer.from(body, 'base64'));
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

/** Go parses only the leaf of a key pair. */
function parseOrSkip(pem: string): X509Certificate[] {
  try {
    return [new X509Certificate(pem)];
  } catch {
    return [];
  }
}

const isSecure = (url: string): boolean => addressOf(url).isSecure;

const listensWithTls = ({ settings }: Host, side: 'peer' | 'client'): boolean =>
  settingList(settings, `listen-${side}-urls`).some(isSecure);

/** Returns the key pairs that etcd and its local clients use. */
export async function readPairFiles(host: Host): Promise<PairFile[]> {
  const revokedPeers = await readRevocationList(settingPath(host, 'peer-crl-file'));
  const revokedClients = await readRevocationList(settingPath(host, 'client-crl-file'));
  const pairOf = (role: PairFile['role'], ...flags: ServeFlag[]): PairFile[] => {
    const [cert, ...others] = flags.map((flag) => settingPath(host, flag));
    if (cert === undefined) return [];
    const revokedSerials = role.startsWith('peer') ? revokedPeers : revokedClients;
    return [{ ...readPairFile(role, [cert, ...others]), revokedSerials }];
  };
  const clients = host.clients.map(({ isApiServer, certFile, keyFile, caFile }) =>
    readPairFile(isApiServer ? 'API server' : 'operator', [certFile, keyFile, caFile]),
  );
  const server = pairOf('server', 'cert-file', 'key-file', 'trusted-ca-file');
  const ofClients = [
    ...server,
    ...clients,
    ...(server.length > 0 ? pairOf('gateway', 'client-cert-file', 'client-key-file') : []),
  ];
  const ofPeers = [
    ...pairOf('peer', 'peer-cert-file', 'peer-key-file', 'peer-trusted-ca-file'),
    ...pairOf('peer client', 'peer-client-cert-file', 'peer-client-key-file', 'peer-trusted-ca-file'),
  ];
  return [
    // etcd loads the files for the calls to its peers even without TLS.
    ...ofPeers.filter(
      ({ problem, authorities }) =>
        (problem ?? authorities?.problem) !== undefined || listensWithTls(host, 'peer'),
    ),
    ...(listensWithTls(host, 'client') ? ofClients : []),
  ];
}

export const isValidAt = (certificate: X509Certificate, timeMs: number): boolean =>
  Date.parse(certificate.validFrom) <= timeMs && timeMs <= Date.parse(certificate.validTo);

export const isForClients = (leaf: X509Certificate): boolean => allowsUsage(leaf, 'client');
export const isForServers = (leaf: X509Certificate): boolean => allowsUsage(leaf, 'server');

/**
 * Returns the certificates from a leaf to one in `authorities`, or undefined if there is no such chain. Dates only
 * choose among several issuers.
 */
export function chainTo(
  [leaf, ...intermediates]: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
  nowMs: number,
): X509Certificate[] | undefined {
  const issuers = [...authorities, ...intermediates].sort(
    (a, b) =>
      Number(isValidAt(b, nowMs)) - Number(isValidAt(a, nowMs)) ||
      Date.parse(b.validTo) - Date.parse(a.validTo),
  );
  const chain = leaf ? [leaf] : [];
  for (let last = leaf; last && chain.length < CHAIN_LENGTH_MAX;) {
    const signed = last;
    if (authorities.some(({ raw }) => raw.equals(signed.raw))) return chain;
    last = issuers.find(
      (one) => !chain.includes(one) && one.subject === signed.issuer && signed.verify(one.publicKey),
    );
    if (last) chain.push(last);
  }
  return undefined;
}

/** Returns the pairs for a request to a client port, best first. etcd's own pairs often work there too. */
export function clientPairsOf(pairs: readonly PairFile[], nowMs: number): PairFile[] {
  const { authorities, revokedSerials } = pairs.find(({ role }) => role === 'server') ?? {};
  const isAccepted = (pair: PairFile): boolean => {
    const { certificates } = pair;
    const chain = authorities ? chainTo(certificates, authorities.certificates, nowMs) : certificates;
    const isRevoked = certificates.some(({ serialNumber }) => revokedSerials?.has(serialOf(serialNumber)));
    return chain?.every((one) => isValidAt(one, nowMs)) === true && !isRevoked;
  };
  const rankOf = (pair: PairFile): number =>
    2 * Number(!isAccepted(pair)) + Number(!['operator', 'API server', 'gateway'].includes(pair.role));
  return pairs
    .filter(({ pem, certificates }) => pem && isForClients(certificates[0]!))
    .sort((a, b) => rankOf(a) - rankOf(b));
}

/**
 * Returns the file with which a client on the host checks the members, or undefined without a server certificate. If no CA
 * signs that certificate, it is trusted itself.
 */
export function serverTrustOf(pairs: readonly PairFile[], nowMs: number): CertificateFile | undefined {
  const server = pairs.find(({ role }) => role === 'server');
  if (!server) return undefined;
  const signs = (file: CertificateFile | undefined): boolean =>
    file !== undefined &&
    (server.certificates.length === 0 ||
      chainTo(server.certificates, file.certificates, nowMs) !== undefined);
  return pairs.map(({ authorities }) => authorities).find(signs) ?? server;
}

/** Replaces the unspecified address in the URL of a listener. */
export const withListenHost = (listenUrl: string, host: string): string =>
  listenUrl.replace(/\/\/(?:0\.0\.0\.0|\[::\]|):/, `//${host}:`);

/** Returns the URL at which this machine reaches a listener. */
export const dialUrlOf = (listenUrl: string): string => withListenHost(listenUrl, '127.0.0.1');

/** Returns the URLs at which this machine reaches these listeners. Sockets count only if there is no port, because a pod may hide them. */
export function dialUrlsOf({ settings, view }: Host, ...flags: ServeFlag[]): string[] {
  const urls = flags.flatMap((flag) => settingList(settings, flag));
  const ofPorts = urls.filter((url) => addressOf(url).kind === 'tcp');
  if (ofPorts.length > 0) return ofPorts.map(dialUrlOf);
  return urls.map((url) =>
    url.replace(/:(?:\/\/)?(.*)/, (_, path: string) => `://${localPathIn(view, path)}`),
  );
}

/**
 * Returns the endpoint and the TLS files for a client on the host. It verifies the server, unless etcd has made its own
 * certificate. Throws `host.unresolved` if the settings are unreadable.
 */
export function hostConnectionOf(
  host: Host,
  pairs: readonly PairFile[],
): Pick<EndpointOptions, 'endpoint' | 'caFile' | 'certFile' | 'keyFile' | 'skipsVerify' | 'connectTo'> {
  const { settings, manifestFault: fault, source } = host;
  // The default endpoint may be that of another etcd.
  const obstacle =
    (fault?.kind === 'invalid' && fault.reason) ||
    (fault?.kind === 'missing' && 'it does not exist') ||
    (settings.mistyped?.includes('listen-client-urls') && 'listen-client-urls has the wrong type') ||
    (host.dataOnlyHint !== undefined && 'its etcd does not run') ||
    settings.fileFault;
  if (obstacle)
    throw new ToolError(
      'host.unresolved',
      `cannot read the endpoint from ${settings.file ?? source}: ${obstacle}`,
      {
        hint: step('pass --endpoints with the TLS files, or run', sh`etcdkit doctor`),
      },
    );
  const nowMs = Date.now();
  const server = pairs.find(({ role }) => role === 'server');
  const [leaf] = server?.certificates ?? [];
  const listened = dialUrlsOf(host, 'listen-client-urls');
  const named = listened.map((url) => url.replace('//127.0.0.1:', '//localhost:'));
  const urls = [...listened, ...named, ...settingList(settings, 'advertise-client-urls')];
  const fits = (url: string): boolean =>
    !isSecure(url) || !leaf || isForHost(leaf, URL.parse(url)?.hostname ?? '');
  const endpoint = urls.find(fits) ?? urls[0]!;
  const place = { endpoint, ...(host.network && { connectTo: host.network.connectTo }) };
  // With TLS files, a client would use TLS on a plain socket too.
  if (!server || endpoint.startsWith('unix:'))
    return { ...place, skipsVerify: isSecure(endpoint) && isSwitchedOn(settings, 'auto-tls') };
  const client =
    clientPairsOf(pairs, nowMs)[0] ?? pairs.find(({ role, isHidden }) => isHidden && role !== 'peer');
  const caFile = serverTrustOf(pairs, nowMs)!.path;
  return { ...place, caFile, certFile: client?.path, keyFile: client?.keyPath };
}
