/** Builds the report items of a key. */
import { keyText } from './key-text.ts';
import type { Item } from './report-entry.ts';

/** Returns `key`, a `latin1` string, as JSON has it. For a binary key, adds its bytes in base64. */
export function keyDocument(key: string): { key: string; keyBytes?: string } {
  const text = keyText(key);
  const bytes = Buffer.from(key, 'latin1');
  return bytes.equals(Buffer.from(text)) ? { key: text } : { key: text, keyBytes: bytes.toString('base64') };
}

/** Returns the items of {@link keyDocument}. */
export function keyItems(key: string): Item[] {
  const { key: text, keyBytes } = keyDocument(key);
  const item = { json: 'key', field: 'Key', column: 'key', value: text };
  return keyBytes === undefined ? [item] : [item, { json: 'keyBytes', value: keyBytes }];
}
