/** Accepts the server certificates that Go trusts (crypto/x509 `Verify`) and OpenSSL does not. */
import { X509Certificate } from 'node:crypto';
import { isForHost } from './names.ts';

/**
 * OpenSSL's codes for faults that Go ignores. Go tries every CA with the name of the issuer, whatever the key ids are,
 * even if the certificate has that name itself. It also ignores the key usage and the Netscape type.
 */
const IGNORED_BY_GO = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'CERT_SIGNATURE_FAILURE',
  'INVALID_PURPOSE',
];
/** OIDs of `serverAuth` and `anyExtendedKeyUsage`. */
const SERVER_USAGES = ['1.3.6.1.5.5.7.3.1', '2.5.29.37.0'];
/** DER of the OID of `nameConstraints`, which this check does not evaluate. */
const NAME_CONSTRAINTS = Buffer.from('0603551d1e', 'hex');

/** Returns whether Go may trust a certificate that OpenSSL has rejected with this code. */
export const mayGoTrust = (code: unknown): boolean => IGNORED_BY_GO.includes(String(code));

/** Returns whether one of the authorities has itself issued a valid server certificate for the host. */
export function isIssuedForServer(
  leaf: X509Certificate | undefined,
  { host, authorities }: { host: string; authorities: readonly X509Certificate[] },
): boolean {
  if (!leaf || !isUsable(leaf) || !isForHost(leaf, host)) return false;
  const isIssuer = (one: X509Certificate): boolean =>
    one.ca &&
    one.subject === leaf.issuer &&
    isUsable(one) &&
    !one.raw.includes(NAME_CONSTRAINTS) &&
    leaf.verify(one.publicKey);
  return authorities.some((one) => one.raw.equals(leaf.raw) || isIssuer(one));
}

function isUsable({ validFrom, validTo, keyUsage }: X509Certificate): boolean {
  const isCurrent = Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo);
  // Node's `keyUsage` holds the extended usages, and is undefined without them.
  return (
    isCurrent && ((keyUsage as string[] | undefined)?.some((one) => SERVER_USAGES.includes(one)) ?? true)
  );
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
