/** `defrag` of a bbolt file. Rows are checked while they are copied, and the result is verified before the rename. */
import { readFileIdentity } from '../../base/fs/open-file-holders.ts';
import { readFileAttributes, readOwner } from '../../base/fs/ownership.ts';
import { commit, stageFile } from '../../base/fs/staging.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { rewriteCheckingHistory } from '../../check/concurrent-history.ts';
import { HistoryCheck } from '../../check/history.ts';
import { CLAIM } from '../../format/bolt/reachable-pages.ts';
import type { Context } from '../../context.ts';
import { assertUnchanged, type Database, openDatabase } from '../../store/database.ts';
import { boltTarget } from '../../store/new-file.ts';
import { BOLT_DRY_RUN, rewrite, type RewriteResult } from '../../store/rewrite.ts';
import { PRIVATE_MODE } from '../../output/file.ts';
import { checkedSource } from '../../output/rewrite/checked-copy.ts';
import { assertNoWriter } from '../../output/rewrite/exclusive.ts';
import { removeUnfinished, replacementOptions } from '../../output/rewrite/replacement.ts';
import { type Defragmented, type DefragPlan } from './level.ts';

/** Timeout for locking the staged file. It is short because no other process knows that file. */
const SWAP_LOCK_MS = 1000;

export async function defragmentFile(
  { path, output, isDryRun }: DefragPlan,
  pacer: Pacer,
  context: Context,
): Promise<Defragmented> {
  const began = performance.now();
  using database = openDatabase(path);
  const { bolt, source, contentSize } = database;
  context.log.info({ path, ...sizeFields(bolt.sizeBytes) }, 'defragmenting');
  const history = isDryRun ? new HistoryCheck(bolt) : undefined;
  const written = isDryRun
    ? await rewrite(checkedSource(database, history), undefined, BOLT_DRY_RUN, pacer)
    : await replace(database, output, pacer, context);
  if (!isDryRun) logDone(database, written, performance.now() - began, context);
  return {
    sizeBeforeBytes: source.size,
    sizeInUseBytes: written.sizeBytes,
    sizeAfterBytes: written.sizeBytes + source.size - contentSize,
    ...(history && { historyBytes: history.historyBytes }),
    hash: written.hash,
    recordCount: written.recordCount,
  };
}

/** Logs etcdutl's final message. The size that was in use is only known after all pages have been walked. */
function logDone(
  { path, bolt }: Database,
  { sizeBytes }: RewriteResult,
  tookMs: number,
  { log }: Context,
): void {
  const { claims, live } = bolt;
  const free = claims.count(CLAIM.none) + claims.count(CLAIM.free);
  const inUse = (live.highWaterMark - free) * live.pageSize;
  const fields = {
    path,
    'current-db-size-bytes-diff': sizeBytes - bolt.sizeBytes,
    ...sizeFields(sizeBytes),
    'current-db-size-in-use-bytes-diff': sizeBytes - inUse,
    'current-db-size-in-use-bytes': sizeBytes,
    'current-db-size-in-use': humanizeBytes(sizeBytes),
    took: tookMs < 1000 ? `${tookMs.toFixed(6)}ms` : `${(tookMs / 1000).toFixed(9)}s`,
  };
  log.info(fields, 'finished defragmenting directory');
}

const sizeFields = (sizeBytes: number): object => ({
  'current-db-size-bytes': sizeBytes,
  'current-db-size': humanizeBytes(sizeBytes),
});

async function replace(
  database: Database,
  output: string,
  pacer: Pacer,
  context: Context,
): Promise<RewriteResult> {
  const { path, trailer } = database;
  const isInPlace = path === output;
  if (isInPlace) removeUnfinished(context.disk, path);
  // A separate file is private, because only its folder may have protected the original. It gets the owner of the
  // original only if the process runs as root.
  const attributes = isInPlace ? readFileAttributes(path) : { owner: readOwner(path), mode: PRIVATE_MODE };
  using staged = stageFile(context.disk, output, replacementOptions(context.disk, output, attributes));
  const target = boltTarget(staged.file, { hasTrailer: trailer !== undefined });
  const written = await rewriteCheckingHistory(database, target, (bolt, history, output, awaitRows) =>
    rewrite(checkedSource({ ...database, bolt }, history, awaitRows), undefined, output, pacer),
  );
  staged.seal();
  pacer.check();
  assertUnchanged(database);
  if (isInPlace) {
    const old = readFileIdentity(path);
    await staged.lock({ timeoutMs: SWAP_LOCK_MS, noLock: true });
    // Rolls back if an etcd has opened the old file in the meantime and waits for its lock.
    await commit([staged], { log: context.log, verify: () => assertNoWriter(path, old) });
  } else staged.commitNew();
  return written;
}
