/** Formats a key for display. */
import { showBytes } from '../bytes/order.ts';

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const CONTROL = /\p{Cc}/u;

/** Decodes `key`, a `latin1` string, as UTF-8. Falls back to hex for a binary key. */
export function keyText(key: string): string {
  const bytes = Buffer.from(key, 'latin1');
  try {
    const text = utf8.decode(bytes);
    if (!CONTROL.test(text)) return text;
  } catch {
    // The key is not valid UTF-8.
  }
  return showBytes(bytes);
}

/** A key in JSON. */
export interface KeyJson {
  /** The key as text. A binary key is shown in hex, and may be cut off. */
  key: string;
  /** The exact bytes of the key, in base64. */
  keyBase64: string;
}

/** Returns the JSON fields of `key`, a `latin1` string. */
export function keyJson(key: string): KeyJson {
  return { key: keyText(key), keyBase64: Buffer.from(key, 'latin1').toString('base64') };
}
