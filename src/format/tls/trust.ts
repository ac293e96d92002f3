/** Accepts the server certificates that Go trusts (crypto/x509 `Verify`) and OpenSSL does not. */
import { X509Certificate } from 'node:crypto';
import { CorruptError } from '../../errors.ts';
import { allowsChain, hasUnknownCriticalExtension } from './extensions.ts';
import { isForHost } from './names.ts';

/** Limit on the signatures that are checked for one server, as in Go. */
const SIGNATURES_MAX = 100;
/**
 * OpenSSL's codes for faults that Go may not see. Go tries every chain by the names of the issuers, whatever the key
 * ids are. It ignores the key usage and the Netscape type, and applies name constraints only to alternative names.
 */
const DOUBTFUL_CODES = [
  'CERT_HAS_EXPIRED',
  'CERT_NOT_YET_VALID',
  'CERT_SIGNATURE_FAILURE',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'INVALID_PURPOSE',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'ERR_TLS_CERT_ALTNAME_INVALID',
  // Node has no code for a violated name constraint.
  'UNSPECIFIED',
];
/** Object ids of extended key usages (RFC 5280). */
const USAGES = { any: '2.5.29.37.0', server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' };

/** Returns whether Go allows a certificate for one side of a connection. An empty list of usages allows both. */
export function allowsUsage({ keyUsage }: X509Certificate, side: 'server' | 'client'): boolean {
  // Node's `keyUsage` holds the extended usages, and is undefined without them.
  return !keyUsage?.length || keyUsage.some((one) => one === USAGES[side] || one === USAGES.any);
}

/** Returns whether Go may trust a certificate that OpenSSL has rejected with this code. */
export const mayGoTrust = (code: unknown): boolean => DOUBTFUL_CODES.includes(String(code));

/**
 * Returns whether a valid chain leads from a server certificate for the host to one of the authorities. `leaf` comes
 * from `getPeerX509Certificate`, which links the other certificates of the server to it as `issuerCertificate`.
 */
export function isIssuedForServer(
  leaf: X509Certificate | undefined,
  { host, authorities }: { host: string; authorities: readonly X509Certificate[] },
): boolean {
  if (!leaf || !isForHost(leaf, host)) return false;
  const issuers = [...authorities];
  for (let sent = leaf.issuerCertificate; sent; sent = sent.issuerCertificate) issuers.push(sent);
  let signatureCount = 0;
  const reachesAuthority = (chain: readonly X509Certificate[]): boolean => {
    const last = chain.at(-1)!;
    if (!isUsable(last) || hasUnknownCriticalExtension(last)) return false;
    if (authorities.some(({ raw }) => raw.equals(last.raw))) return true;
    return issuers.some(
      (one) =>
        one.ca &&
        one.subject === last.issuer &&
        !chain.includes(one) &&
        ++signatureCount <= SIGNATURES_MAX &&
        last.verify(one.publicKey) &&
        allowsChain(one, chain) &&
        reachesAuthority([...chain, one]),
    );
  };
  try {
    return reachesAuthority([leaf]);
  } catch (error) {
    if (error instanceof CorruptError) return false;
    throw error;
  }
}

function isUsable(certificate: X509Certificate): boolean {
  const { validFrom, validTo } = certificate;
  const isCurrent = Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo);
  return isCurrent && allowsUsage(certificate, 'server');
}

/** Parses the certificates in a PEM text. Like Go's `AppendCertsFromPEM`, it skips malformed ones. */
export function certificatesIn(text: string): X509Certificate[] {
  return (text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []).flatMap((block) => {
    try {
      return new X509Certificate(block);
    } catch {
      return [];
    }
  });
}
