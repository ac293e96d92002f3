/** The TLS layer as seen by a port. TLS setup and certificate checks are implemented elsewhere. */
import type { Socket } from 'node:net';

/** Performs the handshake on each connection of a port, and closes the connections that it rejects. */
export interface SecureLayer {
  /** Passes the TLS socket to `deliver` if the client is accepted. */
  open(raw: Socket, deliver: (socket: Socket) => void): void;
}

/** Reasons for rejecting a TLS client. `record` means that it sent invalid TLS data after a successful handshake. */
export const HANDSHAKE_REFUSALS = [
  'handshake',
  'timeout',
  'certificate',
  'hostname',
  'revoked',
  'address',
  'record',
] as const;

export type HandshakeRefusal = (typeof HANDSHAKE_REFUSALS)[number];

/** Counts of completed and refused handshakes. */
export class HandshakeStats {
  completed = 0;
  readonly refused: Record<HandshakeRefusal, number> = {
    handshake: 0,
    timeout: 0,
    certificate: 0,
    hostname: 0,
    revoked: 0,
    address: 0,
    record: 0,
  };
}
