/** Detects file changes cheaply enough to check on every connection. */
import { statSync } from 'node:fs';

/**
 * Returns a string that changes whenever the file is written, replaced or relinked. Returns a fixed string while the
 * file is missing.
 */
export function fileFingerprintOf(path: string): string {
  try {
    const { dev, ino, size, mtimeNs, ctimeNs } = statSync(path, { bigint: true });
    return `${dev}:${ino}:${size}:${mtimeNs}:${ctimeNs}`;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? 'unreadable';
  }
}
