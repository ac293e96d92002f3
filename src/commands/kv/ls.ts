/**
 * `kv ls`: lists keys as a tree of slash-separated paths, with totals for each directory. A directory is listed before
 * its contents, so there are two passes over the keys: one to count and one to list.
 */
import { prefixEnd } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import type { ItemOptions } from '../../ui/options.ts';
import { readInput, type KeyReadOptions, type RevisionOptions } from '../../ui/state-options.ts';

/** The options of `kvLs`. */
export interface KvLsOptions extends KeyReadOptions, RevisionOptions {
  /** Prefix of the keys to list. It may end in the middle of a name. */
  prefix?: string | undefined;
  /** Number of levels, 1 by default. 0 lists all. Deeper keys only count towards their directories. */
  depth?: number | undefined;
}

/** A key, or a directory of keys. */
export interface KvLsItem {
  /** Full path. A directory's path ends in a slash. Bytes that are not printable are escaped. */
  name: string;
  /** Depth, starting at 1 directly below the prefix. */
  level: number;
  /** Whether the item is a directory. */
  directory: boolean;
  /** Number of keys in the directory, or 1 for a key. */
  keyCount: number;
  /** Total size of the values. */
  sizeBytes: number;
}

/** Passes on each item in name order, with its name decoded as `latin1`. */
export async function kvLs(
  path: string,
  options: KvLsOptions & ItemOptions<KvLsItem>,
  context: Context,
): Promise<void> {
  const { disk, signal } = context;
  const { depth = 1, onItem } = options;
  const prefix = Buffer.from(options.prefix ?? '');
  const levelMax = depth || Infinity;
  const end = prefixEnd(prefix);
  const range = { from: prefix, to: end.length === 0 ? undefined : end };
  await readInput(path, { ...options, shown: range }, context, async ({ rows, report }) => {
    const pacer = new Pacer({ signal, progress: context.progress?.('reading') });
    using directory = await KeyDirectory.read(rows, { disk, pacer, range, report });
    const totals = new Totals();
    const counted = new PathWalk(prefix.length, levelMax);
    for (const entry of directory.live()) {
      counted.enter(entry.key);
      for (const { index } of counted.parents) totals.add(index, entry);
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    const listed = new PathWalk(prefix.length, levelMax);
    for (const entry of directory.live()) {
      const begun = listed.enter(entry.key);
      for (const { name, level, index } of listed.parents.slice(listed.parents.length - begun))
        if (!(await onItem({ name, level, directory: true, ...totals.get(index) }))) return;
      const level = listed.parents.length + 1;
      const sizes = { keyCount: 1, sizeBytes: entry.valueSize };
      if (level <= levelMax && !(await onItem({ name: entry.key, level, directory: false, ...sizes })))
        return;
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

  get(index: number): Pick<KvLsItem, 'keyCount' | 'sizeBytes'> {
    return { keyCount: this.#keyCounts[index]!, sizeBytes: this.#sizes[index]! };
  }
}
