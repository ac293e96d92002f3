/** Finds the intact records of bucket `key` in a leaf that may be damaged. It trusts no field of the leaf. */
import { ELEMENT_SIZE, HEADER_SIZE } from '../../../format/bolt/layout.ts';
import type { Page } from '../../../format/bolt/page.ts';
import { SECTOR_SIZE } from '../../../format/wal/layout.ts';

import { SUB_MAX } from '../../../store/mvcc/key-index.ts';
import { RecordView, REVISION_SIZE } from '../../../store/mvcc/record.ts';
import { comparePositions, type FoundRecord, newRecord, type RecordOrigin } from './found-record.ts';

export interface LeafRecords {
  records: FoundRecord[];
  /** Whether every element is an intact record. */
  isIntact: boolean;
}

export class LeafReader {
  readonly #origin: RecordOrigin;
  readonly #view = new RecordView();

  constructor(origin: RecordOrigin) {
    this.#origin = origin;
  }

  /** Reads the first `count` elements. */
  read(leaf: Page, count: number): LeafRecords {
    const slots: Array<FoundRecord | undefined> = [];
    const slotCount = Math.min(count, Math.floor((leaf.size - HEADER_SIZE) / ELEMENT_SIZE));
    for (let i = 0; i < slotCount; i++) slots.push(this.#element(leaf, i, count));
    const records: FoundRecord[] = [];
    for (let i = 0; i < slotCount; i++) {
      const record = slots[i];
      if (!record) continue;
      if (isInOrder(record, slots[i - 1], slots[i + 1])) records.push(record);
      if (i === count - 1) continue;
      const next =
        slots[i + 1] ?? this.#revisionAt(leaf, leaf.keyStart(i) + leaf.keySize(i) + leaf.valueSize(i));
      record.isRevisionEnd = next !== undefined && next.main > record.main && next.sub === 0;
    }
    return { records, isIntact: records.length === count };
  }

  /** Returns the position of the first element if it continues a transaction, even if its value is damaged. */
  findContinuation(leaf: Page): { main: number; sub: number } | undefined {
    const first = this.#revisionAt(leaf, leaf.keyStart(0));
    return first && first.sub > 0 ? { main: first.main, sub: first.sub } : undefined;
  }

  /** Returns whether the first `count` elements all have a revision below `revision`. Decodes no value. */
  isBelow(leaf: Page, count: number, revision: number): boolean {
    if (HEADER_SIZE + ELEMENT_SIZE * count > leaf.size) return false;
    for (let i = 0; i < count; i++)
      if ((this.#revisionAt(leaf, leaf.keyStart(i))?.main ?? Infinity) >= revision) return false;
    return true;
  }

  /** Decodes the revision key at `at`, whatever follows it. */
  #revisionAt({ bytes, start, size }: Page, at: number): RecordView | undefined {
    const isReadable =
      at + REVISION_SIZE <= start + size && !this.#view.decodeRevision(bytes, at, REVISION_SIZE);
    return isReadable ? this.#view : undefined;
  }

  #element(leaf: Page, i: number, count: number): FoundRecord | undefined {
    const view = this.#view;
    const { bytes } = leaf;
    const end = leaf.start + leaf.size;
    const keyStart = leaf.keyStart(i);
    const valueStart = keyStart + leaf.keySize(i);
    const valueEnd = valueStart + leaf.valueSize(i);
    if (valueEnd > end || view.decodeRevision(bytes, keyStart, leaf.keySize(i))) return undefined;
    // A record that was cut before its lease would still decode. The next revision key or the padding begins with 0.
    const hasBadEnd = valueEnd < end && bytes[valueEnd] !== 0;
    const hasBadSize = i < count - 1 && leaf.keyStart(i + 1) !== valueEnd;
    // A stale overflow page has other bytes in their place.
    if (hasBadEnd && (hasBadSize || leaf.overflow === 0)) return undefined;
    if (view.decodeValue(bytes, valueStart, valueEnd) || !isPlausible(view)) return undefined;
    // A damaged size can make any record look like the empty one of `--bump-revision`.
    if (view.isEmpty && hasBadSize) return undefined;
    const offset = leaf.fileOffset(valueStart);
    const size = valueEnd - valueStart;
    const { sectors, digest } = this.#origin;
    if (sectors?.overlaps(offset, size)) return undefined;
    const record = newRecord(view, this.#origin, { offset, size });
    if (hasBadEnd || (digest !== 'good' && hasZeroSector(bytes, valueStart, record)))
      record.doubt = 'zero-sector';
    return record;
  }
}

/** Returns whether etcd can have written the record. */
function isPlausible(view: RecordView): boolean {
  const { main, createRevision, modRevision, version } = view;
  if (view.isEmpty) return !view.isTombstone && view.sub === 0;
  if (view.keyEnd === view.keyStart || view.sub > SUB_MAX) return false;
  if (view.isTombstone)
    return (
      createRevision + modRevision + version === 0 && view.valueEnd === view.valueStart && !view.hasLease
    );
  const isCreated =
    version === 1 ? createRevision === main : createRevision > 0 && main - createRevision >= version - 1;
  return modRevision === main && version > 0 && isCreated;
}

/** Returns whether the revision key lies between its neighbors. Only a put repeats its main revision in its value. */
function isInOrder(
  record: FoundRecord,
  before: FoundRecord | undefined,
  after: FoundRecord | undefined,
): boolean {
  if (before && comparePositions(before, record) >= 0 && (record.isTombstone || before.main === record.main))
    return false;
  return !(
    after &&
    comparePositions(record, after) >= 0 &&
    (record.isTombstone || after.main === record.main)
  );
}

/**
 * Returns whether a disk sector that holds a part of the record is zero. A single byte does not count, because many
 * values end with a zero, and the padding of the page follows.
 */
function hasZeroSector(bytes: Uint8Array, start: number, { offset, size }: FoundRecord): boolean {
  const first = start + ((SECTOR_SIZE - (offset % SECTOR_SIZE)) % SECTOR_SIZE);
  for (let at = first; at + 1 < start + size; at += SECTOR_SIZE)
    if (bytes[at] === 0 && bytes.subarray(at, at + SECTOR_SIZE).every((byte) => byte === 0)) return true;
  return false;
}
