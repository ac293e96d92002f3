/** Reads the TLS settings and produces the warnings that etcd logs about them. */
import { addressOf } from '../../format/urls.ts';
import type { ServerConfig } from '../../server/config.ts';
import { hasNoPair, NO_TLS, type TlsInfo } from '../../server/tls/tls-info.ts';
import type { SettingNote, Settings } from './settings.ts';

export function readTls(settings: Settings): TlsInfo {
  const years = settings.integer('self-signed-cert-validity');
  return {
    certFile: settings.text('cert-file') ?? '',
    keyFile: settings.text('key-file') ?? '',
    trustedCaFile: settings.text('trusted-ca-file') ?? '',
    ownCertFile: settings.text('client-cert-file') ?? '',
    ownKeyFile: settings.text('client-key-file') ?? '',
    isClientCertAuth: settings.boolean('client-cert-auth'),
    allowedHostnames: settings.list('client-cert-allowed-hostname'),
    crlFile: settings.text('client-crl-file') ?? '',
    isAuto: settings.boolean('auto-tls'),
    // In a configuration file, zero selects the default.
    validityYears: settings.isFromFile ? years || NO_TLS.validityYears : years,
    cipherSuites: settings.list('cipher-suites'),
    minVersion: settings.text('tls-min-version')!,
    maxVersion: settings.text('tls-max-version') ?? '',
  };
}

/** Returns warnings about unused TLS settings (etcd v3.6 server/embed/etcd.go `configureClientListeners`). */
export function tlsNotes({ clientTls, listenClientUrls, listenClientHttpUrls }: ServerConfig): SettingNote[] {
  const notes: SettingNote[] = [];
  const warn = (message: string, fields: Record<string, unknown> = {}): void => {
    notes.push({ level: 'warn', fields, message });
  };
  const hasPair = !hasNoPair(clientTls);
  if (clientTls.isAuto && hasPair) warn('ignoring client auto TLS since certs given');
  for (const url of [...listenClientUrls, ...listenClientHttpUrls]) {
    if (addressOf(url).isSecure) continue;
    const fields = { 'client-url': url };
    if (hasPair || clientTls.isAuto) {
      warn(
        'scheme is http or unix while key and cert files are present; ignoring key and cert files',
        fields,
      );
    }
    if (clientTls.isClientCertAuth) {
      warn(
        'scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for this URL',
        fields,
      );
    }
  }
  return notes;
}
