/**
 * The parts of grpc-js that the client and the server use. Loading it takes about 60 ms of CPU time.
 *
 * Its version is pinned, because these places depend on its internals or its texts. Their tests must pass before an
 * update: `client/credentials.ts`, `statusError` in `client/client-stream.ts`, `LAST_ERROR` in `client/channel.ts`, and
 * `guardStreams` in `server/transport/rpc-server.ts`.
 */
import { disableFastCalls } from '../base/work/program.ts';

export {
  CallCredentials,
  ChannelCredentials,
  Client,
  type ClientDuplexStream,
  connectivityState,
  type experimental,
  logVerbosity,
  Metadata,
  type sendUnaryData,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerUnaryCall,
  setLogVerbosity,
  type StatusObject,
} from '@grpc/grpc-js';

// grpc-js copies into a small buffer for each message.
disableFastCalls();

/** Returns a view of the bytes. It is the serializer of every method, because our codecs encode the messages. */
export const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
