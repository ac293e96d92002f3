/** Verifies a server's certificate chain like Go (crypto/x509 `Verify`). Import this file on demand; see `der.ts`. */
import type { X509Certificate } from 'node:crypto';
import { CorruptError } from '../../errors.ts';
import { allowsChain, hasUnknownCriticalExtension } from './extensions.ts';
import { isForHost } from './names.ts';
import { allowsUsage } from './trust.ts';

/** Limit on the signatures that are checked for one server, as in Go. */
const SIGNATURES_MAX = 100;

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
