/**
 * Maps the Go crypto/tls names that `--cipher-suites` accepts to OpenSSL names. As in Go, the TLS 1.3 suites are
 * always offered.
 */
import { getCiphers } from 'node:tls';
import { UsageError } from '../../errors.ts';

const TLS13_SUITES: readonly string[] = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
];

/** Suites for TLS 1.2 and earlier. OpenSSL no longer has RC4, and has 3DES only in some builds. */
const TLS12_SUITES: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
  TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA: 'ECDHE-RSA-DES-CBC3-SHA',
  TLS_RSA_WITH_3DES_EDE_CBC_SHA: 'DES-CBC3-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: 'ECDHE-ECDSA-AES128-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: 'ECDHE-RSA-AES128-SHA256',
  TLS_RSA_WITH_AES_128_CBC_SHA256: 'AES128-SHA256',
  TLS_ECDHE_ECDSA_WITH_RC4_128_SHA: 'ECDHE-ECDSA-RC4-SHA',
  TLS_ECDHE_RSA_WITH_RC4_128_SHA: 'ECDHE-RSA-RC4-SHA',
  TLS_RSA_WITH_RC4_128_SHA: 'RC4-SHA',
};

/** Go's default suites, in its order of preference. */
const DEFAULT_SUITES = [
  'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
  'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384',
  'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256',
  'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256',
  'TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA',
  'TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA',
  'TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA',
  'TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA',
] as const;

const HTTP2_SUITES = [
  'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
] as const;

/** Throws `server.config` for a name that Go does not know. */
export function checkCipherSuites(names: readonly string[]): void {
  for (const name of names) {
    if (TLS13_SUITES.includes(name) || Object.hasOwn(TLS12_SUITES, name)) continue;
    throw new UsageError('server.config', `unexpected TLS cipher suite ${JSON.stringify(name)}`);
  }
}

/** Throws `server.config` with the message of Go's x/net/http2 if the list lacks a suite that HTTP/2 requires. */
export function checkHttp2CipherSuites(names: readonly string[]): void {
  if (names.length === 0 || HTTP2_SUITES.some((name) => names.includes(name))) return;
  throw new UsageError(
    'server.config',
    'http2: TLSConfig.CipherSuites is missing an HTTP/2-required ' +
      `AES_128_GCM_SHA256 cipher (need at least one of ${HTTP2_SUITES.join(' or ')})`,
  );
}

/** Returns the cipher list in Node's format. If `names` has no TLS 1.2 suite, TLS 1.2 is effectively disabled. */
export function opensslCiphers(names: readonly string[]): string {
  const chosen = names.length > 0 ? names : DEFAULT_SUITES;
  const older = chosen.map((name) => TLS12_SUITES[name]).filter((name) => name !== undefined);
  return [...new Set([...TLS13_SUITES, ...older])].join(':');
}

/** Returns the names that this host's OpenSSL does not support. */
export function missingCipherSuites(names: readonly string[]): string[] {
  const known = getCiphers();
  return names.filter((name) => {
    const openssl = TLS12_SUITES[name];
    return openssl !== undefined && !known.includes(openssl.toLowerCase());
  });
}
