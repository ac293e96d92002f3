/** Reads a file or standard input as a sequence of chunks. */
import { fstatSync, readSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import { Pacer, type ProgressSink } from '../work/pacer.ts';
import { ioError } from './io-error.ts';

/** The path that means standard input. */
export const STDIN = '-';

/** Chunk size in bytes. A chunk is small enough to stay in one core's CPU cache while it is inflated or hashed. */
const CHUNK_SIZE = 256 << 10;

export interface Pace {
  signal?: AbortSignal | undefined;
  progress?: ProgressSink | undefined;
}

/** A random-access source, such as a file or a scratch file. */
export interface Extent {
  readonly size: number;
  /** Fills the buffer `into` with the bytes that start at `offset`. */
  readInto(offset: number, into: Uint8Array): void;
}

/** Yields the bytes in [from, to) as chunks; by default the whole source. Each chunk overwrites the previous one. */
export async function* extentChunks(
  source: Extent,
  { from = 0, to = source.size, ...pace }: Pace & { from?: number; to?: number },
): AsyncGenerator<Uint8Array> {
  const pacer = new Pacer(pace);
  const chunk = new Uint8Array(Math.min(CHUNK_SIZE, to - from));
  for (let offset = from; offset < to; offset += chunk.length) {
    if (pacer.isDue()) await pacer.yieldIfDue(offset, source.size);
    const part = chunk.subarray(0, Math.min(chunk.length, to - offset));
    source.readInto(offset, part);
    yield part;
  }
}

export async function* stdinChunks(pace: Pace): AsyncGenerator<Uint8Array> {
  const pacer = new Pacer(pace);
  const { stdin } = process;
  let doneBytes = 0;
  // The process that writes to the pipe may stall indefinitely, so the signal must be able to abort a pending read.
  if (pace.signal) addAbortSignal(pace.signal, stdin);
  try {
    // Node reads a directory as an empty stream, whereas this call fails.
    if (fstatSync(0).isDirectory()) readSync(0, new Uint8Array(1));
    for await (const chunk of stdin as AsyncIterable<Uint8Array>) {
      if (pacer.isDue()) await pacer.yieldIfDue(doneBytes);
      doneBytes += chunk.length;
      yield chunk;
    }
    // Ctrl-C also stops the process that writes to the pipe. Check for it, because the input may have ended early.
    pacer.check();
  } catch (error) {
    pacer.check();
    throw ioError(error, { operation: 'read', path: 'standard input' });
  }
}

const ZEROS = Buffer.alloc(64 << 10);

/** Returns the index of the first nonzero byte, or -1 if there is none. */
export function findNonzeroByte(chunk: Uint8Array): number {
  for (let at = 0; at < chunk.length; at += ZEROS.length) {
    const piece = chunk.subarray(at, at + ZEROS.length);
    if (ZEROS.subarray(0, piece.length).equals(piece)) continue;
    return at + piece.findIndex((byte) => byte !== 0);
  }
  return -1;
}
