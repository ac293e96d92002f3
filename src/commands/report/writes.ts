/** Sums the writes since the last compaction: by time if Kubernetes objects date them, and otherwise by revision. */
import { latin1, partitionPoint } from '../../base/bytes/order.ts';
import { type DatedRevision, isLeaseKey, KubeClock, lastChangeTime } from '../../check/kube-clock.ts';
import { decodeKubeValue } from '../../format/kube/value.ts';
import type { State } from '../../state/state.ts';
import type { RecordView } from '../../store/mvcc/record.ts';

const BINS_MAX = 60;
/** Number of the revision ranges that are dated separately. It is a multiple of `BINS_MAX`. */
const SLICES_MAX = 16 * BINS_MAX;
/** Number of records at the start of a slice that are searched for a time. */
const SEARCHED_MAX = 50;
const DECODED_BYTES_MAX = 64_000;
/** Share of the revisions that must lie between the first and the last time. */
const DATED_SHARE_MIN = 0.5;

export interface WriteSums {
  putCount: number;
  deleteCount: number;
  bytes: number;
}

/** The writes of an inclusive range of revisions or of times. Times are whole seconds, in milliseconds since 1970. */
export interface WriteBin extends WriteSums {
  from: number;
  to: number;
}

export interface Writes {
  axis: 'revision' | 'time';
  /** Bins of equal width, except for the last. */
  bins: WriteBin[];
  /** Number of the writes after the last time in the data. The last bin of times includes them. */
  undatedCount: number;
}

/** Divides the inclusive range into at most `countMax` empty bins, whose width is a multiple of `unit`. */
function divide(first: number, last: number, countMax: number, unit = 1): WriteBin[] {
  const width = unit * Math.max(1, Math.ceil((last - first + unit) / unit / countMax));
  const bins: WriteBin[] = [];
  for (let from = first; from <= last; from += width)
    bins.push({ from, to: Math.min(from + width - unit, last), putCount: 0, deleteCount: 0, bytes: 0 });
  return bins;
}

function findBin(bins: readonly WriteBin[], position: number): WriteBin | undefined {
  const [first, second] = bins;
  if (!first || position > bins.at(-1)!.to) return undefined;
  return bins[Math.floor((position - first.from) / (second ? second.from - first.from : Infinity))];
}

function addWrites(bin: WriteSums | undefined, putCount: number, deleteCount: number, bytes: number): void {
  if (!bin) return;
  bin.putCount += putCount;
  bin.deleteCount += deleteCount;
  bin.bytes += bytes;
}

const wholeSeconds = ({ timeMs }: DatedRevision): number => Math.floor(timeMs / 1000) * 1000;

/** Receives the records in the order of their revisions. It decodes at most two objects in each slice. */
export class WriteTally {
  readonly #first: number;
  readonly #last: number;
  readonly #bins: WriteBin[];
  readonly #slices: WriteBin[];
  readonly #isObjectKey: (key: string) => boolean;
  readonly #leases = new KubeClock();
  readonly #objects = new KubeClock();
  /** The last slice in which a lease was decoded, and the last in which another object was. */
  readonly #sampled: { lease?: WriteBin; object?: WriteBin } = {};

  constructor({ revision, compactRevision }: State, isObjectKey: (key: string) => boolean) {
    // The first write to an empty store has revision 2.
    this.#first = Math.max(compactRevision, 1) + 1;
    this.#last = revision;
    this.#bins = divide(this.#first, revision, BINS_MAX);
    this.#slices = divide(this.#first, revision, SLICES_MAX);
    this.#isObjectKey = isObjectKey;
  }

  /** Adds a record of `size` bytes, whose offsets refer to `bytes`. */
  add(record: RecordView, size: number, bytes: Uint8Array): void {
    const { main, isTombstone } = record;
    const slice = main < this.#first ? undefined : findBin(this.#slices, main);
    if (!slice) return;
    const deleteCount = isTombstone ? 1 : 0;
    addWrites(slice, 1 - deleteCount, deleteCount, size);
    addWrites(findBin(this.#bins, main), 1 - deleteCount, deleteCount, size);
    if (!isTombstone && slice.putCount <= SEARCHED_MAX && size <= DECODED_BYTES_MAX)
      this.#sample(slice, record, bytes);
  }

  #sample(slice: WriteBin, record: RecordView, bytes: Uint8Array): void {
    const key = latin1(bytes, record.keyStart, record.keyEnd);
    const isLease = isLeaseKey(key);
    const type = isLease ? 'lease' : 'object';
    if (this.#sampled[type] === slice || !this.#isObjectKey(key)) return;
    this.#sampled[type] = slice;
    const timeMs = lastChangeTime(decodeKubeValue(bytes.subarray(record.valueStart, record.valueEnd)).object);
    this.#objects.add(record.main, timeMs, isLease);
    if (isLease) this.#leases.add(record.main, timeMs, isLease);
  }

  finish(): Writes {
    const dated = this.#listDated();
    if (!this.#isCovered(dated)) return { axis: 'revision', bins: this.#bins, undatedCount: 0 };
    const bins = divide(wholeSeconds(dated[0]!), wholeSeconds(dated.at(-1)!), BINS_MAX, 1000);
    let undatedCount = 0;
    for (const { from, to, putCount, deleteCount, bytes } of this.#slices) {
      if (from > dated.at(-1)!.revision) undatedCount += putCount + deleteCount;
      const point = dated[Math.max(0, partitionPoint(dated, ({ revision }) => revision <= to) - 1)]!;
      addWrites(findBin(bins, wholeSeconds(point)), putCount, deleteCount, bytes);
    }
    return { axis: 'time', bins, undatedCount };
  }

  /** A lease holds the time of its write, but another object can keep older times. So leases set the start. */
  #listDated(): DatedRevision[] {
    const leases = this.#leases.dated();
    const startMs = this.#isCovered(leases) ? leases[0]!.timeMs : 0;
    return this.#objects.dated().filter(({ timeMs }) => timeMs >= startMs);
  }

  #isCovered(points: readonly DatedRevision[]): boolean {
    if (points.length < 2) return false;
    return points.at(-1)!.revision - points[0]!.revision >= DATED_SHARE_MIN * (this.#last - this.#first);
  }
}
