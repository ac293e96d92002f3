/** `db info`: summarizes the meta pages of a database. */
import type { Context } from '../../context.ts';
import { checkMetas } from '../../format/bolt/meta.ts';
import type { Filled, Warned } from '../../ui/options.ts';
import { readDatabase } from '../../inspect/pages/reading.ts';
import type { DbOptions } from './options.ts';

/** The meta page of the newest transaction. */
export interface DbInfoResult extends Warned {
  /** The input as given. */
  path: string;
  /** Size of a page. */
  pageSizeBytes: number;
  /** The high-water mark. */
  pageCount: number;
  /** Size of the file. */
  sizeBytes: number;
  /** Whether the file ends with the SHA-256 of a backup. */
  sealed: boolean;
  /** Id of the transaction: a 64-bit number in decimal. */
  txid: string;
  /** Id of the meta page, 0 or 1. */
  metaPage: number;
  /** Id of the root page of the root bucket. */
  rootPage: number;
  /** Id of the freelist page, if one is stored. */
  freelistPage: number | null;
}

export async function dbInfo(
  path: string,
  { onFinding }: Filled<DbOptions, 'onFinding'>,
  context: Context,
): Promise<DbInfoResult> {
  return readDatabase(path, { report: onFinding }, context, ({ database, bolt, report }) => {
    checkMetas(database.source, bolt.metas, report);
    const { pageSize, highWaterMark, txid, page, root, freelist } = bolt.live;
    return {
      path,
      pageSizeBytes: pageSize,
      pageCount: highWaterMark,
      sizeBytes: database.source.size,
      sealed: database.trailer !== undefined,
      txid: String(txid),
      metaPage: page,
      rootPage: root,
      freelistPage: freelist ?? null,
      warnings: [],
    };
  });
}
