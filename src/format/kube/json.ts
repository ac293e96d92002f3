/** Prints objects as JSON like kubectl: sorted keys, indented by four spaces. */
import { compareBytes } from '../../base/bytes/order.ts';
import { canIndent } from '../proto/json-indentation.ts';
import { type JsonObject, type JsonValue, stringifyJson } from '../proto/json-ids.ts';

const INDENT = '    ';
const SURROGATE = /[\ud800-\udfff]/;

/** Prints one line if the indentation would be out of proportion. */
export function toIndentedJson(object: JsonObject): string {
  return `${canIndent(object) ? indented(object, '') : stringifyJson(object)}\n`;
}

function indented(value: JsonValue, margin: string): string {
  if (typeof value !== 'object' || value === null) return stringifyJson(value);
  const inner = `${margin}${INDENT}`;
  const items = Array.isArray(value)
    ? value.map((item) => indented(item, inner))
    : sortedKeys(value).map((key) => `${stringifyJson(key)}: ${indented(value[key]!, inner)}`);
  const [open, close] = Array.isArray(value) ? '[]' : '{}';
  return items.length === 0
    ? `${open}${close}`
    : `${open}\n${inner}${items.join(`,\n${inner}`)}\n${margin}${close}`;
}

/** Returns the keys in UTF-8 byte order, which is code point order. */
function sortedKeys(object: JsonObject): string[] {
  const keys = Object.keys(object).filter((key) => object[key] !== undefined);
  // Without surrogates, that is the order of JavaScript's strings.
  if (!keys.some((key) => SURROGATE.test(key))) return keys.sort();
  return keys.sort((a, b) => compareBytes(Buffer.from(a), Buffer.from(b)));
}
