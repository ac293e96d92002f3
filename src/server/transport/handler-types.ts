/**
 * The interface between transports and services. Requests and replies are passed as bytes, so services do not depend on
 * HTTP and transports do not depend on message types.
 */

/** The context of a call. Metadata names are lower-case. */
export interface Call {
  /** Method path, such as `/etcdserverpb.KV/Put`. */
  path: string;
  metadata: ReadonlyMap<string, string>;
  /** Aborted when the client cancels, the deadline passes, or the connection closes. */
  signal: AbortSignal;
  /** Address of the client, for logs. */
  peer: string;
  /** Common name of the client's certificate, if the server trusts that certificate. */
  commonName: string | undefined;
}

/**
 * Handler of a unary call. A thrown `RpcError` sets the status, and any other error becomes INTERNAL. The handler owns
 * the request buffer and may retain it. It must not modify the reply after returning it.
 */
export type UnaryHandler = (request: Uint8Array, call: Call) => Uint8Array | Promise<Uint8Array>;

/** A bidirectional streaming call. */
export interface Stream extends Call {
  /** Returns the client's next message, or undefined after it half-closes. Throws if the call has ended. */
  receive(): Promise<Uint8Array | undefined>;
  /**
   * Queues a message. Returns false if the queue is full, in which case the caller should wait for {@link drained}. The
   * message is queued either way, so the queue keeps growing if the caller ignores the result. Does nothing after the
   * call has ended. The caller may send the same buffer on other streams, but must not modify it afterwards.
   */
  send(message: Uint8Array): boolean;
  /** Resolves when the send queue has room or the call has ended. */
  drained(): Promise<void>;
  /** Number of queued bytes that the client has not read. */
  readonly queuedBytes: number;
}

/** Handler of a streaming call. The call ends with OK when it returns, or with an error status when it throws. */
export type StreamHandler = (stream: Stream) => Promise<void>;

/** The methods of one service, by their full path. */
export interface Methods {
  unary?: Readonly<Record<string, UnaryHandler>>;
  stream?: Readonly<Record<string, StreamHandler>>;
}
