/** Formats bytes like Go's `fmt` and `strconv`, which bbolt and etcd's tools use to print keys and values. */
import { isUtf8 } from 'node:buffer';
import { latin1 } from '../bytes/order.ts';

const PLAIN = /^[\x20-\x7e]*$/;
/** Characters that `unicode.IsPrint` rejects: all except letters, marks, numbers, punctuation, symbols and space. */
const UNPRINTABLE = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu;
/** C0 and C1 controls, the separators of lines and paragraphs, and the marks that change the direction of text. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const SPECIAL: Readonly<Record<number, string>> = {
  0x07: '\\a',
  0x08: '\\b',
  0x09: '\\t',
  0x0a: '\\n',
  0x0b: '\\v',
  0x0c: '\\f',
  0x0d: '\\r',
  0x22: '\\"',
  0x5c: '\\\\',
};
/** Escaped form of each byte that is not part of a multi-byte character. */
const ALONE = Array.from({ length: 0x100 }, (_, byte) => {
  const character = String.fromCharCode(byte);
  return SPECIAL[byte] ?? (PLAIN.test(character) ? character : `\\x${hex(byte, 2)}`);
});
/** Most bytes of text for one byte, as in `\xff`. */
const ESCAPE_SIZE_MAX = 4;
const ALONE_WORDS = Uint32Array.from(ALONE, (text) =>
  Buffer.from(text.padEnd(ESCAPE_SIZE_MAX)).readUInt32LE(),
);
const ALONE_SIZES = Uint8Array.from(ALONE, ({ length }) => length);
const CODE_POINT_MAX = 0x10ffff;
/** Chunk size in bytes for converting long values to text. */
const PIECE_SIZE = 64 << 10;

const utf8 = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');

/** Returns a prefix of at most `size` bytes that does not end inside a character. */
export function startOfText(bytes: Uint8Array, size: number): Uint8Array {
  if (bytes.length <= size) return bytes;
  let end = size;
  for (let back = 0; back < 3 && (bytes[end]! & 0xc0) === 0x80; back++) end--;
  return bytes.subarray(0, end);
}

/** Splits `bytes` into chunks at character boundaries. */
export function* pieces(bytes: Uint8Array): Generator<Uint8Array> {
  for (let rest = bytes; rest.length > 0;) {
    const piece = startOfText(rest, PIECE_SIZE);
    yield piece;
    rest = rest.subarray(piece.length);
  }
}

/** Returns whether `bytes` is valid UTF-8 and all characters are printable. */
export function isPrintable(bytes: Uint8Array): boolean {
  for (const piece of pieces(bytes)) if (utf8(piece).search(UNPRINTABLE) >= 0) return false;
  return isUtf8(bytes);
}

/** Returns `bytes` as text if it is printable, otherwise as hex. */
export function readable(bytes: Uint8Array): string {
  return isPrintable(bytes) ? utf8(bytes) : bytes.toHex();
}

/** Quotes `bytes` like Go's `%q`. */
export function quote(bytes: Uint8Array): string {
  return `"${escapeText(bytes)}"`;
}

