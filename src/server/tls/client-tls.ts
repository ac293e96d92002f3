/** Builds the TLS state that all secure listeners share. */
import type { Disk } from '../../base/fs/disk.ts';
import type { ServerLog } from '../log.ts';
import type { HandshakeStats } from '../transport/secure.ts';
import { type KeyPair, readKeyPair } from '../../format/tls/files.ts';
import { Certificates } from './certificates.ts';
import { missingCipherSuites } from '../../format/tls/cipher-suites.ts';
import { keptSelfSigned, makeSelfSigned } from './self-signed.ts';
import { hasSecureUrl, isClientCertRequired, isSelfSigned, type TlsInfo, type TlsUrls } from './tls-info.ts';
import { TlsLayer } from './tls-layer.ts';

export interface ClientTlsOptions extends TlsUrls {
  info: TlsInfo;
  /** Directory that stores a generated certificate. If unset, the certificate is kept only in memory. */
  dataDir: string | undefined;
  stats: HandshakeStats;
  disk: Disk;
  log: ServerLog;
}

/** The TLS layers for client URLs and for metrics URLs. The metrics layer also checks the client's address. */
export interface ClientTls {
  clients: TlsLayer;
  metrics: TlsLayer;
}

/** Returns the TLS layers, or undefined if no URL uses TLS. Throws `server.config` if a file is unusable. */
export async function openClientTls(options: ClientTlsOptions): Promise<ClientTls | undefined> {
  const { log, stats } = options;
  const { info, pair } = await withCertificate(options);
  if (!hasSecureUrl(options)) return undefined;
  const missing = missingCipherSuites(info.cipherSuites);
  if (missing.length > 0)
    log.warn({ 'cipher-suites': missing }, 'skipping cipher suites that this host does not support');
  const certificates = new Certificates(info, log, pair);
  if (info.ownCertFile !== '' && !isSelfSigned(options.info)) readKeyPair(info.ownCertFile, info.ownKeyFile);
  const revocations =
    info.crlFile !== '' && isClientCertRequired(info)
      ? new (await import('./revocation.ts')).Revocations(info.crlFile, log)
      : undefined;
  const shared = { info, certificates, revocations, stats, log };
  log.info(
    {
      cert: info.certFile,
      key: info.keyFile,
      'trusted-ca': info.trustedCaFile,
      'client-cert-auth': info.isClientCertAuth,
      'crl-file': info.crlFile,
      'cipher-suites': info.cipherSuites,
    },
    'starting with client TLS',
  );
  return { clients: new TlsLayer(shared), metrics: new TlsLayer({ ...shared, isAddressChecked: true }) };
}

async function withCertificate(options: ClientTlsOptions): Promise<{ info: TlsInfo; pair?: KeyPair }> {
  const { info, dataDir, listenClientUrls, listenClientHttpUrls, disk, log } = options;
  if (!isSelfSigned(info)) return { info };
  const made = {
    urls: [...listenClientUrls, ...listenClientHttpUrls],
    validityYears: info.validityYears,
  };
  if (dataDir === undefined) return { info, pair: await makeSelfSigned(made) };
  return { info: { ...info, ...(await keptSelfSigned(dataDir, made, { disk, log })) } };
}
