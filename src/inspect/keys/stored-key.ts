/** The form in which the library returns a key. */
import { formatId } from '../../format/ids.ts';
import type { ShownKey } from './shown-key.ts';

/** One version of a key. The buffers belong to the caller. */
export interface StoredKey {
  /** The bytes of the key. */
  key: Buffer;
  /** The bytes of the value. */
  value: Buffer;
  /** Revision at which the key was created. */
  createRevision: number;
  /** Revision of this version. */
  modRevision: number;
  /** Number of writes since the key was created. */
  version: number;
  /** Id of the lease that the key is attached to. */
  leaseId: string | null;
}

/** Copies a key and its value out of the borrowed buffers. */
export function toStoredKey(shown: ShownKey): StoredKey {
  const { key, createRevision, modRevision, version, lease } = shown;
  const value = Buffer.concat(Array.from(shown.value, (part) => Buffer.from(part)));
  const leaseId = toLeaseId(lease);
  return { key: Buffer.from(key, 'latin1'), value, createRevision, modRevision, version, leaseId };
}

/** Returns the id for JSON, which is null for a key without a lease. */
export function toLeaseId(lease: bigint): string | null {
  return lease === 0n ? null : formatId(BigInt.asUintN(64, lease));
}
