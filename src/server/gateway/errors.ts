/**
 * Maps gRPC statuses to HTTP responses. etcd 3.5 uses grpc-gateway v1 and later versions use v2, which has different
 * codes and bodies.
 */
import { RpcError, STATUS, type Status } from '../../rpc/status.ts';
import type { Version } from '../../store/versions.ts';
import { emulationOf } from '../emulation.ts';

const HTTP_CODES: Readonly<Record<Status, number>> = {
  [STATUS.ok]: 200,
  [STATUS.cancelled]: 499,
  [STATUS.unknown]: 500,
  [STATUS.invalidArgument]: 400,
  [STATUS.deadlineExceeded]: 504,
  [STATUS.notFound]: 404,
  [STATUS.alreadyExists]: 409,
  [STATUS.permissionDenied]: 403,
  [STATUS.resourceExhausted]: 429,
  [STATUS.failedPrecondition]: 400,
  [STATUS.aborted]: 409,
  [STATUS.outOfRange]: 400,
  [STATUS.unimplemented]: 501,
  [STATUS.internal]: 500,
  [STATUS.unavailable]: 503,
  [STATUS.dataLoss]: 500,
  [STATUS.unauthenticated]: 401,
};
/** Go's `http.StatusText` for the codes that can occur. */
const HTTP_TEXTS: Readonly<Record<number, string>> = {
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  408: 'Request Timeout',
  409: 'Conflict',
  429: 'Too Many Requests',
  500: 'Internal Server Error',
  501: 'Not Implemented',
  503: 'Service Unavailable',
  504: 'Gateway Timeout',
};

export function httpCodeOf(status: Status, emulated: Version): number {
  return status === STATUS.cancelled && emulationOf(emulated).hasFirstGateway ? 408 : HTTP_CODES[status];
}

/** Returns the body of an error response. */
export function errorBody({ status, message }: RpcError, emulated: Version): string {
  const first = emulationOf(emulated).hasFirstGateway ? { error: message } : {};
  return JSON.stringify({ ...first, code: status, message: message === '' ? undefined : message });
}

/** Returns the line that reports an error in a stream, without the newline. */
export function errorLine({ status, message }: RpcError, emulated: Version): string {
  if (!emulationOf(emulated).hasFirstGateway) return JSON.stringify({ error: { code: status, message } });
  const code = httpCodeOf(status, emulated);
  return JSON.stringify({
    error: { grpc_code: status, http_code: code, message, http_status: HTTP_TEXTS[code] },
  });
}

/** Errors for an unknown path and for a method other than POST. */
export const noRoute = (): RpcError => new RpcError(STATUS.notFound, HTTP_TEXTS[404]!);
export const noMethod = (): RpcError => new RpcError(STATUS.unimplemented, HTTP_TEXTS[405]!);
