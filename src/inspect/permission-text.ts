/** Formats the permissions of a role as etcdctl does. */
import { compareBytes, prefixEnd } from '../base/bytes/order.ts';
import type { Permission } from '../format/proto/authpb.ts';
import { shownText } from '../base/text/shown-text.ts';

export const TYPE_NAMES = ['READ', 'WRITE', 'READWRITE'];
const NO_END = Uint8Array.of(0);
/** Key range shown for the root role, which can access all keys regardless of its stored permissions. */
export const EVERYTHING = '[, <open ended>';

/** Formats a range as etcdctl does: `a`, `[a, c)`, `[a, b) (prefix a)`, `[a, <open ended>`. */
export function rangeText(
  { key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>,
  decode = shownText,
): string {
  const from = decode(key);
  if (rangeEnd.length === 0) return from;
  if (compareBytes(rangeEnd, NO_END) === 0) return `[${from}, <open ended>`;
  const isPrefix = key.length > 0 && compareBytes(prefixEnd(key), rangeEnd) === 0;
  return `[${from}, ${decode(rangeEnd)})${isPrefix ? ` (prefix ${from})` : ''}`;
}
