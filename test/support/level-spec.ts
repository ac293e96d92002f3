/** Builds LevelDB files from literals without LevelDB, for damaged files and for hosts that lack the package. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MemorySource } from '../../src/base/fs/source.ts';
import { crc32c } from '../../src/base/hash/crc32c.ts';
import { Writer } from '../../src/base/bytes/writer.ts';
import {
  fileNumber,
  LOG_BLOCK_SIZE,
  maskCrc,
  RECORD_HEAD_SIZE,
  FRAGMENT_TYPE,
} from '../../src/format/level/layout.ts';
import type { Table } from '../../src/format/level/table.ts';

/** One version of a key. A row without a value is a deletion. */
export interface RowSpec {
  key: string;
  sequence: number;
  value?: string;
}

const MAGIC = Buffer.from('57fb808b247547db', 'hex');

const varint = (value: number): Uint8Array => new Writer().varint(value).finish();
const u32 = (value: number): Uint8Array => new Writer().u32(value).finish();
const u64 = (value: number): Uint8Array => new Writer().u64(value).finish();
const sized = (bytes: Uint8Array): Buffer => Buffer.concat([varint(bytes.length), bytes]);

/** Encodes records as a LevelDB log, fragmented at block boundaries. */
export function logOf(records: readonly Uint8Array[]): Buffer {
  const parts: Buffer[] = [];
  let at = 0;
  const push = (part: Buffer): void => {
    parts.push(part);
    at += part.length;
  };
  for (const record of records) {
    let done = 0;
    let isFirst = true;
    do {
      if (LOG_BLOCK_SIZE - (at % LOG_BLOCK_SIZE) < RECORD_HEAD_SIZE)
        push(Buffer.alloc(LOG_BLOCK_SIZE - (at % LOG_BLOCK_SIZE)));
      const room = LOG_BLOCK_SIZE - (at % LOG_BLOCK_SIZE) - RECORD_HEAD_SIZE;
      const data = record.subarray(done, done + room);
      done += data.length;
      const [whole, part] = isFirst
        ? [FRAGMENT_TYPE.full, FRAGMENT_TYPE.first]
        : [FRAGMENT_TYPE.last, FRAGMENT_TYPE.middle];
      isFirst = false;
      const typed = Buffer.concat([Buffer.from([done === record.length ? whole : part]), data]);
      push(Buffer.concat([u32(maskCrc(crc32c(typed))), Buffer.from([data.length, data.length >> 8]), typed]));
    } while (done < record.length);
  }
  return Buffer.concat(parts);
}

/** Encodes the log record that one `batch` call writes. */
export function batchOf(rows: readonly RowSpec[], count = rows.length): Buffer {
  const parts = rows.map(({ key, value }) => {
    const name = sized(Buffer.from(key, 'latin1'));
    if (value === undefined) return Buffer.concat([Buffer.of(0), name]);
    return Buffer.concat([Buffer.of(1), name, sized(Buffer.from(value, 'latin1'))]);
  });
  return Buffer.concat([u64(rows[0]?.sequence ?? 1), u32(count), ...parts]);
}

function storedKey({ key, sequence, value }: RowSpec): Buffer {
  return Buffer.concat([Buffer.from(key, 'latin1'), u64(sequence * 256 + Number(value !== undefined))]);
}

/** Encodes a block with prefix-compressed keys. Every fourth key is a restart point. */
export function blockOf(rows: ReadonlyArray<{ key: Buffer; value: Buffer }>): Buffer {
  const parts: Buffer[] = [];
  const restarts: number[] = [];
  let size = 0;
  for (const [index, { key, value }] of rows.entries()) {
    const before = index % 4 === 0 ? Buffer.alloc(0) : rows[index - 1]!.key;
    if (index % 4 === 0) restarts.push(size);
    let shared = 0;
    while (shared < Math.min(before.length, key.length) && before[shared] === key[shared]) shared++;
    const own = key.subarray(shared);
    parts.push(Buffer.concat([varint(shared), varint(own.length), varint(value.length), own, value]));
    size += parts.at(-1)!.length;
  }
  if (rows.length === 0) restarts.push(0);
  return Buffer.concat([...parts, ...restarts.map(u32), u32(restarts.length)]);
}

