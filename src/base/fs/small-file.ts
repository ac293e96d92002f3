/** The one reader of small files: settings, keys, certificates, passwords and facts. It also reads pipes. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { UsageError } from '../../errors.ts';
import { ioError } from './io-error.ts';

/** Above the 10 MB that the kubelet allows for a manifest. */
export const SMALL_FILE_BYTES_MAX = 16 << 20;
const CHUNK_BYTES = 1 << 16;
/** Encodings by their byte-order mark. */
const ENCODINGS: Record<string, string> = { fffe: 'utf-16le', feff: 'utf-16be' };

/** The content of each pipe, by its inode. A pipe gives it only once, but a certificate is read for each connection. */
const drainedPipes = new Map<number, Buffer>();

/** Decodes UTF-8, or the UTF-16 that a byte-order mark announces. The mark is dropped. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(ENCODINGS[bytes.subarray(0, 2).toHex()]).decode(bytes);
}

/** Throws `usage` above {@link SMALL_FILE_BYTES_MAX}. */
export function assertSmall(name: string, sizeBytes: number): void {
  if (sizeBytes > SMALL_FILE_BYTES_MAX)
    throw new UsageError(
      'usage',
      `${name} is larger than ${SMALL_FILE_BYTES_MAX >> 20} MiB, the limit for settings, keys and facts`,
    );
}

/** Throws `io.` errors, and like {@link assertSmall}. */
export function readSmallFile(path: string): Buffer {
  let fd: number | undefined;
  try {
    fd = openSync(path, 'r');
    const stats = fstatSync(fd);
    assertSmall(path, stats.size);
    const bytes = readToEnd(fd, path);
    if (!stats.isFIFO()) return bytes;
    if (bytes.length > 0) drainedPipes.set(stats.ino, bytes);
    return drainedPipes.get(stats.ino) ?? bytes;
  } catch (error) {
    throw ioError(error, { operation: fd === undefined ? 'open' : 'read', path });
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

function readToEnd(fd: number, path: string): Buffer {
  const chunks: Buffer[] = [];
  for (let sizeBytes = 0; ;) {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const count = readSync(fd, chunk);
    if (count === 0) return Buffer.concat(chunks);
    assertSmall(path, (sizeBytes += count));
    chunks.push(chunk.subarray(0, count));
  }
}

/** Throws like {@link readSmallFile}. */
export const readTextFile = (path: string): string => decodeText(readSmallFile(path));
