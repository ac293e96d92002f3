/** Helpers that decode requests, encode responses and map errors for all methods. */
import { CorruptError } from '../../errors.ts';
import type { MessageInit, Message } from '../../format/proto/field.ts';
import { hasNonUtf8Text } from '../../format/proto/message.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { rpcErrorOf } from '../rpc-errors.ts';
import type { Call, Stream, StreamHandler, UnaryHandler } from '../transport/handler-types.ts';

type Answer<A> = MessageInit<A> | Uint8Array;

/**
 * Returns a unary handler. An error from `run` ends the call with the corresponding etcd status. `run` may
 * return a response that is already encoded.
 */
export function unary<Q, A>(
  request: Message<Q>,
  response: Message<A>,
  run: (request: Q, call: Call) => Answer<A> | Promise<Answer<A>>,
): UnaryHandler {
  const encode = (answer: Answer<A>): Uint8Array =>
    answer instanceof Uint8Array ? answer : response.encode(answer);
  // Avoid `async` here, so that a handler that answers synchronously does not allocate a promise.
  return (bytes, call) => {
    try {
      const answer = run(decodeRequest(request, bytes), call);
      if (!(answer instanceof Promise)) return encode(answer);
      return answer.then(encode, (error: unknown) => {
        throw rpcErrorOf(error);
      });
    } catch (error) {
      throw rpcErrorOf(error);
    }
  };
}

/** Returns a server-streaming handler. A client that half-closes without a request gets no response. */
export function serverStream<Q>(
  request: Message<Q>,
  run: (request: Q, stream: Stream) => Promise<void>,
): StreamHandler {
  return stream(async (call) => {
    const bytes = await call.receive();
    if (bytes !== undefined) await run(decodeRequest(request, bytes), call);
  });
}

/** Wraps a stream handler so that its errors end the call with the corresponding etcd status. */
export function stream(run: StreamHandler): StreamHandler {
  return async (call) => {
    try {
      await run(call);
    } catch (error) {
      throw rpcErrorOf(error);
    }
  };
}

/** Decodes a request. Throws INTERNAL if it is malformed, as Go servers do. */
export function decodeRequest<Q>(request: Message<Q>, bytes: Uint8Array): Q {
  try {
    const decoded = request.decode(bytes);
    // Reject strings that are not UTF-8, as etcd 3.7 does. That version cannot start from a WAL that contains them.
    if (hasNonUtf8Text(decoded))
      throw new CorruptError('proto.malformed', `${request.name} does not decode: text is not UTF-8`);
    return decoded;
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    throw new RpcError(STATUS.internal, `grpc: error unmarshalling request: ${error.message}`, error);
  }
}

/** Sends a message and waits for the stream to drain if its buffer is full. */
export async function sendWaiting(call: Stream, message: Uint8Array): Promise<void> {
  if (!call.send(message)) await call.drained();
}
