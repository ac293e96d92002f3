/**
 * Opens all files of one database state and keeps them open. The open files remain valid while a writer is active: the
 * writer may unlink tables and logs, but it only appends to the newest log. If a compaction removes files after the
 * manifest was read, opening is retried with the new manifest.
 *
 * The LOCK file is never opened, because closing it would release a lock held by a LevelDB in this process.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { entryAt, listNames } from '../../base/fs/directory.ts';
import { FileSource, type Source } from '../../base/fs/source.ts';
import { compareBytes } from '../../base/bytes/order.ts';
import { CorruptError, ToolError } from '../../errors.ts';
import { manifestNameIn, readCurrent } from '../level-current.ts';
import { beforeCutWrite } from './last-write.ts';
import { fileNumber, parseLevelName } from './layout.ts';
import { NO_VERSION, readLevelManifest, type LevelVersion } from './manifest.ts';
import type { FaultSink } from './record-log.ts';
import { arrangeTables } from './salvage.ts';
import type { Table } from './table.ts';

export interface LevelState {
  /** Size in bytes of CURRENT, which names the manifest. */
  currentSize: number;
  manifest: FileSource | undefined;
  version: LevelVersion;
  /** Sorted by level, then by key. */
  tables: Table[];
  /** Log files, oldest first. */
  logs: FileSource[];
  /** Damage found while opening. */
  faults: CorruptError[];
  /** Files outside this state, such as LevelDB's info logs and obsolete files. */
  others: Array<{ name: string; size: number }>;
}

/** Returns all open files of a state. */
export function filesOf({
  manifest,
  logs,
  tables,
}: Pick<LevelState, 'manifest' | 'logs' | 'tables'>): Source[] {
  return [...(manifest ? [manifest] : []), ...logs, ...tables.map(({ source }) => source)];
}

const ATTEMPTS_MAX = 100;

/**
 * Opens the current state of the database. Damage is passed to `fault` only once it is certain that a concurrent writer
 * did not cause it. If `isAfterCut` is set, an incomplete last edit in the manifest is ignored.
 */
export function openState(
  directory: string,
  fault: FaultSink,
  { isAfterCut }: { isAfterCut: boolean },
): LevelState {
  const attempt = new Attempt(directory, isAfterCut);
  try {
    for (let count = 0; count < ATTEMPTS_MAX; count++) {
      const state = attempt.run();
      if (!state) continue;
      for (const error of state.faults) fault(error);
      attempt.closeOthers(state);
      return state;
    }
    throw new ToolError('level.changing', 'the database changed during every attempt to open it', {
      where: { file: directory },
      hint: 'try again when the write load is lower',
    });
  } catch (error) {
    attempt.closeOthers();
    throw error;
  }
}

/** Opens a state. Tables stay open between attempts to make retries fast. */
class Attempt {
  readonly #directory: string;
  readonly #isAfterCut: boolean;
  readonly #tables = new Map<string, FileSource>();
  /** Files that can grow, and are therefore reopened on each attempt. */
  #others: FileSource[] = [];
  #faults: CorruptError[] = [];
  readonly #fault: FaultSink = (error) => this.#faults.push(error);

  constructor(directory: string, isAfterCut: boolean) {
    this.#directory = directory;
    this.#isAfterCut = isAfterCut;
  }

