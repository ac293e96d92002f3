/** The options of one attempt of a call, and the errors of its connection. */
import { RpcError, STATUS } from '../rpc/status.ts';

export interface CallOptions {
  /** Longest wait for the next message in milliseconds. Absent or 0 means no limit. */
  silenceMs?: number | undefined;
  /** Time after which the call fails with DEADLINE_EXCEEDED. It is also sent to the server. */
  timeoutMs?: number | undefined;
  /** Signal that cancels the call. */
  signal?: AbortSignal | undefined;
  /** Metadata added to the channel's metadata. */
  metadata?: Readonly<Record<string, string>> | undefined;
}

/** A failed or lost connection. The message names the endpoint. */
export class ConnectionError extends RpcError {
  constructor(message: string, cause?: unknown) {
    super(STATUS.unavailable, message, cause);
  }
}

/** The failure of a call that no server has processed. Even a write can be sent again. */
export class UnsentError extends ConnectionError {}

/** The cause of a failed connection that the server closed before its first frame, as a server with TLS does. */
export class ClosedByServerError extends Error {}
