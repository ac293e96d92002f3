/** Converts a report to the values that `JSON.stringify` accepts. */
import { type ErrorCode, ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';

/** `T` with each id as a hex string, as etcd prints it, each map as an object, and each error as its code and message. */
export type Plain<T> = T extends bigint
  ? string
  : T extends string | Uint8Array
    ? T
    : T extends ToolError
      ? { code: ErrorCode; message: string }
      : T extends ReadonlyMap<infer Key extends string, infer Value>
        ? Record<Key, Plain<Value>>
        : T extends object
          ? { [Key in keyof T]: Plain<T[Key]> }
          : T;

const asId = (value: bigint): string => formatId(BigInt.asUintN(64, value));

/** Returns a copy of the report as {@link Plain} describes it. By default, every `bigint` is an id. */
export function plainOf<T>(report: T, formatBigint = asId): Plain<T> {
  const convert = (value: unknown): unknown => {
    if (typeof value === 'bigint') return formatBigint(value);
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
    if (value instanceof ToolError) return { code: value.code, message: value.message };
    if (Array.isArray(value)) return value.map(convert);
    const entries: [string, unknown][] = value instanceof Map ? [...value] : Object.entries(value);
    return Object.fromEntries(entries.map(([key, item]) => [key, convert(item)]));
  };
  return convert(report) as Plain<T>;
}
