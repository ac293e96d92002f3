/**
 * Hashes of a whole database. The hash of the Maintenance.Hash RPC omits the fields that differ between members,
 * whereas the hash of `snapshot status` includes them. Source: etcd v3.6 server/storage/schema/bucket.go.
 */
import { crc32c } from '../base/hash/crc32c.ts';
import { latin1 } from '../base/bytes/order.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { endOf, type LeafSource, type RowLeaf } from './backend/leaf-source.ts';

const UNCOUNTED = ['consistent_index', 'term', 'storageVersion'];

/** Computes Maintenance.Hash: CRC-32C of each bucket's name, keys and values. Throws `CorruptError`. */
export async function hashDatabase(file: LeafSource, pacer: Pacer): Promise<number> {
  let hash = 0;
  for (const bucket of file.buckets()) {
    hash = crc32c(bucket.name, hash);
    const hashPage = bucket.label === 'meta' ? hashMeta : hashLeaf;
    const leaves = file.leaves(bucket);
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      hash = hashPage(leaf, hash);
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  }
  return hash;
}

/** Adds a leaf to the hash. The keys and values of a checked leaf are contiguous, so one call covers them. */
export function hashLeaf(leaf: RowLeaf, hash: number): number {
  return leaf.count > 0 ? crc32c(leaf.bytes, hash, leaf.keyStart(0), endOf(leaf, leaf.count - 1)) : hash;
}

function hashMeta(leaf: RowLeaf, hash: number): number {
  let next = hash;
  for (let i = 0; i < leaf.count; i++) {
    const start = leaf.keyStart(i);
    const key = latin1(leaf.bytes.subarray(start, start + leaf.keySize(i)));
    if (!UNCOUNTED.includes(key)) next = crc32c(leaf.bytes, next, start, endOf(leaf, i));
  }
  return next;
}
