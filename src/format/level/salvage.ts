/**
 * Recovers the tables of a database with an unreliable manifest by using all tables in the directory. Rows carry
 * sequence numbers, so the original levels do not matter. Tables that do not overlap share a level and are read
 * sequentially.
 */
import type { FileSource } from '../../base/fs/source.ts';
import { compareBytes } from '../../base/bytes/order.ts';
import { CorruptError } from '../../errors.ts';
import type { FaultSink } from './record-log.ts';
import { type Table, TableIndex, TableRun } from './table.ts';

/** Assigns the tables to levels. Tables without a readable row are reported and skipped. */
export function arrangeTables(sources: ReadonlyMap<number, FileSource>, fault: FaultSink): Table[] {
  const tables: Table[] = [];
  for (const [number, source] of sources) {
    try {
      const table = tableOf(number, source);
      if (table) tables.push(table);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      fault(error);
    }
  }
  tables.sort((a, b) => compareBytes(a.smallest, b.smallest));
  const lastOf: Uint8Array[] = [];
  for (const table of tables) {
    const free = lastOf.findIndex((last) => compareBytes(last, table.smallest) < 0);
    const index = free < 0 ? lastOf.length : free;
    lastOf[index] = table.largest;
    // Levels start at 1, because the tables of level 0 would all be read in parallel.
    table.level = index + 1;
  }
  return tables.sort((a, b) => a.level - b.level || compareBytes(a.smallest, b.smallest));
}

/**
 * Builds a table's description from the file itself. Returns undefined if no block is readable. Throws `CorruptError`
 * if the index is unreadable.
 */
function tableOf(number: number, source: FileSource): Table | undefined {
  const index = new TableIndex();
  index.open(source);
  while (index.next());
  const largest = new Uint8Array(index.lastKey);
  const table: Table = {
    number,
    level: 0,
    sizeBytes: source.size,
    smallest: new Uint8Array(),
    largest,
    source,
  };
  // Damage is ignored here, because it is reported later when the rows are read.
  const rows = new TableRun([table], () => {});
  if (!rows.seek(undefined)) return undefined;
  const { keyBytes, keyStart, keyEnd } = rows.row;
  return { ...table, smallest: keyBytes.slice(keyStart, keyEnd) };
}
