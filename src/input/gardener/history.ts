/**
 * A full backup with the events of its deltas. An event is a row of bucket `key`, so the result needs no replay. The
 * rows are kept in a scratch file; memory grows only with the number of revisions and of changed keys.
 */
import type { Disk } from '../../bytes/disk/disk.ts';
import { ScratchFile } from '../../bytes/disk/scratch-file.ts';
import { crc32c } from '../../bytes/hash/crc32c.ts';
import { compareBytes, latin1 } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { CorruptError } from '../../errors.ts';
import type { DeltaEvent } from '../../format/backup/delta.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import { lease } from '../../format/proto/leasepb.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import type { BackendView, Pair } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import type { Database } from '../../store/database.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import {
  compactRevisionOf,
  encodeMark,
  FINISHED_KEY,
  readMarks,
  SCHEDULED_KEY,
} from '../../store/mvcc/marks.ts';
import { EMPTY_STORE_REVISION, newestRevision } from '../../store/mvcc/newest-revision.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';

/** TTL of a lease that only the deltas name. Kubernetes keeps its events that long. */
const LEASE_TTL_SECONDS = 3600;
/** Each row in the scratch file begins with the sizes of its key and its value. */
const SIZES_SIZE = 8;

const digestOfRows = (rows: Iterable<Pair>): number => {
  let digest = 0;
  for (const { key, value } of rows) digest = crc32c(value, crc32c(key, digest));
  return digest;
};

/** Returns whether a full backup's record is that of an event. gardener drops the lease when it replays an event. */
function isStoredAs(event: Uint8Array, stored: Uint8Array): boolean {
  if (compareBytes(event, stored) === 0) return true;
  return compareBytes(keyValue.encode({ ...keyValue.decode(event), lease: 0n }), stored) === 0;
}

export class DeltaHistory implements Disposable {
  /** Revision of the full backup. */
  readonly baseRevision: number;
  /** Revision at which the full backup is compacted, or −1. */
  readonly compactRevision: number;
  /** Revision of the last event that is part of the history. Lowering it drops the later events. */
  revision: number;
  readonly #base: BoltView;
  readonly #disk: Disk;
  readonly #file: ScratchFile;
  /** For each revision after the full backup: the checksum of its rows, and their end in the file. */
  readonly #digests: number[] = [];
  readonly #ends: number[] = [];
  /** The `latin1` keys of all events. */
  readonly #keys = new Set<string>();

  /** The caller keeps `full` open. Throws `CorruptError`. */
  constructor(full: Database, disk: Disk) {
    this.#base = new BoltView(full.source);
    this.compactRevision = compactRevisionOf(readMarks(new BoltFile(full.source)));
    this.baseRevision = Math.max(newestRevision(new BoltFile(full.source)), EMPTY_STORE_REVISION);
    this.revision = this.baseRevision;
    this.#disk = disk;
    this.#file = new ScratchFile(disk);
  }

