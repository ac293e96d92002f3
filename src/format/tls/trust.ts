/** Go's rules for certificates, as far as they need no DER parser. `chain.ts` has the others. */
import { X509Certificate } from 'node:crypto';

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

/** Normalizes a hexadecimal serial number for comparison. */
export function serialOf(hex: string): string {
  return hex.toLowerCase().replace(/^0+/, '');
}
