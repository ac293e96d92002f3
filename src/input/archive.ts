/** Finds the archive that a path refers to. The path may continue inside the archive, as in `a.tar/member`. */
import { type Stats, statSync } from 'node:fs';
import { dirname, relative, sep } from 'node:path';
import { containerOf } from '../format/archive/container.ts';
import type { Context } from '../context.ts';
import { findStreamSource } from './sources.ts';

export interface PackedPath {
  /** Path of the archive, or the label of a stream. */
  path: string;
  /** Path inside the archive, with slashes. Empty to select its only database. */
  inner: string;
  /** Path of a separate WAL directory inside the archive. */
  walInner?: string | undefined;
  /** Whether `path` is the URL of the stream. */
  isRemote?: boolean;
  /** Modification time of a remote file in milliseconds since 1970. */
  modifiedMs?: number | undefined;
  /** Opens the stream that is read instead of a file. */
  openStream?: () => Promise<AsyncIterable<Uint8Array>>;
}

/** Returns the stream or the archive that must be unpacked to read an operand, if there is one. */
export function findPackedPath(
  operand: string,
  options: { sizeBytes?: number | undefined },
  context: Context,
): PackedPath | undefined {
  const source = findStreamSource(operand);
  if (!source) return splitArchivePath(operand);
  const { label = operand } = source;
  return {
    path: label,
    inner: '',
    isRemote: !source.label,
    async openStream() {
      const chunks = await source.open(operand, context, options.sizeBytes);
      return context.tapStream?.(chunks) ?? chunks;
    },
  };
}

/**
 * Splits `path` into an archive file and a path inside it. Returns undefined if `path` does not lead to an archive or
 * cannot be read.
 */
export function splitArchivePath(path: string): PackedPath | undefined {
  for (let at = path; ; at = dirname(at)) {
    const stat = statIfReadable(at);
    if (stat) {
      const inner = relative(at, path).replaceAll(sep, '/');
      return stat.isFile() && containerOf(at) ? { path: at, inner } : undefined;
    }
    if (at === dirname(at)) return undefined;
  }
}

function statIfReadable(path: string): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}
