/**
 * Converts operands and flags to a key range as etcdctl does. The result selects one key, a range, a prefix, or all
 * keys starting at a given key.
 */
import { prefixEnd } from '../base/bytes/order.ts';
import { UsageError } from '../errors.ts';
import type { RangeRequest } from '../format/proto/rpcpb.ts';
import { contradiction, flagText } from './flags.ts';

const FIRST_KEY = Uint8Array.of(0);
/** Range end that means no upper bound. */
const NO_END = FIRST_KEY;

/** The options that widen a key to a range. They exclude each other. */
export interface RangeOptions {
  /** Exclusive end of a range that starts at the key. */
  rangeEnd?: string | undefined;
  /** Selects all keys that begin with the key. An empty key selects all keys. */
  prefix?: boolean | undefined;
  /** Selects the key and all keys after it in byte order. */
  fromKey?: boolean | undefined;
}

/** Returns the range. Throws `usage` for conflicting options or an empty key. */
export function selectRange(
  key: string,
  { rangeEnd: end, prefix, fromKey: isFrom }: RangeOptions,
): Pick<RangeRequest, 'key' | 'rangeEnd'> {
  if (prefix && isFrom) throw contradiction('prefix', 'from-key');
  const bytes = Buffer.from(key);
  if (prefix || isFrom) {
    if (end !== undefined)
      throw new UsageError(
        'usage',
        `${flagText(prefix ? 'prefix' : 'from-key')} cannot be used with a range end`,
      );
    if (key === '') return { key: FIRST_KEY, rangeEnd: NO_END };
    const last = prefix ? prefixEnd(bytes) : NO_END;
    return { key: bytes, rangeEnd: last.length === 0 ? NO_END : last };
  }
  if (key === '') {
    const hint = `'' ${flagText('prefix')} means all keys`;
    throw new UsageError('usage', 'the key must not be empty', { hint });
  }
  return { key: bytes, rangeEnd: Buffer.from(end ?? '') };
}
