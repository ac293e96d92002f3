/**
 * Reads a LevelDB directory without the LevelDB library. The library is avoided because it writes to the directory on
 * open, silently drops damaged log records, and returns corrupt data without an error. Each `LevelDirectory` is a
 * consistent view of the database that later writes do not affect.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { findingOf, type FindingSink } from '../../errors.ts';
import { checkState, type LevelByteLine } from './check.ts';
import { IndexCache } from './index-cache.ts';
import { beforeCutWrite } from './last-write.ts';
import { MemoryTable } from './memory-table.ts';
import { type LevelPair, type LevelRange, mergeRuns } from './merge.ts';
import type { FaultSink } from './record-log.ts';
import type { Run } from './row.ts';
import { filesOf, type LevelState, openState } from './state.ts';
import { type Table, TableRun } from './table.ts';

export interface LevelOptions {
  /**
   * Receives findings. If this option is set, reading continues after damage, and an older version of a lost row may be
   * returned in its place. If it is not set, the first damage is thrown as `CorruptError`.
   */
  report?: FindingSink;
  /**
   * Ignores an incomplete last write, as left by a power failure. The caller must determine by other means whether that
   * write was durable; a server uses its WAL.
   */
  isAfterCut?: boolean;
}

export class LevelDirectory {
  readonly #state: LevelState;
  readonly #memory: MemoryTable;
  readonly #fault: FaultSink;
  readonly #indexes = new IndexCache();
  /** Total size in bytes of the files of this state. */
  readonly sizeBytes: number;

  private constructor(state: LevelState, memory: MemoryTable, fault: FaultSink) {
    this.#state = state;
    this.#memory = memory;
    this.#fault = fault;
    this.sizeBytes = filesOf(state).reduce((sum, { size }) => sum + size, state.currentSize);
  }

  /** Opens the newest state. All its files stay open until `close`. Throws `ToolError`. */
  static open(path: string, { report, isAfterCut = false }: LevelOptions = {}): LevelDirectory {
    const fault: FaultSink = (error) => {
      if (!report) throw error;
      report(findingOf(error));
    };
    const state = openState(path, fault, { isAfterCut });
    const memory = new MemoryTable(state.version);
    const directory = new LevelDirectory(state, memory, fault);
    try {
      for (const log of state.logs) {
        const isLast = log === state.logs.at(-1);
        memory.read(isAfterCut && isLast ? beforeCutWrite(log) : log, fault);
      }
    } catch (error) {
      directory.close();
      throw error;
    }
    return directory;
  }

  /** Sequence number of the newest row. */
  get sequence(): bigint {
    return BigInt(Math.max(this.#state.version.sequence, this.#memory.sequence));
  }

  /**
   * Yields the newest version of each key in byte order, skipping deleted keys. Key and value are views, valid until
   * the next pair.
   */
  entries(range: LevelRange = {}): Generator<LevelPair, void, void> {
    const levels = new Map<number, Table[]>();
    const runs: Run[] = [this.#memory.run()];
    for (const table of this.#state.tables) {
      if (range.from && compareBytes(table.largest, range.from) < 0) continue;
      if (range.to && compareBytes(table.smallest, range.to) >= 0) continue;
      const level = levels.get(table.level);
      if (table.level === 0) runs.push(new TableRun([table], this.#fault, this.#indexes));
      else if (level) level.push(table);
      else levels.set(table.level, [table]);
    }
    for (const tables of levels.values()) runs.push(new TableRun(tables, this.#fault, this.#indexes));
    return mergeRuns(runs, range, this.#fault);
  }

  /** Returns the newest value of `key`, or undefined if it is absent or deleted. The value stays valid. */
  get(key: Uint8Array): Uint8Array | undefined {
    const to = new Uint8Array(key.length + 1);
    to.set(key);
    for (const { value } of this.entries({ from: key, to })) return value;
    return undefined;
  }

  /**
   * Reads every byte of this state once and reports all damage, including the damage found by `open`. Returns a summary
   * of which bytes in the directory were checked and which were skipped.
   */
  check(report: FindingSink, pacer: Pacer): Promise<LevelByteLine[]> {
    return checkState(this.#state, report, pacer);
  }

  close(): void {
    for (const file of filesOf(this.#state)) file.close();
  }
}
