/** Checks every byte of the files in one LevelDB state, and checks that the files are consistent with each other. */
import type { FileSource } from '../../base/fs/source.ts';
import { compareBytes, showBytes } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, findingOf, type FindingSink } from '../../errors.ts';
import { MemoryTable } from './memory-table.ts';
import type { FaultSink, RecordLogEnd } from './record-log.ts';
import type { LevelState } from './state.ts';
import { TableCheck } from './table-check.ts';
import type { Table } from './table.ts';

/** One line of the report that accounts for all bytes in the directory. Each byte is counted in one line. */
export interface LevelByteLine {
  what: string;
  bytes: number;
  /** `skipped` bytes were ignored on purpose, or were unreachable because of reported damage. */
  status: 'checked' | 'skipped';
}

/**
 * Checks a state and reports all damage as findings. A torn last write is reported as a note. Errors that are not
 * caused by damage are thrown.
 */
export async function checkState(
  state: LevelState,
  report: FindingSink,
  pacer: Pacer,
): Promise<LevelByteLine[]> {
  const fault: FaultSink = (error) => report(findingOf(error));
  for (const error of state.faults) fault(error);
  if (state.manifest) noteTorn(state.manifest, state.version.end, report);
  const total = sumOf(state.tables.map(({ source }) => source)) + sumOf(state.logs);

  let done = 0;
  const rows = new MemoryTable(state.version);
  for (const log of state.logs) {
    const end = rows.read(log, fault);
    noteTorn(log, end, report);
    done += log.size;
    if (pacer.isDue()) await pacer.yieldIfDue(done, total);
  }
  if (state.version.isWhole && rows.sequence < state.version.sequence) {
    const message = `the log ends with row ${rows.sequence}, but the manifest refers to row ${state.version.sequence}`;
    fault(new CorruptError('level.log.sequence', message, { where: { file: state.logs.at(-1)!.name } }));
  }

  checkOverlaps(state.tables, fault);
  let checkedBytes = 0;
  for (const table of state.tables) {
    const check = new TableCheck(table, fault);
    for (const _ of check.run()) if (pacer.isDue()) await pacer.yieldIfDue(done + check.checkedBytes, total);
    checkedBytes += Math.min(check.checkedBytes, table.source.size);
    done += table.source.size;
  }
  return accountFor(state, checkedBytes);
}

function noteTorn({ name, size }: FileSource, { verdict, offset }: RecordLogEnd, report: FindingSink): void {
  if (verdict !== 'torn') return;
  const message = `the last write is incomplete: ${size - offset} bytes that never took effect`;
  report({ code: 'level.log.torn', severity: 'note', where: { file: name, offset }, message });
}

/** Checks that the tables of a level do not overlap. Versions of one key may continue in the next table. */
function checkOverlaps(tables: readonly Table[], fault: FaultSink): void {
  for (const [index, table] of tables.entries()) {
    const next = tables[index + 1];
    if (table.level === 0 || next?.level !== table.level) continue;
    if (compareBytes(table.largest, next.smallest) <= 0) continue;
    const message = `the table ends at ${showBytes(table.largest)}, but the next table of level ${table.level} begins at ${showBytes(next.smallest)}`;
    fault(new CorruptError('level.table.overlap', message, { where: { file: table.source.name } }));
  }
}

function accountFor(state: LevelState, checkedBytes: number): LevelByteLine[] {
  const tableBytes = sumOf(state.tables.map(({ source }) => source));
  const lines: LevelByteLine[] = [
    { what: 'tables', bytes: checkedBytes, status: 'checked' },
    { what: 'tables, behind damage', bytes: tableBytes - checkedBytes, status: 'skipped' },
    { what: 'write-ahead logs', bytes: sumOf(state.logs), status: 'checked' },
    { what: 'manifest', bytes: (state.manifest?.size ?? 0) + state.currentSize, status: 'checked' },
    { what: 'other files', bytes: sumOf(state.others), status: 'skipped' },
  ];
  return lines.filter(({ bytes }) => bytes > 0);
}

function sumOf(files: ReadonlyArray<{ size: number }>): number {
  return files.reduce((sum, { size }) => sum + size, 0);
}
