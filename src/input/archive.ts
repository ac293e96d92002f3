/** Finds the archive that a path refers to. The path may continue inside the archive, as in `a.tar/member`. */
import { type Stats, statSync } from 'node:fs';
import { dirname, relative, sep } from 'node:path';
import { containerOf } from '../format/archive/container.ts';

export interface PackedPath {
  /** Path of the archive, or the label of a stream. */
  path: string;
  /** Path inside the archive, with slashes. Empty to select its only database. */
  inner: string;
  /** Path of a separate WAL directory inside the archive. */
  walInner?: string | undefined;
  /** Opens the stream that is read instead of a file. */
  openStream?: () => Promise<AsyncIterable<Uint8Array>>;
}

/**
 * Splits `path` into an archive file and a path inside it. Returns undefined if `path` does not lead to an archive or
 * cannot be read.
 */
export function archiveOf(path: string): PackedPath | undefined {
  for (let at = path; ; at = dirname(at)) {
    const stat = statOf(at);
    if (stat) {
      const inner = relative(at, path).replaceAll(sep, '/');
      return stat.isFile() && containerOf(at) ? { path: at, inner } : undefined;
    }
    if (at === dirname(at)) return undefined;
  }
}

function statOf(path: string): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}
