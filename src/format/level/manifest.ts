/**
 * Reads the manifest, a log of edits that add tables to levels or remove them. Applying all edits yields the live
 * version. Source: LevelDB 1.20 db/version_edit.cc, version_set.cc.
 */
import type { Source } from '../../base/fs/source.ts';
import { Cursor } from '../../base/bytes/cursor.ts';
import { showBytes } from '../../base/bytes/order.ts';
import { CorruptError, UnsupportedError, type Where } from '../../errors.ts';
import { LEVEL_COUNT, TAG_SIZE } from './layout.ts';
import { type FaultSink, type RecordLogEnd, RecordReader } from './record-log.ts';

/** A table as listed in the manifest. */
export interface TableEntry {
  number: number;
  level: number;
  sizeBytes: number;
  /** The first and the last key. */
  smallest: Uint8Array;
  largest: Uint8Array;
  /** The first and last key as stored, including sequence number and type. */
  stored?: { smallest: Uint8Array; largest: Uint8Array };
}

/** The state that the manifest describes. */
export interface LevelVersion {
  /** Tables by file number. */
  tables: Map<number, TableEntry>;
  /** Number of the oldest log that has rows not yet stored in a table. It is 0 if the database was never written to. */
  logNumber: number;
  /** An additional live log, used only by old LevelDB versions. */
  previousLogNumber: number;
  /** Sequence number at the last edit. The logs may hold later rows. */
  sequence: number;
  nextFileNumber: number;
  /** Whether all edits were readable. If edits were lost, `tables` may include deleted tables and omit live ones. */
  isWhole: boolean;
  /** How the manifest ends. */
  end: RecordLogEnd;
}

/** The version to use if there is no manifest. */
export const NO_VERSION: LevelVersion = {
  tables: new Map(),
  logNumber: 0,
  previousLogNumber: 0,
  sequence: 0,
  nextFileNumber: 0,
  isWhole: false,
  end: { verdict: 'end', offset: 0 },
};

const COMPARATOR = 'leveldb.BytewiseComparator';

/** Field tags of an edit. */
const TAG = {
  comparator: 1,
  logNumber: 2,
  nextFileNumber: 3,
  sequence: 4,
  compactPointer: 5,
  deletedTable: 6,
  newTable: 7,
  previousLogNumber: 9,
} as const;

type NumberField = 'logNumber' | 'previousLogNumber' | 'sequence' | 'nextFileNumber';
const NUMBER_FIELDS = new Map<number, NumberField>([
  [TAG.logNumber, 'logNumber'],
  [TAG.previousLogNumber, 'previousLogNumber'],
  [TAG.sequence, 'sequence'],
  [TAG.nextFileNumber, 'nextFileNumber'],
]);
const REQUIRED: readonly NumberField[] = ['logNumber', 'sequence', 'nextFileNumber'];

/** Reads all edits and passes damage to `sink`. A torn last edit is not damage, because it never took effect. */
export function readLevelManifest(source: Source, sink: FaultSink): LevelVersion {
  let isWhole = true;
  const fault: FaultSink = (error) => {
    if (error.code !== 'level.log.padding') isWhole = false;
    sink(error);
  };
  const found: Partial<Pick<LevelVersion, NumberField>> = {};
  const tables = new Map<number, TableEntry>();
  const reader = new RecordReader(source, fault);
  for (let record = reader.next(); record; record = reader.next()) {
    const where = { file: source.name, offset: reader.recordOffset };
    try {
      applyEdit(new Cursor(record, where), tables, found);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      fault(
        new CorruptError('level.manifest', `an edit is malformed: ${error.message}`, { where, cause: error }),
      );
    }
  }
  for (const field of REQUIRED) {
    if (found[field] !== undefined) continue;
    fault(new CorruptError('level.manifest', `no edit sets the ${field}`, { where: { file: source.name } }));
  }
  return { ...NO_VERSION, tables, ...found, isWhole, end: reader.end! };
}

function applyEdit(
  edit: Cursor,
  tables: Map<number, TableEntry>,
  numbers: Partial<Pick<LevelVersion, NumberField>>,
): void {
  const added: TableEntry[] = [];
  while (edit.remaining > 0) {
    const where = edit.where();
    const tag = edit.varintNumber();
    const field = NUMBER_FIELDS.get(tag);
    if (field) numbers[field] = edit.varintNumber();
    else if (tag === TAG.comparator) checkComparator(edit.take(edit.varintNumber()), where);
    else if (tag === TAG.newTable) added.push(readTable(edit));
    else if (tag === TAG.deletedTable) {
      readLevel(edit);
      tables.delete(edit.varintNumber());
    } else if (tag === TAG.compactPointer) {
      readLevel(edit);
      edit.skip(edit.varintNumber());
    } else throw new CorruptError('level.manifest', `${tag} is not a valid field tag in an edit`, { where });
  }
  // A table that moves to another level is removed and added in one edit.
  for (const table of added) tables.set(table.number, table);
}

function readTable(edit: Cursor): TableEntry {
  const level = readLevel(edit);
  const number = edit.varintNumber();
  const sizeBytes = edit.varintNumber();
  const stored = { smallest: readKey(edit), largest: readKey(edit) };
  return {
    number,
    level,
    sizeBytes,
    smallest: stored.smallest.subarray(0, -TAG_SIZE),
    largest: stored.largest.subarray(0, -TAG_SIZE),
    stored,
  };
}

function readLevel(edit: Cursor): number {
  const where = edit.where();
  const level = edit.varintNumber();
  if (level < LEVEL_COUNT) return level;
  throw new CorruptError('level.manifest', `there is no level ${level}`, { where });
}

/** Reads a stored key from an edit. Returns a copy, because the edit's bytes are only valid until the next record. */
function readKey(edit: Cursor): Uint8Array {
  const where = edit.where();
  const key = edit.take(edit.varintNumber());
  if (key.length >= TAG_SIZE) return new Uint8Array(key);
  throw new CorruptError('level.manifest', `${showBytes(key)} is too short for a stored key`, { where });
}

function checkComparator(name: Uint8Array, where: Where): void {
  if (Buffer.from(name).toString('latin1') === COMPARATOR) return;
  throw new UnsupportedError(
    'level.comparator',
    `the rows are sorted by ${showBytes(name)}, not by ${COMPARATOR}`,
    {
      where,
    },
  );
}
