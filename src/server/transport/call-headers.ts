/** Recognizes gRPC requests and validates their headers. */
import { isKnownEncoding, unknownEncoding } from '../../rpc/framing.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { parseTimeout } from '../../rpc/timeout.ts';

const CONTENT_TYPE = /^application\/grpc(?:[+;]|$)/;

export type CallHeaders = Record<string, string | string[] | undefined>;

/** The gRPC error and HTTP status with which a call is refused. */
export interface CallRefusal {
  error: RpcError;
  httpStatus?: number;
}

/** Reports whether a request is gRPC, using the same test as etcd on a shared port. */
export function isGrpc(headers: CallHeaders): boolean {
  return String(headers['content-type'] ?? '').includes('application/grpc');
}

/** Returns grpc-go's error for invalid call headers, or undefined if they are valid. */
export function refusalOf(headers: CallHeaders): CallRefusal | undefined {
  const type = headers['content-type'];
  if (typeof type !== 'string' || !CONTENT_TYPE.test(type)) {
    const text = `invalid gRPC request content-type ${JSON.stringify(type ?? '')}`;
    return { error: new RpcError(STATUS.invalidArgument, text), httpStatus: 415 };
  }
  const method = headers[':method'];
  if (method !== 'POST') {
    const text = `Received a HEADERS frame with :method ${JSON.stringify(method)} which should be POST`;
    return { error: new RpcError(STATUS.internal, text), httpStatus: 405 };
  }
  const timeout = headers['grpc-timeout'];
  if (timeout !== undefined) {
    try {
      parseTimeout(String(timeout));
    } catch (error) {
      return { error: error as RpcError, httpStatus: 400 };
    }
  }
  const encoding = headers['grpc-encoding'];
  if (encoding !== undefined && !isKnownEncoding(String(encoding))) {
    return { error: unknownEncoding(String(encoding)) };
  }
  return undefined;
}
