/**
 * The sources of an input. An operand is a local path unless a row of `STREAM_SOURCES` claims it. A stream is read
 * once, into a temporary directory, with the limits on archives. A new source is one more row.
 */
import type { Context } from '../context.ts';
import { isS3Url } from './s3/url.ts';

export interface StreamSource {
  /** Name of the stream in messages. It is absent if the operand is a name, by which it can be read again. */
  label?: string;
  matches(operand: string): boolean;
  /** Returns the bytes of the input. `sizeBytes` is its listed size. Ending the iteration releases the source. */
  open(operand: string, context: Context, sizeBytes?: number): Promise<AsyncIterable<Uint8Array>>;
}

/** The first matching row applies. Each row loads its code on demand. */
const STREAM_SOURCES: readonly StreamSource[] = [
  {
    label: 'standard input',
    matches: (operand) => operand === '-',
    open: async (_operand, { signal }) => (await import('../base/fs/chunks.ts')).stdinChunks({ signal }),
  },
  {
    matches: isS3Url,
    open: async (url, context, sizeBytes) =>
      (await import('./s3/read.ts')).readObject(url, context, sizeBytes),
  },
];

/** Returns the source of a stream, or undefined if the operand is a local path. */
export function findStreamSource(operand: string): StreamSource | undefined {
  return STREAM_SOURCES.find((source) => source.matches(operand));
}

/** Returns the local path that an operand names, or undefined for a stream. */
export function toLocalPath(operand: string): string | undefined {
  return findStreamSource(operand) ? undefined : operand;
}
