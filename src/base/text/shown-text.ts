/** Formats bytes as text: like Go's `%q`, like `etcdctl --hex`, or for display. */
import { escapeText, isPrintable } from './go-text.ts';

const UTF8_SIZE_MAX = 4;

/** Formats bytes as `\x61\x62`. */
export function hexText(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString('hex')
    .replace(/../g, String.raw`\x$&`);
}

/** Decodes the bytes as text. Returns undefined if any character is unprintable. */
export function visibleText(bytes: Uint8Array): string | undefined {
  return isPrintable(bytes) ? Buffer.from(bytes).toString() : undefined;
}

/** Decodes the bytes as text, and escapes them if any character is unprintable. */
export function shownText(bytes: Uint8Array): string {
  return visibleText(bytes) ?? escapeText(bytes);
}

/** Escapes a stream of bytes like Go's `%q`, without the surrounding quotes. A character may span two chunks. */
export class GoQuoter {
  #rest: Uint8Array = new Uint8Array();

  /** Escapes a chunk. The last characters may be held back until the next chunk or {@link end}. */
  add(part: Uint8Array): string {
    const bytes = this.#rest.length === 0 ? part : Buffer.concat([this.#rest, part]);
    let end = bytes.length;
    for (let back = 1; back < UTF8_SIZE_MAX && back <= bytes.length; back++)
      if (bytes[bytes.length - back]! >= 0xc0) end = bytes.length - back;
    // Copies the bytes, because `Buffer.slice` would share memory with the chunk.
    this.#rest = new Uint8Array(bytes.subarray(end));
    return escapeText(bytes.subarray(0, end));
  }

  end(): string {
    const text = escapeText(this.#rest);
    this.#rest = new Uint8Array();
    return text;
  }
}
