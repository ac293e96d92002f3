/** The client's TLS handshake. It accepts the servers that Go accepts. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { connect, DEFAULT_CIPHERS, type TLSSocket } from 'node:tls';
import { isFile } from '../base/fs/directory.ts';
import { systemAuthorities } from '../format/tls/files.ts';
import { indicatedNameOf } from '../format/tls/names.ts';
import { certificatesIn } from '../format/tls/trust.ts';
import type { ChannelTls } from './endpoint.ts';

/** Go trusts every certificate of a CA file, regardless of its issuer, and accepts RSA keys of 1024 bits. */
export const GO_TRUST = { allowPartialTrustChain: true, ciphers: `${DEFAULT_CIPHERS}:@SECLEVEL=1` };

export interface Handshake extends ChannelTls {
  /** Name or address that the server's certificate must list. */
  host: string;
  /** OpenSSL's error for an earlier connection. If it is set, Go's rules decide, and a rejection repeats this error. */
  rejection?: Error | undefined;
}

/** Returns the TLS socket once the server's certificate is accepted. Throws Node's error otherwise. */
export async function shakeHands(raw: Socket, handshake: Handshake): Promise<TLSSocket> {
  const { host, cert, key, isInsecure, rejection } = handshake;
  const ca = handshake.ca ?? (isInsecure ? undefined : readDefaultAuthorities());
  // The import comes first, because the socket would have no listener for its errors meanwhile.
  const chain = rejection && (await import('../format/tls/chain.ts'));
  const socket = connect({
    socket: raw,
    host,
    servername: indicatedNameOf(host),
    ALPNProtocols: ['h2'],
    ca,
    ...GO_TRUST,
    // Go ignores a malformed block in a chain, and OpenSSL does not.
    cert: certificatesIn(cert ?? '').join('') || cert,
    key,
    rejectUnauthorized: !isInsecure && !rejection,
  });
  await once(socket, 'secureConnect');
  if (!chain) return socket;
  const authorities = certificatesIn(ca ?? '');
  if (chain.isIssuedForServer(socket.getPeerX509Certificate(), { host, authorities })) return socket;
  socket.destroy();
  throw rejection;
}

function readDefaultAuthorities(): string {
  const extra = process.env['NODE_EXTRA_CA_CERTS'] ?? '';
  return [...systemAuthorities(), ...(isFile(extra) ? [readFileSync(extra, 'utf8')] : [])].join('\n');
}
