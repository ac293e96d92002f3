/**
 * Compares the records of the last commit with those of the commit before, to which the older meta page points.
 *
 * A stale page can leave a valid tree that lacks records below the compaction, where no gap in the revisions shows the
 * loss. But only a compaction removes records, and it keeps the state at its revision. Both commits must have that state.
 */
import { fromLatin1, latin1, showBytes } from '../base/bytes/order.ts';
import { plural } from '../base/text/humanize.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { type Finding, ignoreDamage } from '../errors.ts';
import { type KeyBounds, PageChecker } from '../format/bolt/check.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { withOlderMeta } from '../format/bolt/meta.ts';
import type { Page } from '../format/bolt/page.ts';
import { CLAIM, type ReachablePages } from '../format/bolt/reachable-pages.ts';
import { keyValue } from '../format/proto/mvccpb.ts';
import { BoltView } from '../store/backend/bolt-view.ts';
import { findRecreatedKeys } from '../store/mvcc/compaction.ts';
import { compactRevisionOf, readMarks } from '../store/mvcc/marks.ts';
import { newestRevision } from '../store/mvcc/newest-revision.ts';
import { encodeRevision } from '../store/mvcc/record.ts';
import { eachRecord } from '../store/mvcc/records.ts';

/** Number of keys that are compared. By default, etcd compacts 1,000 records in one commit. */
const COMPARED_KEYS_MAX = 10_000;

/**
 * Returns a finding if the commits differ in that state. Call it after a walk of `live` has found no damage.
 * `assertIntact` must throw `CorruptError` for a damaged tree, because an unfinished commit reuses the older pages.
 */
export async function compareWithPreviousCommit(
  live: BoltFile,
  assertIntact: (tree: BoltFile) => Promise<unknown>,
  pacer: Pacer,
): Promise<Finding | undefined> {
  const source = withOlderMeta(live.source, live.metas);
  if (!source || live.metas.slots.every(({ meta }) => meta!.root === live.live.root)) return undefined;
  try {
    const revision = compactRevisionOf(readMarks(live));
    if (revision < 0 || revision > newestRevision(new BoltFile(source))) return undefined;
    const older = new BoltFile(source);
    const keys = await findRemovedKeys({ older, live }, pacer);
    for (const key of findRecreatedKeys(new BoltView(source), revision)) keys.delete(key);
    if (keys.size === 0) return undefined;
    const before = await modRevisionsAt(revision, keys, older, pacer);
    const after = await modRevisionsAt(revision, keys, live, pacer);
    const changed = [...before.keys()].filter((key) => before.get(key) !== after.get(key));
    if (changed.length === 0) return undefined;
    await assertIntact(new BoltFile(source));
    const key = changed[0]!;
    return {
      code: 'mvcc.lost-record',
      severity: 'lossy',
      where: { file: source.name, bucket: 'key', key },
      message: `the last commit has lost records of ${plural(changed.length, 'key')}, first ${showBytes(fromLatin1(key))}`,
      hint: 'a page is probably stale, as after a power cut',
    };
  } catch (error) {
    return ignoreDamage(error);
  }
}

/** Skips the subtrees that the last commit has kept. */
class FreedPageChecker extends PageChecker {
  readonly #kept: ReachablePages;

  constructor({ source, claims }: BoltFile, kept: ReachablePages) {
    super({ file: source.name, claims });
    this.#kept = kept;
  }

  override checkNode(page: Page, range: KeyBounds): boolean {
    const claim = this.#kept.of(page.id);
    return claim !== CLAIM.branch && claim !== CLAIM.leaf && super.checkNode(page, range);
  }
}

/** Returns the `latin1` keys of the records that only the older tree has. */
async function findRemovedKeys(
  { older, live }: { older: BoltFile; live: BoltFile },
  pacer: Pacer,
): Promise<Set<string>> {
  const keys = new Set<string>();
  const rows = new BoltView(live.source);
  const bucket = older.bucket('key');
  const leaves = bucket && older.leaves(bucket, { checker: new FreedPageChecker(older, live.claims) });
  for (let leaf = leaves?.next(); leaf && keys.size < COMPARED_KEYS_MAX; leaf = leaves!.next()) {
    for (let i = 0; i < leaf.count; i++)
      if (!rows.get('key', leaf.key(i))) keys.add(latin1(keyValue.decode(leaf.value(i)).key));
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return keys;
}

/** Returns the mod revision that each of the keys has at a revision, or 0 if it does not exist. */
async function modRevisionsAt(
  revision: number,
  keys: ReadonlySet<string>,
  { source }: BoltFile,
  pacer: Pacer,
): Promise<Map<string, number>> {
  const found = new Map(Array.from(keys, (key) => [key, 0]));
  await eachRecord(
    new BoltView(source),
    { pacer },
    ({ main, keyStart, keyEnd, isTombstone, isEmpty }, { value }) => {
      const key = latin1(value, keyStart, keyEnd);
      if (!isEmpty && keys.has(key)) found.set(key, isTombstone ? 0 : main);
    },
    { to: encodeRevision(revision + 1, 0) },
  );
  return found;
}
