/** Checks the pages that the last commit has written. It reads a few pages for each of them, whatever the size of the file. */
import { CorruptError, ignoreDamage } from '../../errors.ts';
import { type KeyBounds, PageChecker } from './check.ts';
import { BoltFile } from './file.ts';
import { withOlderMeta } from './meta.ts';
import type { Page } from './page.ts';

/** Skips the subtrees that an older tree has too. */
class NewPageChecker extends PageChecker {
  readonly #older: BoltFile;

  constructor(older: BoltFile) {
    super({ file: older.source.name, claims: undefined });
    this.#older = older;
  }

  override checkNode(page: Page, range: KeyBounds): boolean {
    return !this.#isShared(page.id, range.low ?? new Uint8Array()) && super.checkNode(page, range);
  }

  #isShared(id: number, firstKey: Uint8Array): boolean {
    try {
      const bucket = this.#older.bucket(this.bucket);
      return bucket !== undefined && this.#older.isOnPath(bucket, firstKey, id);
    } catch (error) {
      // A commit that never finished can have reused the pages of the older tree, but cannot have shortened the file.
      if (error instanceof CorruptError && error.code === 'io.short-read') throw error;
      return ignoreDamage(error) ?? false;
    }
  }
}

/** Throws `CorruptError` if a page is damaged that only the live tree has. Both meta pages must be valid. */
export function checkLastCommit({ source, metas }: BoltFile): void {
  const live = new BoltFile(source, { isReread: true });
  const checker = new NewPageChecker(new BoltFile(withOlderMeta(source, metas)!, { isReread: true }));
  for (const bucket of live.buckets()) {
    const leaves = live.leaves(bucket, { checker });
    while (leaves.next());
  }
}
