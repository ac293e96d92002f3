/** Read-only access to the rows of a database on either engine: a bbolt file or a LevelDB directory. */
import { openDatabase } from '../database.ts';
import type { BucketName } from '../schema/buckets.ts';
import { assertRoomForRow, readSmallRows, type Row, SMALL_BUCKETS } from '../schema/rows.ts';
import { type BackendView } from './backend.ts';
import { BoltView } from './bolt-view.ts';
import { engineAt } from './engine-name.ts';
import { LevelView } from './level-files.ts';

export interface StoredRows extends Disposable {
  view: BackendView;
  hasBucket(name: string): boolean;
  /** Returns the rows of all buckets except keys and leases. */
  schemaRows(): Map<string, Row[]>;
}

/** Opens a database strictly: damage is thrown when it is read. A torn last write is ignored. */
export function openStoredRows(path: string): StoredRows {
  if (engineAt(path) === 'level') {
    const view = LevelView.open(path, { isAfterCut: true });
    return {
      view,
      hasBucket: (name) => view.buckets().includes(name),
      schemaRows: () => schemaRows(view),
      [Symbol.dispose]: () => view.close(),
    };
  }
  const database = openDatabase(path);
  try {
    return {
      view: new BoltView(database.source),
      hasBucket: (name) => database.bolt.bucket(name) !== undefined,
      schemaRows: () => readSmallRows(database.bolt),
      [Symbol.dispose]: () => database.close(),
    };
  } catch (error) {
    database.close();
    throw error;
  }
}

/** Returns the rows of the small buckets of a view, by bucket. */
export function schemaRows(
  view: BackendView,
  buckets: readonly BucketName[] = SMALL_BUCKETS,
): Map<string, Row[]> {
  return new Map(buckets.map((name) => [name, copiedRows(view, name)]));
}

function copiedRows(view: BackendView, name: BucketName): Row[] {
  const rows: Row[] = [];
  for (const { key, value, at = -1 } of view.scan(name)) {
    assertRoomForRow(rows, name);
    const row: Row = { key: copyBytes(key), value: copyBytes(value) };
    if (at >= 0) row.offset = at - key.length;
    rows.push(row);
  }
  return rows;
}

const EMPTY = new Uint8Array();

/** Short copies share Node's pool, which halves the memory of a row. An empty one would get a buffer of its own. */
function copyBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.length === 0) return EMPTY;
  const { buffer, byteOffset, length } = Buffer.from(bytes);
  return new Uint8Array(buffer, byteOffset, length);
}
