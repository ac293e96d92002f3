/** Formats keys and values as the bbolt CLI does (bbolt v1.5 cmd/bbolt/command/utils.go). */
import { createHash } from 'node:crypto';
import { escapeBytes, isPrintable, pieces } from '../../base/text/go-text.ts';

/** Chunks of output. Byte chunks are written unchanged, and each is valid until the next is read. */
export type Parts = Iterable<string | Uint8Array>;

export type ByteFormat = 'auto' | 'ascii-encoded' | 'hex' | 'bytes' | 'redacted';

const FORMATS: Readonly<Record<ByteFormat, (bytes: Uint8Array) => Parts>> = {
  auto: (bytes) => (isPrintable(bytes) ? pieces(bytes) : hexParts(bytes)),
  'ascii-encoded': quotedParts,
  hex: hexParts,
  bytes: pieces,
  redacted: (bytes) => {
    const digest = createHash('sha256').update(bytes).digest('hex');
    return [`<redacted len:${bytes.length} sha256:${digest}>`];
  },
};

/** Formats bytes in chunks, so that a large value needs little memory. */
export function formatBytes(bytes: Uint8Array, format: ByteFormat): Parts {
  return FORMATS[format](bytes);
}

/** Formats bytes as one string. The `bytes` format loses invalid UTF-8. */
export function formatText(bytes: Uint8Array, format: ByteFormat): string {
  let text = '';
  for (const part of formatBytes(bytes, format))
    text += typeof part === 'string' ? part : Buffer.from(part).toString('utf8');
  return text;
}

/** Quotes bytes like Go's `%q`. */
export function* quotedParts(bytes: Uint8Array): Parts {
  yield '"';
  for (const piece of pieces(bytes)) yield escapeBytes(piece);
  yield '"';
}

function* hexParts(bytes: Uint8Array): Generator<string> {
  for (const piece of pieces(bytes)) yield piece.toHex();
}