  /** Adds the next revision, or compares a known one. Throws `delta.gap` or `delta.conflict`. `file` is the delta. */
  add(events: readonly DeltaEvent[], file: string): void {
    const revision = events[0]!.kv.modRevision;
    if (revision > this.revision + 1) {
      const message = `revisions ${this.revision + 1} to ${revision - 1} are missing before ${file}`;
      throw new CorruptError('delta.gap', message, { where: { file } });
    }
    const rows = events.map(({ isDelete, kv }, sub) => ({
      key: encodeRevision(revision, sub, isDelete),
      value: keyValue.encode(isDelete ? { key: kv.key } : kv),
    }));
    if (revision <= this.revision) {
      if (this.#agrees(revision, rows)) return;
      const message = `revision ${revision} in ${file} differs from that in an earlier file`;
      throw new CorruptError('delta.conflict', message, { where: { file } });
    }
    this.#file.append(Buffer.concat(rows.flatMap(({ key, value }) => [sizesOf(key, value), key, value])));
    for (const { kv } of events) this.#keys.add(latin1(kv.key));
    this.#digests.push(digestOfRows(rows));
    this.#ends.push(this.#file.size);
    this.revision = revision;
  }

  /** Returns whether a known revision has these rows. A compaction can have removed some of them. */
  #agrees(revision: number, rows: readonly Pair[]): boolean {
    if (revision > this.baseRevision)
      return digestOfRows(rows) === this.#digests[revision - this.baseRevision - 1];
    const stored = this.#base.scan('key', {
      from: encodeRevision(revision, 0),
      to: encodeRevision(revision + 1, 0),
    });
    const values = new Map(rows.map(({ key, value }) => [latin1(key), value]));
    let count = 0;
    for (const { key, value } of stored) {
      const own = values.get(latin1(key));
      if (!own || !isStoredAs(own, value)) return false;
      count++;
    }
    return count === rows.length || revision <= this.compactRevision;
  }

  /** Returns the revision of the first event that does not continue its key. It is of another cluster or another history. */
  async findConflict(pacer: Pacer): Promise<number | undefined> {
    const live = new Map<string, { createRevision: number; version: number }>();
    let conflict: number | undefined;
    await eachRecord({ scan: () => this.#records() }, { pacer }, (record, { value }) => {
      const key = record.isEmpty ? '' : latin1(value.subarray(record.keyStart, record.keyEnd));
      if (!this.#keys.has(key)) return true;
      const { main, isTombstone, createRevision, version } = record;
      const before = live.get(key) ?? { createRevision: main, version: 0 };
      const isNext = createRevision === before.createRevision && version === before.version + 1;
      if (main > this.baseRevision && !(isTombstone ? live.has(key) : isNext)) conflict = main;
      if (isTombstone) live.delete(key);
      else live.set(key, { createRevision, version });
      return conflict === undefined;
    });
    return conflict;
  }

  /** Returns the first revision of the history for which a later full backup has another row. Throws `CorruptError`. */
  async findDifference(later: Database, pacer: Pacer): Promise<number | undefined> {
    const own = this.#records();
    let row = own.next().value as Pair | undefined;
    let difference: number | undefined;
    await eachRecord(new BoltView(later.source), { pacer }, ({ main }, { key, value }) => {
      if (main > this.revision) return false;
      while (row && compareBytes(row.key, key) < 0) row = own.next().value as Pair | undefined;
      const known = row && compareBytes(row.key, key) === 0 ? row.value : undefined;
      if (known ? !isStoredAs(known, value) : main > this.compactRevision) difference = main;
      return difference === undefined;
    });
    return difference;
  }

  /** Yields the rows of bucket `key`. `at` is the position of a value in the sequence of all values. */
  *#records(): Generator<Required<Pair>> {
    let at = 0;
    for (const rows of [this.#base.scan('key'), this.#eventRows()]) {
      for (const { key, value } of rows) {
        yield { key, value, at };
        at += value.length + 1;
      }
    }
  }

  *#eventRows(): Generator<Pair> {
    let start = 0;
    for (const end of this.#ends.slice(0, this.revision - this.baseRevision)) {
      const bytes = Buffer.allocUnsafe(end - start);
      this.#file.readInto(start, bytes);
      for (let at = 0; at < bytes.length;) {
        const valueAt = at + SIZES_SIZE + bytes.readUInt32LE(at);
        const next = valueAt + bytes.readUInt32LE(at + SIZES_SIZE / 2);
        yield { key: bytes.subarray(at + SIZES_SIZE, valueAt), value: bytes.subarray(valueAt, next) };
        at = next;
      }
      start = end;
    }
  }

  /**
   * Returns all buckets, and a sentence for each row that the deltas do not determine. Deltas show no compactions, so
   * the history can be many times larger than the cluster's was. `compacts` keeps only the live keys.
   */
  async finish(compacts: boolean, pacer: Pacer): Promise<{ rows: Overlay; changes: string[] }> {
    using keys = await KeyDirectory.read({ scan: () => this.#records() }, { disk: this.#disk, pacer });
    const positions: number[] = [];
    const leases = new Set<bigint>();
    for (const { isDeleted, valueAt, lease: id } of keys.entries()) {
      if (isDeleted) continue;
      if (compacts) positions.push(valueAt);
      if (id !== 0n) leases.add(id);
    }
    const kept = Float64Array.from(positions).sort();
    const records = (): Iterable<Pair> => (compacts ? rowsAt(this.#records(), kept) : this.#records());
    const view: BackendView = {
      get: (bucket, key) => this.#base.get(bucket, key),
      scan: (bucket, range) => (bucket === 'key' ? records() : this.#base.scan(bucket, range)),
    };
    const rows = new Overlay(view);
    for (const mark of compacts ? [SCHEDULED_KEY, FINISHED_KEY] : [])
      rows.put('meta', Buffer.from(mark), encodeMark(this.revision));
    // A key whose lease has no row would never expire.
    const added = [...leases].filter((id) => rows.get('lease', leaseKeyOf(id)) === undefined);
    for (const id of added) rows.put('lease', leaseKeyOf(id), lease.encode({ id, ttl: LEASE_TTL_SECONDS }));
    const ttl = `gave ${plural(added.length, 'lease')} a TTL of ${LEASE_TTL_SECONDS} s, because deltas have no TTLs`;
    return { rows, changes: added.length > 0 ? [ttl] : [] };
  }

  [Symbol.dispose](): void {
    this.#file.close();
  }
}

function sizesOf(key: Uint8Array, value: Uint8Array): Buffer {
  const sizes = Buffer.allocUnsafe(SIZES_SIZE);
  sizes.writeUInt32LE(value.length, sizes.writeUInt32LE(key.length));
  return sizes;
}

function leaseKeyOf(id: bigint): Buffer {
  const key = Buffer.alloc(8);
  key.writeBigInt64BE(BigInt.asIntN(64, id));
  return key;
}

/** Yields the rows whose value holds one of the ascending positions. */
function* rowsAt(rows: Iterable<Required<Pair>>, positions: Float64Array): Generator<Pair> {
  let next = 0;
  for (const row of rows) {
    if (next === positions.length) return;
    if (positions[next]! > row.at + row.value.length) continue;
    next++;
    yield row;
  }
}
