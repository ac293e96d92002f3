/** Finds the archive or the unpacked bundle that a path refers to. The path may continue inside, as in `a.tar/member`. */
import { type Stats, statSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { containerOf } from '../format/archive/container.ts';
import { MANIFEST_NAME } from './manifest.ts';

/** The paths within a bundle that can be an input. */
const BUNDLE_INPUTS = ['', 'member', 'member/wal', 'member/snap/db', 'snapshot.db'];

export interface BundlePath {
  /** The directory that holds the manifest. */
  directory: string;
  /** Path below `directory`, with slashes. Empty for the whole bundle. */
  inner: string;
}

export interface PackedPath {
  /** Path of the archive, or the label of a stream. */
  path: string;
  /** Path inside the archive, with slashes. Empty to select its only database. */
  inner: string;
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

/** Returns the directory with a manifest that `path` names or is a part of. Does not read the manifest. */
export function unpackedBundleOf(path: string): BundlePath | undefined {
  if (!statOf(path)) return undefined;
  for (const inner of BUNDLE_INPUTS) {
    const directory = join(path, inner.replaceAll(/[^/]+/g, '..'));
    const isPart = resolve(directory, inner) === resolve(path);
    if (isPart && statOf(join(directory, MANIFEST_NAME))?.isFile()) return { directory, inner };
  }
  return undefined;
}

function statOf(path: string): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}
