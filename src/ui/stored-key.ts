/** The form in which the library returns a key. */
import { formatId } from '../format/ids.ts';
import type { ShownKey } from './shown-key.ts';

/** One version of a key. The buffers belong to the caller. */
export interface StoredKey {
  key: Buffer;
  value: Buffer;
  createRevision: number;
  modRevision: number;
  /** Number of writes since the key was created. */
  version: number;
  /** Id of its lease in hex, or `0`. */
  lease: string;
}

export function storedKeyOf({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease,
}: Omit<ShownKey, 'valueSize'>): StoredKey {
  const parts = Array.from(value, (part) => Buffer.from(part));
  return {
    key: Buffer.from(key, 'latin1'),
    value: Buffer.concat(parts),
    createRevision,
    modRevision,
    version,
    lease: formatId(BigInt.asUintN(64, lease)),
  };
}
