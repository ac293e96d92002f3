/**
 * Builds a LevelDB from sorted rows in constant memory. Tables are written sequentially into one level, so LevelDB has
 * nothing to compact when it opens them. The new files take effect only when CURRENT names their manifest, so they can
 * be built inside the directory of the database that they replace.
 */
import { join } from 'node:path';
import { type Disk, writeSynced } from '../../bytes/disk/disk.ts';
import { compareBytes, showBytes } from '../../bytes/memory/order.ts';
import { ToolError } from '../../errors.ts';
import { fileNumber } from './layout.ts';
import { encodeLevelManifest } from './manifest-writer.ts';
import type { LevelRow } from './rows.ts';
import { type NewTable, TableWriter } from './table-writer.ts';

const FILE_MODE = 0o600;
/** Smallest level number used for the sorted rows. Level 1 is reserved for the rows from `addApart`. */
const LEVEL_MIN = 2;
/**
 * Size in bytes at which LevelDB compacts level `LEVEL_MIN`. Each following level holds ten times as much as the
 * previous one, and the last level has no limit.
 */
const LEVEL_MIN_BYTES = 100e6;
const LEVEL_MAX = 6;
const LEVEL_APART = 1;
/** Table size in bytes. Matches the setting of the engine that later opens the database. */
const TABLE_BYTES = 16 << 20;

export interface LevelBulkResult {
  sizeBytes: number;
  /** Content for the CURRENT file. */
  current: Uint8Array;
}

export class LevelBulkWriter {
  readonly #disk: Disk;
  readonly #path: string;
  /** File number of the manifest. The log and the tables use the following numbers. */
  readonly #firstNumber: number;
  readonly #tables: NewTable[] = [];
  /** Pending syncs of finished tables. */
  readonly #syncs: Promise<void>[] = [];
  readonly #apart: LevelRow[] = [];
  #table: TableWriter | undefined;
  #lastKey: Uint8Array = new Uint8Array();

  /** All existing files in the directory must have numbers below `firstNumber`. */
  constructor(disk: Disk, path: string, firstNumber = 1) {
    this.#disk = disk;
    this.#path = path;
    this.#firstNumber = firstNumber;
  }

  /** Adds a row. Keys must be added in ascending order. */
  add({ key, value }: LevelRow): void {
    if (compareBytes(this.#lastKey, key) >= 0)
      throw new ToolError('unexpected', `${showBytes(key)} does not sort after ${showBytes(this.#lastKey)}`);
    this.#lastKey = key;
    this.#table ??= this.#openTable();
    this.#table.add(key, value);
    if (this.#table.sizeBytes >= TABLE_BYTES) this.#endTable();
  }

  /**
   * Adds a row out of order, after rows with greater keys were already added. Each row added this way gets its own
   * table in level 1, so that lookups of other keys never read it. Calls to this method must use ascending keys.
   */
  addApart(row: LevelRow): void {
    this.#apart.push(row);
  }

  #openTable(): TableWriter {
    const number = this.#firstNumber + 2 + this.#tables.length;
    const fd = this.#disk.create(join(this.#path, `${fileNumber(number)}.ldb`), FILE_MODE);
    return new TableWriter({ number, fd, write: (bytes, at) => this.#disk.write(fd, bytes, at) });
  }

  #endTable(): void {
    const table = this.#table;
    if (!table) return;
    this.#tables.push(table.finish());
    this.#table = undefined;
    const { fd } = table;
    const synced = this.#disk.startSync(fd).finally(() => this.#disk.close(fd));
    // Avoids an unhandled rejection. `finish` awaits the promise later and throws its error.
    synced.catch(() => {});
    this.#syncs.push(synced);
  }

  /** Writes the manifest and an empty log, and syncs all files. */
  async finish(): Promise<LevelBulkResult> {
    this.#endTable();
    const orderedCount = this.#tables.length;
    for (const { key, value } of this.#apart) {
      this.#table = this.#openTable();
      this.#table.add(key, value);
      this.#endTable();
    }
    await Promise.all(this.#syncs);
    const tableBytes = this.#tables.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const level = levelFor(tableBytes);
    const logNumber = this.#firstNumber + 1;
    const manifest = encodeLevelManifest({
      tables: this.#tables.map((table, i) => ({ ...table, level: i < orderedCount ? level : LEVEL_APART })),
      logNumber,
      nextFileNumber: logNumber + 1 + this.#tables.length,
    });
    const name = `MANIFEST-${fileNumber(this.#firstNumber)}`;
    // A new, empty log makes older logs obsolete.
    this.#writeFile(`${fileNumber(logNumber)}.log`, new Uint8Array());
    this.#writeFile(name, manifest);
    this.#disk.syncDirectory(this.#path);
    const current = Buffer.from(`${name}\n`);
    return { sizeBytes: tableBytes + manifest.length + current.length, current };
  }

  /**
   * Calls `finish` and then writes the CURRENT file to complete a new directory. Returns the size of the database in
   * bytes.
   */
  async finishNew(): Promise<number> {
    const { current, sizeBytes } = await this.finish();
    this.#writeFile('CURRENT', current);
    this.#disk.syncDirectory(this.#path);
    return sizeBytes;
  }

  #writeFile(name: string, content: Uint8Array): void {
    writeSynced(this.#disk, join(this.#path, name), content, FILE_MODE);
  }

  /** Closes all files without completing the database. */
  async abandon(): Promise<void> {
    if (this.#table) this.#disk.close(this.#table.fd);
    this.#table = undefined;
    await Promise.allSettled(this.#syncs);
  }
}

/** Returns the first level that can hold `sizeBytes`. */
function levelFor(sizeBytes: number): number {
  const level = LEVEL_MIN + Math.max(0, Math.ceil(Math.log10(sizeBytes / LEVEL_MIN_BYTES)));
  return Math.min(level, LEVEL_MAX);
}
