/** `db check`: runs bbolt's consistency check on a whole database or on the subtree of one page. */
import { checkSize } from '../../../check/database.ts';
import { CorruptError, type FindingSink, findingOf, UsageError } from '../../../errors.ts';
import { BboltChecker } from '../../../format/bolt/bbolt-check.ts';
import { BucketWalk } from '../../../format/bolt/bucket-walk.ts';
import type { BoltFile } from '../../../format/bolt/file.ts';
import { readFreelist } from '../../../format/bolt/freelist.ts';
import { FIRST_DATA_PAGE } from '../../../format/bolt/layout.ts';
import { checkMetas } from '../../../format/bolt/meta.ts';
import { Page } from '../../../format/bolt/page.ts';
import { CLAIM, PageSet } from '../../../format/bolt/reachable-pages.ts';
import type { Context } from '../../../input/context.ts';
import { readDatabase, type Reading } from './reading.ts';
import { surveyPages } from './survey.ts';

export interface CheckOptions {
  /** Receives the findings. Problems that bbolt's own check also detects are reported in bbolt's wording. */
  report: FindingSink;
  /** Root page of the subtree to check, or 0 for the whole database. */
  fromPage: number;
}

/** Checks the pages. Throws `usage` if `fromPage` is out of range. */
export async function checkPages(
  path: string,
  { report, fromPage }: CheckOptions,
  context: Context,
): Promise<void> {
  await readDatabase(path, { report, label: 'checking' }, context, async (reading) => {
    const { highWaterMark } = reading.bolt.live;
    if (fromPage === 0) return checkAll(reading);
    if (fromPage < FIRST_DATA_PAGE || fromPage >= highWaterMark)
      throw new UsageError(
        'usage',
        `page ID (${fromPage}) out of range [${FIRST_DATA_PAGE}, ${highWaterMark})`,
      );
    return checkFrom(reading, fromPage);
  });
}

async function checkAll(reading: Reading): Promise<void> {
  const { database, bolt, report } = reading;
  checkMetas(bolt.source, bolt.metas, report);
  checkSize(database, report);
  const freed = new PageSet(bolt.claims.highWaterMark);
  const isListKnown = readFreed(bolt, freed, report);
  const isWhole = await walk(reading, freed);
  if (bolt.live.freelist === undefined || !isListKnown) return;

  const page = new Page();
  let unreachableCount = 0;
  for (const id of bolt.claims.pages(CLAIM.none)) {
    if (freed.has(id)) continue;
    unreachableCount++;
    if (!isWhole) continue;
    page.id = id;
    page.offset = id * bolt.live.pageSize;
    bolt.checker.found('bolt.page.unreachable', page, `page ${id}: unreachable unfreed`);
  }
  if (isWhole || unreachableCount === 0) return;
  const pages = unreachableCount === 1 ? '1 page is' : `${unreachableCount} pages are`;
  const message = `${pages} neither free nor reachable, perhaps because of the damage`;
  report({ code: 'bolt.page.unreachable', severity: 'lossy', where: { file: bolt.source.name }, message });
}

async function checkFrom(reading: Reading, fromPage: number): Promise<void> {
  const { bolt, report } = reading;
  const freed = new PageSet(bolt.claims.highWaterMark);
  if (bolt.live.freelist !== undefined) readFreed(bolt, freed, report);
  else {
    // Without a stored freelist, every unreachable page is free.
    const survey = await surveyPages({ ...reading, report: () => {} });
    for (let id = FIRST_DATA_PAGE; id < freed.highWaterMark; id++)
      if (survey.kindOf(id) === 'free') freed.add(id);
  }
  await walk(reading, freed, fromPage);
}

/** Walks the tree from the root or from `fromPage`. Returns false if damage made part of it unreachable. */
async function walk({ bolt, pacer, report }: Reading, freed: PageSet, fromPage?: number): Promise<boolean> {
  const checker = new BboltChecker(bolt, freed, report);
  const start = fromPage === undefined ? bolt.root : { ...bolt.root, root: fromPage };
  const buckets = new BucketWalk(bolt, { checker, start });
  let pagesDone = 0;
  for (let leaf = buckets.next(); leaf; leaf = buckets.next()) {
    pagesDone += leaf.overflow + 1;
    if (pacer.isDue()) await pacer.yieldIfDue(pagesDone * bolt.live.pageSize, bolt.sizeBytes);
  }
  return checker.isWhole;
}

/** Adds the stored freelist to `freed`. Returns whether the whole list was readable. */
function readFreed(bolt: BoltFile, freed: PageSet, report: FindingSink): boolean {
  const { freelist, pageSize } = bolt.live;
  if (freelist === undefined) return true;
  const page = new Page();
  try {
    bolt.pages.load(freelist, page);
    bolt.claims.claim(freelist, page.overflow, CLAIM.freelist);
    for (const id of readFreelist(bolt, freelist)) {
      page.id = id;
      page.offset = id * pageSize;
      if (!(id >= FIRST_DATA_PAGE && id < freed.highWaterMark))
        bolt.checker.found('bolt.page.bounds', page, `page ${id}: free, but outside the database`);
      else if (freed.has(id)) bolt.checker.found('bolt.freelist', page, `page ${id}: already freed`);
      else freed.add(id);
    }
    return true;
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    report(findingOf(error));
    return false;
  }
}
