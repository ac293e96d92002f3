/** Decodes the request in a normal WAL entry. */
import { hasRawBytes } from '../../base/text/go-text.ts';
import { CorruptError, type Where } from '../../errors.ts';
import { type InternalRaftRequest, internalRaftRequest } from './rpcpb.ts';
import { type V2Request, v2Request } from './v2pb.ts';

/** The decoded data of a normal entry. The kind `empty` is the no-op entry with which a leader begins its term. */
export type Request =
  | { kind: 'empty' }
  | { kind: 'v3'; request: InternalRaftRequest }
  | { kind: 'v2'; request: V2Request };

/** The fields of an `InternalRaftRequest` that hold requests. */
export type RequestName = Exclude<keyof InternalRaftRequest, 'header' | 'id'>;

const REQUEST_NAMES = Object.keys(internalRaftRequest.fields).filter(
  (name) => name !== 'header' && name !== 'id',
) as RequestName[];

/** Possible first bytes of a v2 request: the tag of field 1 (the id) and the tag of field 2 (the method). */
const ID_TAG = 0x08;
const METHOD_TAG = 0x12;

/**
 * Decodes the data of a normal entry. No marker distinguishes a bare v2 request from a v3 request. Like etcd v3.6
 * (server/etcdserver/server.go), this tries v3 first and falls back to v2. A v2 request fails as v3 because it has the
 * method name where v3 expects a message. If both attempts fail, throws the `CorruptError` of the v3 attempt.
 */
export function requestOf(data: Uint8Array | undefined, where?: Where): Request {
  if (data === undefined || data.length === 0) return { kind: 'empty' };
  let request: InternalRaftRequest;
  try {
    request = internalRaftRequest.decode(data, where);
  } catch (error) {
    return { kind: 'v2', request: bareV2Request(data, error, where) };
  }
  return request.v2 ? { kind: 'v2', request: request.v2 } : { kind: 'v3', request };
}

function bareV2Request(data: Uint8Array, v3Error: unknown, where?: Where): V2Request {
  let request: V2Request;
  try {
    request = v2Request.decode(data, where);
  } catch (error) {
    throw error instanceof CorruptError ? v3Error : error;
  }
  if (request.method === '' || hasRawBytes(request.method)) throw v3Error;
  return request;
}

/**
 * Returns whether the data of a normal entry is a valid v2 request. etcd writes fields in ascending order, so the first
 * byte decides most cases.
 */
export function isV2Request(data: Uint8Array | undefined): boolean {
  const first = data?.[0];
  if (first !== ID_TAG && first !== METHOD_TAG) return false;
  try {
    return requestOf(data).kind === 'v2';
  } catch (error) {
    if (error instanceof CorruptError) return false;
    throw error;
  }
}

/** Returns the field name of the request, or undefined if the request type is unknown. */
export function requestName(request: Partial<Record<RequestName, unknown>>): RequestName | undefined {
  return REQUEST_NAMES.find((name) => request[name] !== undefined);
}
