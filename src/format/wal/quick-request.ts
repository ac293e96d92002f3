/**
 * A fast path for the most common entries: puts, deletes of one key, and transactions of these with compares of a number.
 * That includes every write of Kubernetes. Any other form, and any other order of fields, is left to the general decoder.
 */
import { CorruptError } from '../../errors.ts';
import { hasNonUtf8Text } from '../proto/message.ts';
import {
  type Compare,
  type DeleteRangeRequest,
  type InternalRaftRequest,
  type PutRequest,
  rangeRequest,
  requestHeader,
  type RequestOp,
} from '../proto/rpcpb.ts';
import { shortVarint, varintSize } from './entry.ts';

/** The first byte of each field that is read, by message. Source: etcd v3.6 api/etcdserverpb. */
const REQUEST = { put: 0x22, deleteRange: 0x2a, txn: 0x32 };
const TXN = { compare: 0x0a, success: 0x12, failure: 0x1a };
const OP = { range: 0x0a, put: 0x12, deleteRange: 0x1a };
const PAIR = { key: 0x0a, value: 0x12, lease: 0x18 };
const COMPARE = {
  result: 0x08,
  target: 0x10,
  key: 0x1a,
  version: 0x20,
  createRevision: 0x28,
  modRevision: 0x30,
};
/** The header has a tag of two bytes. */
const HEADER = { first: 0xa2, second: 0x06, id: 0x08 };
const ID_SIZE_MAX = 10;

const NOTHING = new Uint8Array();
const PLAIN_RANGE = rangeRequest.decode(NOTHING);

/** Returns whether the data of a normal entry begins as a put, a delete or a transaction. */
export const isKeyRequest = (data: Uint8Array): boolean =>
  data[0] === REQUEST.put || data[0] === REQUEST.deleteRange || data[0] === REQUEST.txn;

/**
 * Decodes the data of a normal entry. Returns undefined if it has any other form. Keys and values are views of `data`.
 * A header that holds only the request id is left out.
 */
export function quickRequest(data: Uint8Array): InternalRaftRequest | undefined {
  return isKeyRequest(data) ? new RequestReader(data).request() : undefined;
}

/** Returns whether {@link quickRequest} accepts the data. It makes no view of a key or a value. */
export function isQuickRequest(data: Uint8Array): boolean {
  return isKeyRequest(data) && new RequestReader(data, false).request() !== undefined;
}

/** After an unexpected byte, the position is NaN. Every later field is then absent, and the request is rejected at its end. */
class RequestReader {
  readonly #data: Uint8Array;
  #at = 0;
  /** End of the current message. */
  #end: number;

  readonly #keepsContent: boolean;

  constructor(data: Uint8Array, keepsContent = true) {
    this.#keepsContent = keepsContent;
    this.#data = data;
    this.#end = data.length;
  }