  /** Makes one attempt to open the state. Returns undefined if the database changed during the attempt. */
  run(): LevelState | undefined {
    for (const file of this.#others) file.close();
    this.#others = [];
    this.#faults = [];
    const current = readCurrent(this.#directory);
    const manifest = this.#openManifest(current);
    const edits = manifest && this.#isAfterCut ? beforeCutWrite(manifest) : manifest;
    const version = edits ? readLevelManifest(edits, this.#fault) : NO_VERSION;
    const tables = version.isWhole ? this.#openTables(version) : this.#salvageTables();
    const logs = this.#openLogs(version);
    const size = manifest && statSync(manifest.name, { throwIfNoEntry: false })?.size;
    if (size !== manifest?.size || readCurrent(this.#directory) !== current) return undefined;
    if (!manifest && tables.length + logs.length === 0) throw this.#faults[0]!;
    const state = { manifest, version, tables, logs, faults: this.#faults, others: [] };
    return { ...state, currentSize: current?.length ?? 0, others: this.#listOthers(filesOf(state)) };
  }

  #listOthers(state: ReadonlyArray<{ name: string }>): LevelState['others'] {
    const known = new Set([join(this.#directory, 'CURRENT'), ...state.map(({ name }) => name)]);
    return listNames(this.#directory)
      .map((name) => join(this.#directory, name))
      .filter((name) => !known.has(name))
      .map((name) => ({ name, size: entryAt(name)?.size ?? 0 }));
  }

  /** Opens the manifest. Returns undefined if there is none. */
  #openManifest(current: string | undefined): FileSource | undefined {
    const name = this.#manifestName(current);
    const manifest = name === undefined ? undefined : this.#open(name);
    if (manifest) this.#others.push(manifest);
    else if (name !== undefined) this.#fault(this.#missing(name, 'CURRENT'));
    return manifest;
  }

  /** Returns the manifest name in CURRENT, or the name of the newest manifest if CURRENT is missing or invalid. */
  #manifestName(current: string | undefined): string | undefined {
    const name = manifestNameIn(current);
    if (name !== undefined) return name;
    const where = { file: join(this.#directory, 'CURRENT') };
    const message =
      current === undefined ? 'there is no file CURRENT' : `${JSON.stringify(current)} names no manifest`;
    this.#fault(new CorruptError('level.current', message, { where }));
    return this.#list('manifest').at(-1)?.name;
  }

  #salvageTables(): Table[] {
    const sources = new Map<number, FileSource>();
    for (const { name, number } of this.#list('table')) {
      const source = this.#openTable(name);
      if (source) sources.set(number, source);
    }
    if (sources.size > 0) {
      const message = `the manifest is unreliable: all ${sources.size} tables in the directory are read, and deleted keys may reappear`;
      this.#fault(new CorruptError('level.manifest', message, { where: { file: this.#directory } }));
    }
    return arrangeTables(sources, this.#fault);
  }

  #openTables(version: LevelVersion): Table[] {
    const tables: Table[] = [];
    for (const entry of version.tables.values()) {
      const base = fileNumber(entry.number);
      const source = this.#openTable(`${base}.ldb`) ?? this.#openTable(`${base}.sst`);
      if (!source) this.#fault(this.#missing(`${base}.ldb`, 'the manifest'));
      else {
        if (source.size !== entry.sizeBytes) {
          const message = `the table has ${source.size} bytes, but the manifest says ${entry.sizeBytes}`;
          this.#fault(new CorruptError('level.table.size', message, { where: { file: source.name } }));
        }
        tables.push({ ...entry, source });
      }
    }
    return tables.sort(
      (a, b) => a.level - b.level || compareBytes(a.smallest, b.smallest) || a.number - b.number,
    );
  }

  #openLogs({ logNumber, previousLogNumber, isWhole }: LevelVersion): FileSource[] {
    const wanted = this.#list('log').filter(
      ({ number }) => !isWhole || number >= logNumber || (number === previousLogNumber && number > 0),
    );
    if (isWhole && logNumber > 0 && !wanted.some(({ number }) => number === logNumber)) {
      this.#fault(this.#missing(`${fileNumber(logNumber)}.log`, 'the manifest'));
    }
    const logs: FileSource[] = [];
    for (const { name } of wanted) {
      const log = this.#open(name);
      // A log that was removed after the directory was listed is skipped, because the manifest no longer needs it.
      if (log) logs.push(log);
    }
    this.#others.push(...logs);
    return logs;
  }

  /** Lists the files of one kind, sorted by number. */
  #list(kind: 'log' | 'manifest' | 'table'): Array<{ name: string; number: number }> {
    return listNames(this.#directory)
      .map((name) => ({ name, ...parseLevelName(name) }))
      .filter((file) => file.kind === kind)
      .sort((a, b) => a.number - b.number);
  }

  #openTable(name: string): FileSource | undefined {
    const source = this.#tables.get(name) ?? this.#open(name);
    if (source) this.#tables.set(name, source);
    return source;
  }

  /** Opens a file of the database. Returns undefined if it does not exist. Throws `ToolError` on other failures. */
  #open(name: string): FileSource | undefined {
    try {
      return new FileSource(join(this.#directory, name));
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      if (error.code === 'io.not-found') return undefined;
      const { code } = (error.cause ?? {}) as NodeJS.ErrnoException;
      if (code !== 'EMFILE' && code !== 'ENFILE') throw error;
      throw new ToolError(
        'level.open-files',
        `the database has more files than this process may open; ${this.#tables.size} of its tables are open`,
        { where: { file: this.#directory }, hint: 'raise the limit: ulimit -n 65536', cause: error },
      );
    }
  }

  #missing(name: string, namedBy: string): CorruptError {
    return new CorruptError('level.file.missing', `${namedBy} names ${name}, which is not there`, {
      where: { file: join(this.#directory, name) },
    });
  }

  /** Closes the open files that are not part of `state`. */
  closeOthers(state?: LevelState): void {
    const kept = new Set(
      state && [state.manifest, ...state.logs, ...state.tables.map(({ source }) => source)],
    );
    for (const file of [...this.#others, ...this.#tables.values()]) if (!kept.has(file)) file.close();
  }
}