type TableSpec = Table & Required<Pick<Table, 'stored'>> & { bytes: Buffer };

interface TableOptions {
  number?: number;
  level?: number;
  rowsPerBlock?: number;
  /** Number of index entries for each block. */
  indexRepeats?: number;
}

/** Builds a table with `rowsPerBlock` rows per block, and its manifest entry. */
export function tableOf(
  rows: readonly RowSpec[],
  { number = 5, level = 1, rowsPerBlock = 10, indexRepeats = 1 }: TableOptions = {},
): TableSpec {
  const parts: Buffer[] = [];
  let size = 0;
  const push = (block: Buffer): Buffer => {
    const typed = Buffer.concat([block, Buffer.of(0)]);
    parts.push(Buffer.concat([typed, u32(maskCrc(crc32c(typed)))]));
    const handle = Buffer.concat([varint(size), varint(block.length)]);
    size += parts.at(-1)!.length;
    return handle;
  };
  const index: Array<{ key: Buffer; value: Buffer }> = [];
  for (let at = 0; at < rows.length; at += rowsPerBlock) {
    const some = rows.slice(at, at + rowsPerBlock);
    const value = push(
      blockOf(some.map((row) => ({ key: storedKey(row), value: Buffer.from(row.value ?? '', 'latin1') }))),
    );
    for (let i = 0; i < indexRepeats; i++) index.push({ key: storedKey(some.at(-1)!), value });
  }
  const filter = push(Buffer.from('any bytes'));
  const metaIndex = push(blockOf([{ key: Buffer.from('filter.x'), value: filter }]));
  const handles = Buffer.concat([metaIndex, push(blockOf(index))]);
  const bytes = Buffer.concat([...parts, handles, Buffer.alloc(40 - handles.length), MAGIC]);
  const stored = { smallest: storedKey(rows[0]!), largest: storedKey(rows.at(-1)!) };
  const [smallest, largest] = [stored.smallest.subarray(0, -8), stored.largest.subarray(0, -8)];
  const source = new MemorySource(bytes, `${fileNumber(number)}.ldb`);
  return {
    number,
    level,
    sizeBytes: bytes.length,
    smallest,
    largest,
    stored,
    source,
    bytes,
  };
}

interface DatabaseSpec {
  tables: readonly TableSpec[];
  /** Records of the LevelDB log. */
  batches: readonly Uint8Array[];
  sequence: number;
  comparator?: string;
}

/** Encodes the edits of a manifest. */
export function editsOf({
  tables,
  sequence,
  comparator = 'leveldb.BytewiseComparator',
}: Omit<DatabaseSpec, 'batches'>): Buffer[] {
  const added = tables.map(({ level, number, sizeBytes, stored }) =>
    Buffer.concat([
      Buffer.of(7, level, number),
      varint(sizeBytes),
      sized(stored.smallest),
      sized(stored.largest),
    ]),
  );
  return [
    Buffer.concat([Buffer.of(1), sized(Buffer.from(comparator)), ...added]),
    Buffer.concat([Buffer.of(2, 9, 3, 10, 4), varint(sequence), Buffer.of(9, 0)]),
  ];
}

/** Writes a directory whose manifest has number 2 and whose log has number 9. */
export function writeDatabase(path: string, { batches, ...spec }: DatabaseSpec): void {
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, 'CURRENT'), 'MANIFEST-000002\n');
  writeFileSync(join(path, 'MANIFEST-000002'), logOf(editsOf(spec)));
  writeFileSync(join(path, '000009.log'), logOf(batches));
  for (const { source, bytes } of spec.tables) writeFileSync(join(path, source.name), bytes);
}
