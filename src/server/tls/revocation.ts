/**
 * `--client-crl-file`: serial numbers of revoked certificates. As in etcd (client/pkg/transport `checkCRL`), the file
 * is DER, and its issuer, signature and dates are ignored. If the list is unreadable, all client certificates are
 * rejected.
 */
import { CorruptError } from '../../errors.ts';
import type { ServerLog } from '../log.ts';
import { readConfigured } from '../../format/tls/files.ts';
import { readRevokedSerials } from '../../format/tls/revocation.ts';
import { serialOf } from '../../format/tls/trust.ts';
import { fileFingerprintOf } from './file-fingerprint.ts';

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
