/** Reads the metadata buckets of a database leniently. */
import { CorruptError } from '../errors.ts';
import { openDatabase } from '../store/database.ts';
import { readSmallRows } from '../store/schema/rows.ts';
import { decodeSchema, type SchemaState } from '../store/schema/state.ts';

/** Reads the small buckets. Returns undefined if they are too damaged to read; `verify` reports that damage. */
export function readSmallState(path: string): SchemaState | undefined {
  const report = (): void => {};
  using database = openDatabase(path, report);
  try {
    return decodeSchema(readSmallRows(database.bolt), { file: path, report });
  } catch (error) {
    if (error instanceof CorruptError) return undefined;
    throw error;
  }
}
