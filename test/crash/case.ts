/**
 * The definition of a crash case, and builders for its world. A world is one directory with everything that the
 * operation reads and writes, so its old and new states are two trees.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemorySource } from '../../src/base/fs/source.ts';
import { readMetas } from '../../src/format/bolt/meta.ts';
import { type Context, plainContext } from '../../src/context.ts';
import type { Version } from '../../src/store/versions.ts';
import { readFixture, unpacked } from '../support/fixtures.ts';
import { type Content, contentOf, type Entry, plantTree, readTree, type Tree } from './tree.ts';

export interface Case {
  name: string;
  /** Whether the gate runs the case. It runs one case for each way in which a command writes, and `test:full` runs all. */
  isInGate?: boolean;
  before(): Tree | Promise<Tree>;
  run(root: string, context: Context): Promise<unknown>;
  /** The equivalent command line. */
  args?: (root: string) => string[];
  /** Databases and data directories to verify if they exist. */
  checked: ReadonlyArray<{ path: string; walDir?: string }>;
  /** A database that must exist at all times. */
  swapped?: string;
  /** A database that is changed by one transaction, and not by a rename. */
  edited?: string;
  /** Whether the case performs the same file operations as another one, with different content. */
  isVariant?: boolean;
  /** Source and target versions of a migration. */
  versions?: { from: Version; to: Version };
  /** Whether a second run refuses because the first run's result exists. */
  isRefusedOnceDone?: boolean;
  /** Paths that the error message asks to remove if a kill between two units makes a second run refuse. */
  inTheWay?: readonly string[];
}

export const TIMEOUT_MS = 2000;
/** Owner of the files, if the tests have permission to set one. */
const OWNER =
  process.getuid?.() === 0 ? { uid: 4242, gid: 4343 } : { uid: process.getuid!(), gid: process.getgid!() };
/** Segment size, reduced from 64 MB. */
const SEGMENT_BYTES = 1 << 18;

export const directory = (mode = 0o700): Entry => ({ mode, ...OWNER, content: undefined });
export const file = (bytes: Uint8Array, mode = 0o600): Entry => ({
  mode,
  ...OWNER,
  content: contentOf(bytes),
});

/** Reads a data directory as the tree `data`, with less preallocated space in its WAL. */
export function treeOfMember(dataDir: string): Tree {
  const tree: Tree = new Map([['data', directory()]]);
  for (const [path, entry] of readTree(dataDir)) {
    const { content } = entry;
    const isLog = path.endsWith('.wal') || path.endsWith('.tmp');
    const sizeBytes = isLog ? Math.max(SEGMENT_BYTES, content!.bytes.length) : content?.sizeBytes;
    const trimmed = content && sizeBytes !== undefined ? { ...content, sizeBytes } : undefined;
    tree.set(`data/${path}`, { ...entry, ...OWNER, content: trimmed });
  }
  return tree;
}

export const dataDirectory = (archive: string, inner: string) => (): Tree =>
  treeOfMember(unpacked(archive, inner));

export const DATA_DATABASE = 'data/member/snap/db';

/** Returns the size of a database up to its high-water mark. */
export function usedSizeOf({ bytes }: Content): number {
  const { live } = readMetas(new MemorySource(bytes));
  return live.highWaterMark * live.pageSize;
}

/** Returns a world with a backup and the given existing files. The result is written to the same directory. */
export function backup(version: Version, present: ReadonlyArray<[string, Entry]> = []): () => Tree {
  return () =>
    new Map([
      ['backup.db', file(readFixture(`snap/snap-${version}.db`))],
      ['here', directory(0o755)],
      ...present,
    ]);
}

export const written = (version: Version): (() => Tree) =>
  dataDirectory(`datadir/datadir-${version}.tar.gz`, `d${version}`);

/** Returns the tree that another case produces. */
export async function after(other: Case): Promise<Tree> {
  const root = mkdtempSync(join(tmpdir(), 'etcdkit-crash-'));
  try {
    plantTree(root, await other.before());
    await other.run(root, plainContext());
    return readTree(root);
  } finally {
    rmSync(root, { recursive: true });
  }
}
