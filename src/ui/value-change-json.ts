/** The differences between two values, as `diff` and `kv history` return them. */
import { withSafeNumbers } from './print/json.ts';
import type { ValueChange } from '../inspect/value-diff/values.ts';

/** One difference between two values of a key. */
export interface ValueChangeJson {
  /** Whether the field is new, is gone, or has another content. */
  change: 'added' | 'removed' | 'changed';
  /** Path of the field, such as `spec.replicas`. It is empty for the whole value. */
  field: string;
  /** Old content of the field, unless `lines` or `binary` is set. An integer beyond 2^53 is a decimal string. */
  before: unknown;
  /** New content of the field, in the same form. */
  after: unknown;
  /** The hunks of `diff -u`, for a text of several lines. */
  lines: readonly string[];
  /** Set if the values have no known structure, or are too large to parse. */
  binary: BinaryChange | null;
}

/** The difference between two values that are compared as bytes. */
export interface BinaryChange {
  /** Size of the old value. */
  sizeBeforeBytes: number;
  /** Size of the new value. */
  sizeBytes: number;
  /** Offset of the first byte that differs. */
  offset: number;
}

/** Returns null if the values were not compared. */
export function valueChangesJson(changes: readonly ValueChange[] | undefined): ValueChangeJson[] | null {
  return changes ? withSafeNumbers(changes.map(valueChangeJson)) : null;
}

function valueChangeJson(change: ValueChange): ValueChangeJson {
  const blank = { change: 'changed', field: '', before: null, after: null, lines: [], binary: null } as const;
  if (!('path' in change)) {
    const { beforeSize: sizeBeforeBytes, afterSize: sizeBytes, firstDifference: offset } = change;
    return { ...blank, binary: { sizeBeforeBytes, sizeBytes, offset } };
  }
  if ('lines' in change) return { ...blank, field: change.path, lines: change.lines };
  const { path: field, before, after } = change;
  const kind = before === undefined ? 'added' : after === undefined ? 'removed' : 'changed';
  return { ...blank, change: kind, field, before: before ?? null, after: after ?? null };
}
