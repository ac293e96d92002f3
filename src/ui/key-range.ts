/**
 * Converts operands and flags to a key range as etcdctl does. The result selects one key, a range, a prefix, or all
 * keys starting at a given key.
 */
import { prefixEnd } from '../base/bytes/order.ts';
import { UsageError } from '../errors.ts';
import type { RangeRequest } from '../format/proto/rpcpb.ts';
import { flagText } from './flags.ts';

const FIRST_KEY = Uint8Array.of(0);
/** Range end that means no upper bound. */
const NO_END = FIRST_KEY;

interface KeyWords {
  key: string;
  /** Exclusive end of the range. */
  end: string | undefined;
}

interface KeyFlags {
  prefix: boolean;
  'from-key': boolean;
}

/** Returns the range. Throws `usage` for conflicting flags or an empty key. */
export function keyRangeOf(
  { key, end }: KeyWords,
  { prefix, 'from-key': isFrom }: KeyFlags,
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

export function contradiction(a: string, b: string): UsageError {
  return new UsageError('usage', `${flagText(a)} and ${flagText(b)} contradict each other`);
}
