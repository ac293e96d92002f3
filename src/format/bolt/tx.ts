/**
 * Modifies a database in place with copy-on-write transactions. A commit writes to pages that are unreachable from the
 * live meta, then writes the new root page id to the other meta page. Commits are atomic: a crash leaves either the old
 * or the new state. A state that a reader protects with `hold` stays intact across any number of commits.
 *
 * Differs from bbolt: the freelist is never stored, as with etcd on Linux. Opening a database rebuilds the freelist by
 * walking the tree, and rejects a damaged database. The live meta is never overwritten. In a backup, its page number
 * may not match the parity of its transaction id; the next commit then skips one id.
 */
import type { Disk } from '../../base/fs/disk.ts';
import { FileSource, type Source } from '../../base/fs/source.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, ToolError } from '../../errors.ts';
import { PageChecker } from './check.ts';
import { BoltFile, type Bucket, describeBucket } from './file.ts';
import { FreePages, type PageRun } from './free-pages.ts';
import { checkFreelist } from './freelist.ts';
import { TREE_DEPTH_MAX, ELEMENT_BUCKET } from './layout.ts';
import { encodeMetaPage, type Meta } from './meta.ts';
import { PageFile } from './page-file.ts';
import { Page } from './page.ts';
import { CLAIM } from './reachable-pages.ts';
import { BoltTransaction, type PageChange } from './transaction.ts';
import { TreeReader } from './tree-reader.ts';
import { layOut } from './tx-pages.ts';
import { LeafWalk } from './walk.ts';

/** A growing file doubles in size, but grows by at most this many bytes at a time. */
const GROWTH_MAX = 16 << 20;

export interface BoltEditorOptions {
  /** Paces the initial walk of the tree. */
  pacer?: Pacer | undefined;
  /** Allocates new pages only at the high-water mark. The tree is then neither walked nor checked. */
  isAppendOnly?: boolean;
  /** Extends the file in advance, so that commits seldom change its size. */
  isGrowing?: boolean;
  /** Size of the page cache in bytes. */
  cacheBytes?: number | undefined;
  /** Receives the pages that each commit has made obsolete. */
  onReleased?: ((runs: readonly PageRun[]) => void) | undefined;
}

/**
 * Runs `edit` in one transaction on the database at `path`, commits it, and returns the live meta. The caller must hold
 * the database lock. If `edit` throws, the file is unchanged. Also throws the errors of `BoltEditor`.
 */
export async function editBolt(
  disk: Disk,
  path: string,
  edit: (tx: BoltTransaction) => void,
  options: BoltEditorOptions = {},
): Promise<Meta> {
  const editor = await BoltEditor.open(disk, path, options);
  // Closing can fail too, and `using` would then wrap both errors in one that is not a `ToolError`.
  try {
    const tx = editor.begin();
    edit(tx);
    return tx.commit();
  } finally {
    editor.close();
  }
}

/** A committed state whose pages are protected from reuse. */
export interface HeldState {
  readonly meta: Meta;
  /** One byte for each page, indexed by page id. The byte is 0 if this state uses the page, and nonzero otherwise. */
  readonly unneeded: Uint8Array;
  /** Ends the protection, so that later commits can reuse the pages of this state. */
  release(): void;
}

/** Pages released by one transaction while older states were held. */
interface Given {
  txid: bigint;
  runs: readonly PageRun[];
}

/** Constructor arguments prepared by `BoltEditor.open`. */
interface Opened {
  disk: Disk;
  fd: number;
  source: FileSource;
  file: BoltFile;
  free: FreePages;
  options: BoltEditorOptions;
}

/**
 * A database open for writing. The caller must hold the file lock and call `close` when done. The file must end with
 * its last page; if it is a backup, remove the trailing SHA-256 first.
 *
 * Memory use: one byte per page, the page buffers and cache, and the changes of one transaction.
 */
export class BoltEditor {
  readonly #disk: Disk;
  readonly #fd: number;
  readonly #source: FileSource;
  readonly #free: FreePages;
  readonly #pages: PageFile;
  readonly #checker: PageChecker;
  readonly #isGrowing: boolean;
  readonly #onReleased: BoltEditorOptions['onReleased'];
  /** Reads the live state. */
  readonly reader: TreeReader;
  #live: Meta;
  #neededCount: number;
  #fileSize: number;
  /** Top-level buckets of the live state by label, loaded lazily. */
  #buckets: Map<string, Bucket> | undefined;
  /** Pages of the stored freelist, which the first commit makes obsolete. */
  #freelist: PageRun | undefined;
  #transaction: BoltTransaction | undefined;
  /** Set from the start of a commit until it is durable. After a failed commit, the state on disk is unknown. */
  #isInDoubt = false;
  readonly #holds = new Set<HeldState>();
  /** Released pages that a held state may still use, sorted by transaction id. */
  #given: Given[] = [];

