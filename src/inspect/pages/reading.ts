/**
 * Reads a bbolt file without locking it, then checks that it did not change. A concurrent writer can cause false
 * findings, so findings are buffered until the file is known to be unchanged.
 */
import { Pacer } from '../../base/work/pacer.ts';
import { checkSize } from '../../check/database.ts';
import { type Finding, type FindingSink, ToolError } from '../../errors.ts';
import type { BoltFile } from '../../format/bolt/file.ts';
import { openInputDatabase } from '../../output/capture/capture.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { assertUnchanged, type Database } from '../../store/database.ts';

/** Maximum number of buffered findings. */
const WAITING_MAX = 1000;

export interface Reading {
  database: Database;
  /** Lenient reader of the file. It reports damage instead of throwing, and records which pages it has visited. */
  bolt: BoltFile;
  pacer: Pacer;
  report: FindingSink;
}

export interface ReadingOptions {
  /** Receives each finding. */
  report: FindingSink;
  /** Label for progress reports. */
  label?: string;
}

/** Opens the database at `path` and passes it to `read`. Throws `backup.changing` if it changes while it is read. */
export async function readDatabase<T>(
  path: string,
  options: ReadingOptions,
  context: Context,
  read: (reading: Reading) => Promise<T> | T,
): Promise<T> {
  using input = await openInput(path, {}, context);
  return await readOpenedDatabase(input, options, read);
}

/** Like `readDatabase`, for an input that is already open. */
export async function readOpenedDatabase<T>(
  input: OpenedInput,
  { report, label = 'reading' }: ReadingOptions,
  read: (reading: Reading) => Promise<T> | T,
): Promise<T> {
  const { damage, context } = input;
  const waiting: Finding[] = [];
  const release = (): void => {
    assertUnchanged(database);
    for (const finding of waiting.splice(0)) report(finding);
  };
  const hold: FindingSink = (finding) => {
    if (waiting.push(finding) >= WAITING_MAX) release();
  };
  using database: Database = await openInputDatabase(input, hold);
  try {
    damage.forEach(hold);
    checkSize(database, hold);
    const pacer = new Pacer({ signal: context.signal, progress: context.progress?.(label) });
    const result = await read({ database, bolt: database.bolt, pacer, report: hold });
    release();
    return result;
  } catch (error) {
    if (!(error instanceof ToolError && error.code === 'interrupted')) release();
    throw error;
  }
}

/** Throws `bolt.not-found` for a page beyond both the high-water mark and the end of the file. */
export function assertPages({ bolt, database }: Reading, pageIds: readonly number[]): void {
  const { highWaterMark, pageSize } = bolt.live;
  const id = pageIds.find((each) => each >= highWaterMark && (each + 1) * pageSize > database.contentSize);
  if (id === undefined) return;
  throw new ToolError('bolt.not-found', `there is no page ${id}: the database has ${highWaterMark}`, {
    where: { file: bolt.source.name },
  });
}
