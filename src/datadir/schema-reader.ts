/** Reads the small buckets of a member's database: consistent index, members, versions, users and alarms. */
import type { FindingSink } from '../errors.ts';
import type { BoltFile } from '../format/bolt/file.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { openStoredRows, schemaRows } from '../store/backend/stored-rows.ts';
import { openDatabase } from '../store/database.ts';
import { readSmallRows } from '../store/schema/rows.ts';
import { decodeSchema, type SchemaState } from '../store/schema/state.ts';

/** Reads the schema of a database on either engine. Throws `CorruptError` for the first row that does not decode. */
export function readDatabaseSchema(path: string): SchemaState {
  using stored = openStoredRows(path);
  return decodeSchema(stored.schemaRows(), { file: path });
}

/** Reads what is left of the schema of a bbolt file. Throws if the file cannot be opened as a database. */
export function readSchemaLeniently(path: string, report: FindingSink = () => {}): SchemaState {
  using database = openDatabase(path, report);
  return schemaOfBolt(database.bolt, report);
}

/** Decodes the schema of an open file. A malformed row goes to `report`, or is thrown if there is none. */
export function schemaOfBolt(bolt: BoltFile, report?: FindingSink): SchemaState {
  return decodeSchema(readSmallRows(bolt), { file: bolt.source.name, ...(report && { report }) });
}

/** Like {@link schemaOfBolt}, for a view. `file` names it in messages. */
export function schemaOfView(rows: BackendView, file: string, report?: FindingSink): SchemaState {
  return decodeSchema(schemaRows(rows), { file, ...(report && { report }) });
}