  private constructor({ disk, fd, source, file, free, options }: Opened) {
    this.#disk = disk;
    this.#fd = fd;
    this.#source = source;
    this.#live = file.live;
    this.#free = free;
    this.#neededCount = free.neededCount;
    this.#fileSize = Math.max(source.size, options.isGrowing ? file.sizeBytes : 0);
    this.#isGrowing = options.isGrowing ?? false;
    this.#onReleased = options.onReleased;
    this.#pages = new PageFile(this.#growingSource(), file.live.pageSize, file.live.highWaterMark);
    this.#checker = new PageChecker({ file: source.name, claims: undefined });
    this.reader = new TreeReader(this.#pages, this.#checker, options.cacheBytes);
    if (file.live.freelist !== undefined) {
      const page = new Page();
      file.pages.load(file.live.freelist, page);
      this.#freelist = { id: page.id, count: page.overflow + 1 };
    }
  }

  /**
   * Opens a database and walks the whole tree to find free pages, unless `isAppendOnly` is set. Throws `CorruptError`
   * at the first damage.
   */
  static async open(disk: Disk, path: string, options: BoltEditorOptions = {}): Promise<BoltEditor> {
    const { pacer = new Pacer() } = options;
    const source = new FileSource(path);
    let fd: number | undefined;
    try {
      const file = new BoltFile(source);
      const free = options.isAppendOnly
        ? FreePages.none(file.live.highWaterMark)
        : await findFreePages(file, pacer);
      fd = disk.openForUpdate(path);
      // A killed process may have left the live meta unsynced. Sync it now, because the next commit may overwrite pages
      // that the older meta still refers to.
      if (!options.isAppendOnly) disk.sync(fd);
      // A copied database may lack unused pages at its end. Extend the file, because readers expect it to reach the
      // high-water mark.
      const size = file.live.highWaterMark * file.live.pageSize;
      if (options.isGrowing && source.size < size) disk.truncate(fd, size);
      return new BoltEditor({ disk, fd, source, file, free, options });
    } catch (error) {
      source.close();
      if (fd !== undefined) disk.close(fd);
      throw error;
    }
  }

  /** Returns a source whose size grows with each commit. */
  #growingSource(): Source {
    const file = this.#source;
    const sizeNow = (): number => Math.max(file.size, this.#live.highWaterMark * this.#live.pageSize);
    return {
      name: file.name,
      get size() {
        return sizeNow();
      },
      readInto: (offset, into) => file.readInto(offset, into),
      readAhead: () => file.readAhead(),
      close() {},
    };
  }

  /** The meta of the last commit. */
  get live(): Meta {
    return this.#live;
  }

  /** Whether a commit is in progress, or failed and left the state on disk unknown. */
  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  /** Number of pages that the last commit needs, including the meta pages. */
  get neededCount(): number {
    return this.#neededCount;
  }

  /** Returns a top-level bucket of the last commit, for use with `reader`. */
  bucket(label: string): Bucket | undefined {
    this.#buckets ??= new Map(this.#readBuckets());
    return this.#buckets.get(label);
  }

  *#readBuckets(): Generator<[string, Bucket]> {
    this.#checker.bucket = '';
    const walk = new LeafWalk(this.#pages, this.#live.root, this.#checker);
    for (let leaf = walk.next(); leaf; leaf = walk.next()) {
      for (let i = 0; i < leaf.count; i++) {
        const bucket = describeBucket(leaf, i, this.#checker);
        if (bucket) yield [bucket.label, bucket];
      }
    }
  }

  /** Protects the pages of the last commit from reuse until the caller releases the returned state. */
  hold(): HeldState {
    const meta = this.#live;
    const held: HeldState = {
      meta,
      unneeded: this.#free.unneeded(meta.highWaterMark),
      release: () => {
        if (this.#holds.delete(held)) this.#giveUnheld();
      },
    };
    this.#holds.add(held);
    return held;
  }

  /** Frees the pages that no held state needs. */
  #giveUnheld(): void {
    const isHeld = ({ txid }: Given): boolean => [...this.#holds].some(({ meta }) => meta.txid < txid);
    for (const given of this.#given) {
      if (!isHeld(given)) for (const run of given.runs) this.#free.give(run);
    }
    this.#given = this.#given.filter(isHeld);
  }

  /** Starts a transaction. Only one can be open at a time. */
  begin(): BoltTransaction {
    if (this.#transaction?.isOpen) throw new ToolError('unexpected', 'a transaction is open already');
    if (this.#isInDoubt)
      throw new ToolError(
        'unexpected',
        'a commit has not ended, or failed: close the database and open it again',
      );
    this.#transaction = new BoltTransaction({
      live: this.#live,
      pages: this.#pages,
      free: this.#free,
      cache: this.reader.cache,
      commit: (settle) => {
        for (const _ of this.#commit(settle)) this.#disk.sync(this.#fd);
        return this.#live;
      },
      startCommit: async (settle) => {
        for (const _ of this.#commit(settle)) await this.#disk.startDataSync(this.#fd);
        return this.#live;
      },
    });
    return this.#transaction;
  }

  /** Runs a commit. Yields at each point where the caller must sync the file. */
  *#commit(settle: () => PageChange | undefined): Generator<undefined, void> {
    this.#isInDoubt = true;
    const change = this.#settleAndWrite(settle);
    if (change) {
      const meta = this.#nextMeta(change.root);
      yield;
      this.#disk.write(this.#fd, encodeMetaPage(meta), meta.page * meta.pageSize);
      yield;
      this.#goLive(meta, change);
    }
    this.#isInDoubt = false;
  }

  /**
   * Writes the data pages of a commit. A full disk at this step leaves the database unchanged, because no meta page
   * refers to the new pages yet.
   */
  #settleAndWrite(settle: () => PageChange | undefined): PageChange | undefined {
    const { highWaterMark } = this.#free;
    try {
      const change = settle();
      if (change) this.#writePages(change);
      return change;
    } catch (error) {
      if (error instanceof ToolError && error.code === 'io.no-space') {
        this.#free.untake(highWaterMark);
        this.#isInDoubt = false;
      }
      throw error;
    } finally {
      this.#pages.renew(this.#live.highWaterMark);
    }
  }

  #nextMeta(root: number): Meta {
    const { pageSize, sequence } = this.#live;
    const page = 1 - this.#live.page;
    let txid = this.#live.txid + 1n;
    if (txid % 2n !== BigInt(page)) txid++;
    return {
      page,
      pageSize,
      root,
      sequence,
      freelist: undefined,
      highWaterMark: this.#free.highWaterMark,
      txid,
    };
  }

  #writePages({ writes }: PageChange): void {
    const { pageSize } = this.#live;
    const needed = this.#free.highWaterMark * pageSize;
    // The file is extended first, so that an interrupted write cannot leave it ending inside a page.
    if (needed > this.#fileSize) {
      const spare = this.#isGrowing ? Math.ceil(Math.min(needed, GROWTH_MAX) / pageSize) * pageSize : 0;
      const size = needed + spare;
      this.#disk.truncate(this.#fd, size);
      if (!this.#isGrowing) this.#disk.sync(this.#fd);
      this.#fileSize = size;
    }
    for (const { id, bytes } of layOut(writes, pageSize)) this.#disk.write(this.#fd, bytes, id * pageSize);
  }

  #goLive(meta: Meta, { writes, released }: PageChange): void {
    this.#live = meta;
    this.#pages.renew(meta.highWaterMark);
    this.#buckets = undefined;
    const runs = this.#freelist ? [...released, this.#freelist] : released;
    this.#freelist = undefined;
    this.#onReleased?.(runs);
    for (const { id } of released) this.reader.cache.forget(id);
    for (const run of writes) this.#free.keep(run);
    if (this.#holds.size > 0) {
      for (const run of runs) this.#free.hold(run);
      this.#given.push({ txid: meta.txid, runs });
    } else for (const run of runs) this.#free.give(run);
    this.#neededCount = this.#free.neededCount;
  }

  /** Discards any open transaction and closes the file. */
  close(): void {
    this.#transaction?.discard();
    this.#source.close();
    this.#disk.close(this.#fd);
  }
}

async function findFreePages(file: BoltFile, pacer: Pacer): Promise<FreePages> {
  for (const bucket of file.buckets()) await claimBucket(file, bucket, pacer);
  checkFreelist(file);
  return FreePages.unclaimed(file.claims, file.live.highWaterMark);
}

/** Claims the pages of a bucket and its nested buckets. */
async function claimBucket(file: BoltFile, bucket: Bucket, pacer: Pacer, depth = 1): Promise<void> {
  if (depth > TREE_DEPTH_MAX) {
    throw new CorruptError('bolt.page.depth', `buckets are nested more than ${TREE_DEPTH_MAX} levels deep`, {
      where: { file: file.source.name, page: bucket.pageId },
    });
  }
  const nested: Bucket[] = [];
  const leaves = file.leaves(bucket);
  for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
    for (let i = 0; i < leaf.count; i++) {
      const inner = leaf.elementFlags(i) === ELEMENT_BUCKET ? file.describe(leaf, i) : undefined;
      if (inner) nested.push(inner);
    }
    if (pacer.isDue())
      await pacer.yieldIfDue(
        file.claims.highWaterMark - file.claims.count(CLAIM.none),
        file.claims.highWaterMark,
      );
  }
  for (const inner of nested) await claimBucket(file, inner, pacer, depth + 1);
}
