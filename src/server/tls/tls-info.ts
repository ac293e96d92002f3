/**
 * etcd's client TLS settings and their validation. Checks and messages follow etcd v3.6 server/embed (config.go
 * `Validate`, etcd.go `configureClientListeners`) and client/pkg/transport.
 */
import { UsageError } from '../../errors.ts';
import { addressOf } from '../../format/urls.ts';
import { checkCipherSuites, checkHttp2CipherSuites } from '../../format/tls/cipher-suites.ts';

/** Client TLS settings. Unset strings and lists are empty. */
export interface TlsInfo {
  /** PEM files with the server's certificate chain, leaf first, and its key. */
  certFile: string;
  keyFile: string;
  /** PEM file with the client CAs. If this or `isClientCertAuth` is set, clients must present a certificate. */
  trustedCaFile: string;
  /**
   * Client certificate and key (PEM) that etcd uses to connect to itself. This server does not use the files, but
   * checks that they form a valid pair.
   */
  ownCertFile: string;
  ownKeyFile: string;
  /** Whether to require a client certificate and use its common name as the user name. */
  isClientCertAuth: boolean;
  /** Host names, one of which a client certificate must match. */
  allowedHostnames: readonly string[];
  /** DER file with the serial numbers of revoked certificates. */
  crlFile: string;
  /** Whether to generate a certificate if no files are given. */
  isAuto: boolean;
  /** Validity of a generated certificate. */
  validityYears: number;
  /** Go names of the TLS 1.2 suites to offer. */
  cipherSuites: readonly string[];
  /** `TLS1.2`, `TLS1.3`, or empty for etcd's default. */
  minVersion: string;
  maxVersion: string;
}

/** The server URLs that can use TLS. */
export interface TlsUrls {
  listenClientUrls: readonly string[];
  listenClientHttpUrls: readonly string[];
  listenMetricsUrls: readonly string[];
}

/** The default settings. */
export const NO_TLS: TlsInfo = {
  certFile: '',
  keyFile: '',
  trustedCaFile: '',
  ownCertFile: '',
  ownKeyFile: '',
  isClientCertAuth: false,
  allowedHostnames: [],
  crlFile: '',
  isAuto: false,
  validityYears: 1,
  cipherSuites: [],
  minVersion: 'TLS1.2',
  maxVersion: '',
};

/** Returns whether neither a certificate nor a key is set. */
export function hasNoPair({ certFile, keyFile }: TlsInfo): boolean {
  return certFile === '' && keyFile === '';
}

/** Returns whether to generate a certificate. Configured files take precedence. */
export function isSelfSigned(info: TlsInfo): boolean {
  return info.isAuto && hasNoPair(info);
}

/** Returns whether clients must present a certificate. */
export function isClientCertRequired({ trustedCaFile, isClientCertAuth }: TlsInfo): boolean {
  return trustedCaFile !== '' || isClientCertAuth;
}

/** Returns whether any URL uses TLS. */
export function hasSecureUrl({
  listenClientUrls,
  listenClientHttpUrls,
  listenMetricsUrls,
}: TlsUrls): boolean {
  return [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls].some(isSecureUrl);
}

function isSecureUrl(url: string): boolean {
  return addressOf(url).isSecure;
}

const wrong = (message: string): UsageError => new UsageError('server.config', message);

const VERSIONS: readonly string[] = ['', 'TLS1.2', 'TLS1.3'];

/** Throws `server.config` if the settings contradict each other or the URLs. */
export function checkTlsInfo(info: TlsInfo, urls: TlsUrls): void {
  checkVersions(info);
  checkCipherSuites(info.cipherSuites);
  if (isSelfSigned(info)) checkSelfSigned(info);
  checkPresence(info, urls);
  if (!hasSecureUrl(urls)) return;
  const { certFile, keyFile } = info;
  if (!isSelfSigned(info) && (certFile === '' || keyFile === ''))
    throw wrong(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);
  checkOwnPair(info);
  const { listenClientUrls, listenClientHttpUrls } = urls;
  // A port that serves HTTP needs one of the suites that HTTP/2 requires. A gRPC-only port does not.
  const withHttp = listenClientHttpUrls.length > 0 ? listenClientHttpUrls : listenClientUrls;
  if (withHttp.some(isSecureUrl)) checkHttp2CipherSuites(info.cipherSuites);
}

function checkVersions({ minVersion, maxVersion, cipherSuites }: TlsInfo): void {
  for (const version of [minVersion, maxVersion]) {
    if (VERSIONS.includes(version)) continue;
    throw wrong(`unexpected TLS version ${JSON.stringify(version)} (must be one of: TLS1.2, TLS1.3)`);
  }
  if (maxVersion !== '' && minVersion > maxVersion)
    throw wrong(`min version (${minVersion}) is greater than max version (${maxVersion})`);
  if (minVersion === 'TLS1.3' && cipherSuites.length > 0)
    throw wrong('cipher suites cannot be configured when only TLS1.3 is enabled');
}

function checkSelfSigned(info: TlsInfo): void {
  const { trustedCaFile, isClientCertAuth, crlFile, allowedHostnames, validityYears } = info;
  if (validityYears === 0) throw wrong('selfSignedCertValidity is invalid,it should be greater than 0');
  // Reject client certificate settings together with `--auto-tls`. etcd ignores them and accepts every client.
  if (trustedCaFile === '' && !isClientCertAuth && crlFile === '' && allowedHostnames.length === 0) return;
  throw new UsageError(
    'server.config',
    '--auto-tls cannot be combined with --trusted-ca-file, --client-cert-auth, --client-crl-file ' +
      'or --client-cert-allowed-hostname: etcd would ignore them and accept any client',
    { hint: 'pass --cert-file and --key-file' },
  );
}

/**
 * Checks that `ownCertFile` and its key file are either both set or both unset. With `--auto-tls`, etcd ignores these
 * files.
 */
function checkOwnPair(info: TlsInfo): void {
  const { ownCertFile, ownKeyFile } = info;
  if (isSelfSigned(info) || (ownCertFile === '') === (ownKeyFile === '')) return;
  throw wrong(
    `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${ownKeyFile}, cert: ${ownCertFile}]`,
  );
}

/** Throws if a URL uses TLS but there is no certificate. */
function checkPresence(info: TlsInfo, urls: TlsUrls): void {
  if (!hasNoPair(info) || isSelfSigned(info)) return;
  const secure = [...urls.listenClientUrls, ...urls.listenClientHttpUrls].find(isSecureUrl);
  if (secure !== undefined)
    throw wrong(
      `TLS key/cert (--cert-file, --key-file) must be provided for client url ${secure} with HTTPS scheme`,
    );
  if (urls.listenMetricsUrls.some(isSecureUrl))
    throw wrong('client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url');
}