/** Like {@link quote}, but without the enclosing quotes. */
export function escapeText(bytes: Uint8Array): string {
  const plain = latin1(bytes);
  if (PLAIN.test(plain)) return plain.replaceAll(/["\\]/g, '\\$&');
  return escapeBytes(bytes).toString('utf8');
}

/** The buffer of {@link escapeBytes} for up to one piece. */
const escapedPiece = Buffer.allocUnsafeSlow(ESCAPE_SIZE_MAX * (PIECE_SIZE + 1));

/** Like {@link escapeText}, but returns the text in UTF-8. It is valid until the next call of either. */
export function escapeBytes(bytes: Uint8Array): Buffer {
  const text =
    bytes.length > PIECE_SIZE ? Buffer.allocUnsafe(ESCAPE_SIZE_MAX * (bytes.length + 1)) : escapedPiece;
  const view = new DataView(text.buffer, text.byteOffset, text.length);
  let length = 0;
  for (let at = 0; at < bytes.length;) {
    const byte = bytes[at]!;
    const size = byte < 0x80 ? 0 : characterSize(bytes, at);
    if (size === 0) {
      view.setUint32(length, ALONE_WORDS[byte]!, true);
      length += ALONE_SIZES[byte]!;
      at++;
      continue;
    }
    let code = byte & (0x7f >> size);
    for (let i = 1; i < size; i++) code = (code << 6) | (bytes[at + i]! & 0x3f);
    if (isPrintableCode(code)) for (let i = 0; i < size; i++) text[length++] = bytes[at + i]!;
    else length += text.write(escapeCharacter(String.fromCodePoint(code)), length);
    at += size;
  }
  return text.subarray(0, length);
}

/** For each code point: 1 if it is printable, −1 if not, and 0 before its first test. */
let printableCodes: Int8Array | undefined;

function isPrintableCode(code: number): boolean {
  printableCodes ??= new Int8Array(CODE_POINT_MAX + 1);
  printableCodes[code] ||= String.fromCodePoint(code).search(UNPRINTABLE) < 0 ? 1 : -1;
  return printableCodes[code] === 1;
}

/** Returns whether {@link escapeControls} changes the text. */
export function hasControls(text: string): boolean {
  return text.search(CONTROLS) >= 0;
}

/** Escapes control characters as JSON does, so that text from a file or its name cannot control a terminal. */
export function escapeControls(line: string): string {
  return line.replace(CONTROLS, escapeCharacter);
}

/** Like {@link escapeControls}, but keeps line breaks and tabs. The value of a JSON text stays the same. */
export function escapeControlsInLines(text: string): string {
  return text.replace(CONTROLS, (character) =>
    '\n\t'.includes(character) ? character : escapeCharacter(character),
  );
}

/**
 * Base for preserving invalid UTF-8 in a string. An invalid byte 0xNN is stored as the lone surrogate U+DCNN, as in
 * Python's `surrogateescape`.
 */
const RAW_BYTE_BASE = 0xdc00;
const RAW_BYTE = /[\udc80-\udcff]/u;

/** Decodes a Go string, which may contain invalid UTF-8. {@link encodeString} restores the original bytes. */
export function decodeString(bytes: Uint8Array): string {
  const text = utf8(bytes);
  // `isUtf8` comes second, because it shares the fault that `compareBytes` avoids.
  if (!text.includes('\ufffd') || isUtf8(bytes)) return text;
  const units = Buffer.allocUnsafe(2 * bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length;) {
    const byte = bytes[at]!;
    const size = characterSize(bytes, at);
    if (size > 0) length += units.write(utf8(bytes.subarray(at, at + size)), length, 'utf16le');
    else length = units.writeUInt16LE(byte < 0x80 ? byte : RAW_BYTE_BASE + byte, length);
    at += size || 1;
  }
  return units.toString('utf16le', 0, length);
}

/** Encodes text as UTF-8 and restores the raw bytes that {@link decodeString} preserved. */
export function encodeString(text: string): Uint8Array {
  if (!hasRawBytes(text)) return Buffer.from(text);
  const bytes = Buffer.allocUnsafe(Buffer.byteLength(text));
  let length = 0;
  for (const character of text) {
    if (hasRawBytes(character)) bytes[length++] = character.charCodeAt(0) - RAW_BYTE_BASE;
    else length += bytes.write(character, length);
  }
  return bytes.subarray(0, length);
}

/** Returns whether the text was decoded from bytes that are not UTF-8. */
export function hasRawBytes(text: string): boolean {
  return RAW_BYTE.test(text);
}

/** Escapes a character by its code point. */
function escapeCharacter(character: string): string {
  const code = character.codePointAt(0)!;
  return code < 0x10000 ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`;
}

/** Returns the size in bytes of the multi-byte character at `at`, or 0 if there is none. */
function characterSize(bytes: Uint8Array, at: number): number {
  const first = bytes[at] ?? 0;
  if (first < 0xc2 || first > 0xf4) return 0;
  const size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  // Rejects overlong encodings, surrogates and code points above U+10FFFF.
  const low = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const high = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  const second = bytes[at + 1] ?? 0;
  if (second < low || second > high) return 0;
  for (let i = 2; i < size; i++) if (((bytes[at + i] ?? 0) & 0xc0) !== 0x80) return 0;
  return size;
}

function hex(value: number, width: number): string {
  return value.toString(16).padStart(width, '0');
}
