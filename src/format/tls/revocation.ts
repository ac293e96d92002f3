/** Reads revocation lists (RFC 5280 §5.1). @peculiar/x509 rejects lists with a few thousand entries. */
import { CorruptError } from '../../errors.ts';
import { DER_TAG, readElement, readTagged } from './der.ts';

/** Returns the serial numbers, normalized by {@link serialOf}. Throws `server.tls` for a list that Go would reject. */
export function readRevokedSerials(der: Uint8Array): Set<string> {
  const list = readTagged(der, 0, der.length, DER_TAG.sequence);
  if (list.end !== der.length)
    throw new CorruptError('server.tls', 'trailing bytes after the revocation list');
  const { end, start } = readTagged(der, list.start, list.end, DER_TAG.sequence);
  const version = readElement(der, start, end);
  if (version.tag !== DER_TAG.integer || version.end - version.start !== 1 || der[version.start] !== 1)
    throw new CorruptError('server.tls', 'unsupported version of a revocation list');
  const algorithm = readTagged(der, version.end, end, DER_TAG.sequence);
  const issuer = readTagged(der, algorithm.end, end, DER_TAG.sequence);
  let { end: at } = readElement(der, issuer.end, end);
  const isTime = (tag: number | undefined): boolean =>
    tag === DER_TAG.utcTime || tag === DER_TAG.generalizedTime;
  if (at < end && isTime(der[at])) at = readElement(der, at, end).end;
  const serials = new Set<string>();
  if (at === end || der[at] !== DER_TAG.sequence) return serials;
  const entries = readElement(der, at, end);
  for (let next = entries.start; next < entries.end;) {
    const entry = readTagged(der, next, entries.end, DER_TAG.sequence);
    const serial = readTagged(der, entry.start, entry.end, DER_TAG.integer);
    serials.add(serialOf(Buffer.from(der.subarray(serial.start, serial.end)).toString('hex')));
    next = entry.end;
  }
  return serials;
}

/** Normalizes a hexadecimal serial number for comparison. */
export function serialOf(hex: string): string {
  return hex.toLowerCase().replace(/^0+/, '');
}
