/**
 * `kv ls`: lists keys as a tree of slash-separated paths, with totals for each directory. A directory is listed before
 * its contents, so there are two passes over the keys: one to count and one to list.
 */
import { prefixEnd } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { FindingSink } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { readState, type StateOptions } from '../../replay/state.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';

export interface TreeOptions extends Pick<StateOptions, 'until'> {
  /** Byte prefix of the keys to list. */
  prefix: Uint8Array;
  /** Maximum depth. Deeper keys only count towards the totals of their ancestors. */
  levelMax: number;
  revision: number;
  walDir: string | undefined;
  report: FindingSink;
}

export interface TreeNode {
  /** Full path, decoded as `latin1`. A directory's path ends in a slash. */
  name: string;
  /** Depth, starting at 1 directly below the prefix. */
  level: number;
  isDirectory: boolean;
  /** Number of keys in the directory, or 1 for a key. */
  keyCount: number;
  /** Total size of the values. */
  sizeBytes: number;
}

/** Calls `take` for each node in name order until it returns false. */
export async function listTree(
  path: string,
  { prefix, levelMax, revision, until, walDir, report }: TreeOptions,
  context: Context,
  take: (node: TreeNode) => boolean,
): Promise<void> {
  const { disk, signal } = context;
  await readState(path, { revision, until, walDir, report }, context, async ({ rows }) => {
    const pacer = new Pacer({ signal });
    const end = prefixEnd(prefix);
    const range = { from: prefix, to: end.length === 0 ? undefined : end };
    using directory = await KeyDirectory.read(rows, { disk, pacer, range, report });
    const totals = new Totals();
    const counted = new PathWalk(prefix.length, levelMax);
    for (const entry of directory.live()) {
      counted.enter(entry.key);
      for (const { index } of counted.parents) totals.add(index, entry);
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    const told = new PathWalk(prefix.length, levelMax);
    for (const entry of directory.live()) {
      const begun = told.enter(entry.key);
      for (const parent of told.parents.slice(told.parents.length - begun))
        if (!take({ ...parent, ...totals.of(parent.index), isDirectory: true })) return;
      if (told.parents.length < levelMax && !take(keyNode(entry, told.parents.length + 1))) return;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  });
}

const SLASH = '/';

interface Directory {
  name: string;
  level: number;
  /** Sequence number of the directory in key order. */
  index: number;
}

/** Tracks the parent directories of the current key during a sorted scan. */
class PathWalk {
  readonly parents: Directory[] = [];
  readonly #start: number;
  readonly #levelMax: number;
  #count = 0;

  /** `start` is the length of the prefix shared by all keys. */
  constructor(start: number, levelMax: number) {
    this.#start = start;
    this.#levelMax = levelMax;
  }

  /** Updates `parents` for `key`, which must sort after all earlier keys. Returns the number of new parents. */
  enter(key: string): number {
    const { parents } = this;
    const known = parents.findIndex(({ name }) => !key.startsWith(name));
    if (known >= 0) parents.length = known;
    const kept = parents.length;
    // Skip a slash at the start of the key or directly after the prefix, because it would give an empty directory name.
    let from = parents.at(-1)?.name.length ?? this.#start + Number(key[this.#start] === SLASH);
    while (parents.length < this.#levelMax) {
      const slash = key.indexOf(SLASH, from);
      if (slash < 0) break;
      from = slash + 1;
      parents.push({ name: key.slice(0, from), level: parents.length + 1, index: this.#count++ });
    }
    return parents.length - kept;
  }
}

/** Key count and size of each directory, by index. */
class Totals {
  readonly #keyCounts: number[] = [];
  readonly #sizes: number[] = [];

  add(index: number, { valueSize }: KeyEntry): void {
    this.#keyCounts[index] = (this.#keyCounts[index] ?? 0) + 1;
    this.#sizes[index] = (this.#sizes[index] ?? 0) + valueSize;
  }

  of(index: number): Pick<TreeNode, 'keyCount' | 'sizeBytes'> {
    return { keyCount: this.#keyCounts[index]!, sizeBytes: this.#sizes[index]! };
  }
}

function keyNode({ key, valueSize }: KeyEntry, level: number): TreeNode {
  return { name: key, level, isDirectory: false, keyCount: 1, sizeBytes: valueSize };
}
