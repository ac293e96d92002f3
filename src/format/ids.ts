/**
 * Computes, formats and parses the 64-bit ids of members and clusters. Source: etcd v3.6
 * server/etcdserver/api/membership (member.go, cluster.go).
 */
import { createHash } from 'node:crypto';
import { ascending, compareBytes } from '../base/bytes/order.ts';

interface MemberSeed {
  peerUrls: readonly string[];
  /** The cluster's token. */
  token: string;
  /** Time at which the member joined a running cluster. Absent for initial and restored members. */
  addedAtSeconds?: number;
}

/** Computes a member id. The order of the peer URLs does not matter. */
export function memberId({ peerUrls, token, addedAtSeconds }: MemberSeed): bigint {
  const urls = peerUrls.map((url) => Buffer.from(url)).sort(compareBytes);
  const time = addedAtSeconds === undefined ? '' : String(addedAtSeconds);
  return firstEight(Buffer.concat([...urls, Buffer.from(token + time)]));
}

/** Computes the id of a cluster from its initial members, in any order. */
export function clusterId(memberIds: readonly bigint[]): bigint {
  const bytes = Buffer.alloc(8 * memberIds.length);
  const sorted = [...memberIds].sort(ascending);
  for (const [i, id] of sorted.entries()) bytes.writeBigUInt64BE(id, 8 * i);
  return firstEight(bytes);
}

function firstEight(bytes: Uint8Array): bigint {
  return createHash('sha1').update(bytes).digest().readBigUInt64BE(0);
}

/** Formats an id as unpadded hex, as etcd does in output and in the keys of `members`. */
export function formatId(id: bigint): string {
  return id.toString(16);
}

/** Parses the output of `formatId`. Returns undefined for any other text. */
export function parseId(text: string): bigint | undefined {
  return /^(?:0|[1-9a-f][0-9a-f]{0,15})$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

/** Returns whether a text from the operator is the name, the id or a peer URL of a member. A text `id` is in hex. */
export function isMemberCalled(
  { id, name, peerUrls }: { id: bigint | string; name: string; peerUrls: readonly string[] },
  text: string,
): boolean {
  return text !== '' && [name, typeof id === 'string' ? id : formatId(id), ...peerUrls].includes(text);
}
