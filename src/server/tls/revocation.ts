/**
 * `--client-crl-file`: serial numbers of revoked certificates. As in etcd (client/pkg/transport `checkCRL`), the file
 * is DER, and its issuer, signature and dates are ignored. If the list is unreadable, all client certificates are
 * rejected.
 * The list is parsed by hand because @peculiar/x509 rejects lists with a few thousand entries.
 */
import { CorruptError } from '../../errors.ts';
import type { ServerLog } from '../log.ts';
import { readElement, readTagged, DER_TAG } from './der.ts';
import { readConfigured } from '../../format/tls/files.ts';
import { fileFingerprintOf } from './file-fingerprint.ts';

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

/** A revocation list that is reloaded when its file changes. */
export class Revocations {
  readonly #path: string;
  readonly #log: ServerLog;
  #fingerprint: string | undefined;
  #serials: ReadonlySet<string> | undefined;
  #problem = '';

  constructor(path: string, log: ServerLog) {
    this.#path = path;
    this.#log = log;
    // Load now, so that an invalid list is logged before the first client is rejected.
    this.#refresh();
  }

  /** Returns the reason for rejecting a chain with these serial numbers, or undefined if it is accepted. */
  refusalOf(serials: readonly string[]): string | undefined {
    this.#refresh();
    if (this.#serials === undefined) return this.#problem;
    const found = serials.map(serialOf).find((serial) => this.#serials!.has(serial));
    return found === undefined ? undefined : `transport: certificate serial ${found} revoked`;
  }

  #refresh(): void {
    const fingerprint = fileFingerprintOf(this.#path);
    if (fingerprint === this.#fingerprint) return;
    this.#fingerprint = fingerprint;
    try {
      const content = readConfigured(this.#path);
      if (content.subarray(0, 64).toString('latin1').trimStart().startsWith('-----BEGIN'))
        throw new CorruptError('server.tls', 'the revocation list is PEM, but etcd requires DER', {
          hint: 'openssl crl -outform der',
        });
      this.#serials = readRevokedSerials(content);
      this.#log.info({ path: this.#path, revoked: this.#serials.size }, 'loaded certificate revocation list');
    } catch (error) {
      this.#serials = undefined;
      this.#problem = (error as Error).message;
      this.#log.warn(
        { path: this.#path, error },
        'failed to load certificate revocation list; client certificates are refused',
      );
    }
  }
}