  request(): InternalRaftRequest | undefined {
    const request: InternalRaftRequest = { id: 0n };
    if (this.#has(REQUEST.put)) request.put = this.#put();
    else if (this.#has(REQUEST.deleteRange)) request.deleteRange = this.#deleteRange();
    else request.txn = this.#txn();
    if (!this.#has(HEADER.first) || this.#data[++this.#at] !== HEADER.second) return undefined;
    this.#enter();
    const data = this.#data;
    const start = this.#at;
    if (Number.isNaN(start) || this.#end !== data.length) return undefined;
    return isOnlyId(data, start) ? request : withHeader(request, data.subarray(start));
  }

  #txn(): NonNullable<InternalRaftRequest['txn']> {
    const outer = this.#enter();
    const compare: Compare[] = [];
    const success: RequestOp[] = [];
    const failure: RequestOp[] = [];
    while (this.#has(TXN.compare)) compare.push(this.#compare());
    while (this.#has(TXN.success)) success.push(this.#op());
    while (this.#has(TXN.failure)) failure.push(this.#op());
    return this.#leave(outer, { compare, success, failure });
  }

  #compare(): Compare {
    const outer = this.#enter();
    const result = this.#choice(COMPARE.result);
    const target = this.#choice(COMPARE.target);
    const compare: Compare = { result, target, key: this.#bytes(COMPARE.key), rangeEnd: NOTHING };
    if (this.#has(COMPARE.modRevision)) compare.modRevision = this.#int64(COMPARE.modRevision);
    else if (this.#has(COMPARE.version)) compare.version = this.#int64(COMPARE.version);
    else if (this.#has(COMPARE.createRevision)) compare.createRevision = this.#int64(COMPARE.createRevision);
    return this.#leave(outer, compare);
  }

  #op(): RequestOp {
    const outer = this.#enter();
    if (this.#has(OP.put)) return this.#leave(outer, { requestPut: this.#put() });
    if (this.#has(OP.deleteRange)) return this.#leave(outer, { requestDeleteRange: this.#deleteRange() });
    if (this.#has(OP.range)) return this.#leave(outer, { requestRange: this.#range() });
    return this.#leave(outer, {});
  }

  #range(): typeof PLAIN_RANGE {
    const key = this.#onlyKey();
    return this.#keepsContent ? { ...PLAIN_RANGE, key } : PLAIN_RANGE;
  }

  #put(): PutRequest {
    const outer = this.#enter();
    const key = this.#bytes(PAIR.key);
    const value = this.#bytes(PAIR.value);
    const lease = this.#int64(PAIR.lease);
    return this.#leave(outer, { key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false });
  }

  #deleteRange(): DeleteRangeRequest {
    return { key: this.#onlyKey(), rangeEnd: NOTHING, prevKv: false };
  }

  #onlyKey(): Uint8Array {
    const outer = this.#enter();
    return this.#leave(outer, this.#bytes(PAIR.key));
  }

  #has(tag: number): boolean {
    return this.#at < this.#end && this.#data[this.#at] === tag;
  }

  /** Passes the tag and the size of a field, and makes its end the current one. Returns the end of the outer message. */
  #enter(): number {
    const outer = this.#end;
    const size = shortVarint(this.#data, this.#at + 1, outer);
    this.#at += 1 + varintSize;
    this.#end = this.#at + size;
    if (varintSize === 0 || this.#end > outer) this.#at = NaN;
    return outer;
  }

  #leave<T>(outer: number, value: T): T {
    if (this.#at !== this.#end) this.#at = NaN;
    this.#end = outer;
    return value;
  }

  #bytes(tag: number): Uint8Array {
    if (!this.#has(tag)) return NOTHING;
    const outer = this.#enter();
    const start = this.#at;
    if (!Number.isNaN(start)) this.#at = this.#end;
    return this.#leave(outer, this.#keepsContent ? this.#data.subarray(start, this.#at) : NOTHING);
  }

  #choice(tag: number): number {
    if (!this.#has(tag)) return 0;
    const value = this.#data[this.#at + 1]!;
    this.#at = value < 0x80 ? this.#at + 2 : NaN;
    return value;
  }

  /** Reads a number of up to 63 bits. */
  #int64(tag: number): bigint {
    if (!this.#has(tag)) return 0n;
    const short = shortVarint(this.#data, ++this.#at, this.#end);
    this.#at += varintSize;
    if (varintSize > 0) return short === 0 || !this.#keepsContent ? 0n : BigInt(short);
    for (let value = 0n, shift = 0n; shift < 63n && this.#at < this.#end; shift += 7n) {
      const byte = this.#data[this.#at++]!;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    this.#at = NaN;
    return 0n;
  }
}

/** Returns whether a header is one valid varint, the request id. */
function isOnlyId(data: Uint8Array, start: number): boolean {
  const idSize = data.length - start - 1;
  if (data[start] !== HEADER.id || idSize < 1 || idSize > ID_SIZE_MAX) return false;
  for (let at = 1; at < idSize; at++) if (data[start + at]! < 0x80) return false;
  return data[start + idSize]! < (idSize === ID_SIZE_MAX ? 2 : 0x80);
}

/** With client certificates, as under kubeadm, every header names a user. */
function withHeader(request: InternalRaftRequest, bytes: Uint8Array): InternalRaftRequest | undefined {
  try {
    request.header = requestHeader.decode(bytes);
    return hasNonUtf8Text(request.header) ? undefined : request;
  } catch (error) {
    if (error instanceof CorruptError) return undefined;
    throw error;
  }
}
