/** Reads words, quoted strings and numbers with Go's syntax. Bytes that are not UTF-8 are kept; see `decodeString`. */
import { decodeString, encodeString } from '../../base/text/go-text.ts';
import { CtlError } from './exit.ts';

/** Source of a pattern for a string in double quotes. */
export const QUOTED = String.raw`"(?:\\.|[^\\"])*"`;

const WORD = new RegExp(String.raw`${QUOTED}|'[^']*'|[^\s"']\S*`, 'g');
const PIECE = /\\(?:x[\da-fA-F]{2}|[0-3][0-7]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|.)|[^\\]+/gs;
const ESCAPES: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  t: 9,
  n: 10,
  v: 11,
  f: 12,
  r: 13,
  '"': 34,
  '\\': 92,
};

/** Splits a line of input into words. Double quotes allow Go's escapes, and single quotes allow none. */
export function splitWords(line: string): string[] {
  return (line.match(WORD) ?? []).map((word) => {
    const text = /^["']/.test(word) ? unquoteGo(word) : word;
    if (text === undefined) throw new CtlError('invalidInput', 'invalid syntax');
    return text;
  });
}

/** Returns the content of a quoted string, or undefined if it has an invalid escape. */
export function unquoteGo(quoted: string): string | undefined {
  const inner = quoted.slice(1, -1);
  if (!quoted.startsWith('"')) return inner;
  const pieces = (inner.match(PIECE) ?? []).map(bytesOfPiece);
  return pieces.every((piece) => piece !== undefined) ? decodeString(Buffer.concat(pieces)) : undefined;
}

function bytesOfPiece(piece: string): Uint8Array | undefined {
  if (!piece.startsWith('\\')) return encodeString(piece);
  const kind = piece[1]!;
  if (piece.length === 2) return kind in ESCAPES ? Uint8Array.of(ESCAPES[kind]!) : undefined;
  if (/\d/.test(kind)) return Uint8Array.of(parseInt(piece.slice(1), 8));
  const code = parseInt(piece.slice(2), 16);
  if (kind === 'x') return Uint8Array.of(code);
  return code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)
    ? undefined
    : Buffer.from(String.fromCodePoint(code));
}

/** Returns a 64-bit number, or the message of Go's `strconv.ParseInt` or `ParseUint` if the text is not one. */
export function parseGoInt(text: string, base: 10 | 16, kind: 'Int' | 'Uint' = 'Int'): bigint | string {
  const failure = (why: string): string => `strconv.Parse${kind}: parsing ${JSON.stringify(text)}: ${why}`;
  const [, sign, digits] = (base === 16 ? /^([+-]?)([\da-f]+)$/i : /^([+-]?)(\d+)$/).exec(text) ?? [];
  if (digits === undefined || (sign && kind === 'Uint')) return failure('invalid syntax');
  const value = BigInt(base === 16 ? `0x${digits}` : digits) * (sign === '-' ? -1n : 1n);
  return BigInt[`as${kind}N`](64, value) === value ? value : failure('value out of range');
}
