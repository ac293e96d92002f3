/** A rewrite source that checks a bbolt file while it is copied, so that damage is not carried into the target. */
import { checkSize } from '../../check/database.ts';
import { HistoryCheck } from '../../check/history.ts';
import { throwDamage } from '../../errors.ts';
import { assertMetas } from '../../format/bolt/meta.ts';
import { assertUnchanged, type Database } from '../../store/database.ts';
import { DigestCheck } from '../../store/digest-check.ts';
import {
  type CopiedRows,
  copyBolt,
  type PageObserver,
  type RewriteOptions,
  type RowSource,
  type RowWriter,
} from '../../store/rewrite.ts';

/** Returns a rewrite source that throws on damage, on a SHA-256 mismatch, and if the file changes while it is read. */
export function checkedSource(
  database: Database,
  history?: PageObserver,
  awaitRows?: RowSource['awaitRows'],
): RowSource {
  const skipsHash = awaitRows !== undefined;
  return {
    meta: database.bolt.live,
    copyTo: (writer, edits, pacer) => copyChecked(database, writer, { edits, history, skipsHash, pacer }),
    // The other thread can still be reading after the copy has ended.
    awaitRows: awaitRows && (() => awaitRows().finally(() => assertUnchanged(database))),
  };
}

/** Writes the rows with the checks of {@link checkedSource}. */
export async function copyChecked(
  database: Database,
  writer: RowWriter,
  { history, ...options }: RewriteOptions & { history: PageObserver | undefined },
): Promise<CopiedRows> {
  const { bolt, source } = database;
  assertMetas(source, bolt.metas);
  using digest = new DigestCheck(database);
  const copied = await copyBolt(bolt, writer, {
    ...options,
    observers: new Map([['key', history ?? new HistoryCheck(bolt)]]),
  });
  await digest.assertGood();
  assertUnchanged(database);
  checkSize(database, throwDamage);
  return copied;
}
