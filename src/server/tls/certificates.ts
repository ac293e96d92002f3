/**
 * Loads the server's key pair and the client CAs. Changed files are reloaded at the next handshake, as etcd does for
 * the key pair (client/pkg/transport `GetCertificate`).
 * Unlike in etcd, the CAs are reloaded too. While the files are inconsistent, for example during a renewal, the last
 * valid ones stay in use; etcd fails handshakes during that time.
 */
import { constants } from 'node:crypto';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import { UsageError } from '../../errors.ts';
import { type KeyPair, readAuthorities, readKeyPair, systemAuthorities } from '../../format/tls/files.ts';
import type { ServerLog } from '../log.ts';
import { opensslCiphers } from '../../format/tls/cipher-suites.ts';
import { fileFingerprintOf } from './file-fingerprint.ts';
import { isClientCertRequired, type TlsInfo } from './tls-info.ts';

/**
 * Session tickets are disabled, so that returning clients are checked against the revocation list again.
 * Renegotiation is disabled, as in Go.
 */
const SECURE_OPTIONS = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;
const NODE_VERSIONS = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const;

/** Loads the TLS options. Throws `server.config` if a file is unusable. */
function loadMaterial(info: TlsInfo, given: KeyPair | undefined): SecureContextOptions {
  const { certFile, keyFile, trustedCaFile, cipherSuites, minVersion, maxVersion } = info;
  const { cert, key } = given ?? readKeyPair(certFile, keyFile);
  const trusted = trustedCaFile === '' ? undefined : readAuthorities(trustedCaFile);
  const options: SecureContextOptions = {
    cert,
    key,
    ciphers: opensslCiphers(cipherSuites),
    honorCipherOrder: true,
    minVersion: minVersion === 'TLS1.3' ? NODE_VERSIONS['TLS1.3'] : NODE_VERSIONS['TLS1.2'],
    maxVersion: maxVersion === 'TLS1.2' ? NODE_VERSIONS['TLS1.2'] : NODE_VERSIONS['TLS1.3'],
    secureOptions: SECURE_OPTIONS,
    // Go trusts every certificate in the file as a CA, regardless of its issuer.
    allowPartialTrustChain: true,
  };
  if (trusted) options.ca = trusted.map(String);
  else if (isClientCertRequired(info)) options.ca = systemAuthorities();
  try {
    createSecureContext(options);
  } catch (cause) {
    const message = `the certificate, key and settings of TLS cannot be used: ${(cause as Error).message}`;
    throw new UsageError('server.config', message, { cause });
  }
  return options;
}

/** Certificates that are reloaded when their files change. */
export class Certificates {
  readonly #info: TlsInfo;
  readonly #log: ServerLog;
  /** A generated key pair that exists only in memory. */
  readonly #given: KeyPair | undefined;
  readonly #paths: readonly string[];
  #fingerprint: string;
  #material: SecureContextOptions;

  /** Throws `server.config` if a file is unusable. */
  constructor(info: TlsInfo, log: ServerLog, given?: KeyPair) {
    this.#info = info;
    this.#log = log;
    this.#given = given;
    const pair = given ? [] : [info.certFile, info.keyFile];
    this.#paths = [...pair, ...(info.trustedCaFile === '' ? [] : [info.trustedCaFile])];
    this.#fingerprint = this.#fingerprintNow();
    this.#material = loadMaterial(info, given);
  }

  #fingerprintNow(): string {
    return this.#paths.map(fileFingerprintOf).join(' ');
  }

  /** Returns the options for `tls.createSecureContext`. Returns the same object until a file changes. */
  current(): SecureContextOptions {
    const fingerprint = this.#fingerprintNow();
    if (fingerprint === this.#fingerprint) return this.#material;
    this.#fingerprint = fingerprint;
    const { certFile, keyFile, trustedCaFile } = this.#info;
    const fields = { 'cert-file': certFile, 'key-file': keyFile, 'trusted-ca-file': trustedCaFile };
    try {
      this.#material = loadMaterial(this.#info, this.#given);
      this.#log.info(fields, 'reloaded server certificate');
    } catch (error) {
      this.#log.warn({ ...fields, error }, 'failed to reload server certificate; the last one is kept');
    }
    return this.#material;
  }
}
