/** Builds the report items of a key. */
import { keyText } from './key-text.ts';

/** Returns `key`, a `latin1` string, as JSON has it. For a binary key, adds its bytes in base64. */
export function keyDocument(key: string): { key: string; keyBytes?: string } {
  const text = keyText(key);
  const bytes = Buffer.from(key, 'latin1');
  return bytes.equals(Buffer.from(text)) ? { key: text } : { key: text, keyBytes: bytes.toString('base64') };
}
