/** Matches certificate names against hosts like Go (crypto/x509 `VerifyHostname`). */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

/** Returns the DNS names of a certificate, in order. */
export function dnsNamesOf({ subjectAltName = '' }: X509Certificate): string[] {
  return [...subjectAltName.matchAll(/(?:^|, )DNS:("(?:[^"\\]|\\.)*"|[^,]*)/g)].map((match) => match[1]!);
}

/** Returns whether the certificate has an IP address. */
export function hasAddresses({ subjectAltName = '' }: X509Certificate): boolean {
  return /(?:^|, )IP Address:/.test(subjectAltName);
}

/** Returns the server name for a handshake, which is empty for an address. Go rejects a name that ends with a dot. */
export const indicatedNameOf = (host: string): string => (isIP(host) === 0 ? host.replace(/\.+$/, '') : '');

/** Returns whether a certificate is valid for an IP address or host name. The common name is ignored. */
export function isForHost(certificate: X509Certificate, host: string): boolean {
  const address = host.replace(/^\[(.*)\]$/, '$1');
  // Go takes an IPv4 address and its mapped form for equal.
  const forms = isIP(address) === 4 ? [address, `::ffff:${address}`] : [address];
  if (isIP(address) > 0) return forms.some((one) => certificate.checkIP(one) !== undefined);
  const labels = host.toLowerCase().replace(/\.$/, '').split('.');
  if (labels.includes('')) return false;
  return dnsNamesOf(certificate).some((name) => {
    const pattern = name.toLowerCase().split('.');
    if (pattern.length !== labels.length) return false;
    return pattern.every(
      (label, i) => label === labels[i] || (i === 0 && label === '*' && pattern.length > 1),
    );
  });
}
