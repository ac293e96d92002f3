/** Converts the rows of a bbolt file to LevelDB rows. */
import { openFile } from '../../src/base/fs/source.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { encodeRow } from '../../src/format/level/rows.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { type RowSpec, tableOf, type writeDatabase } from './level-spec.ts';

/** Returns a spec for `writeDatabase` with all rows in one table. */
export function levelOf(database: string): Parameters<typeof writeDatabase>[1] {
  const source = openFile(database);
  const rows: RowSpec[] = [];
  const add = (bucket: string, key: Uint8Array, value: Uint8Array): void => {
    const row = encodeRow(bucket, key, value);
    const [name, content] = [row.key, row.value].map((bytes) => Buffer.from(bytes).toString('latin1'));
    rows.push({ key: name!, sequence: rows.length + 1, value: content! });
  };
  const bolt = new BoltFile(source);
  for (const { label } of bolt.buckets()) {
    add(label, new Uint8Array(), new Uint8Array());
    for (const { key, value } of new BoltView(source).scan(label)) add(label, key, value);
  }
  source.close();
  return { tables: [tableOf(rows)], batches: [], sequence: rows.length };
}
