/**
 * Finds the live values that a put in the WAL puts in doubt. `check/agreement/live-values.ts` proves damage, and needs the entries up to
 * the end of the database. These rules also work on a span before a gap, but a failed put can mislead them. So they make a
 * recovery PARTIAL, and never a database DAMAGED.
 */
import { fromLatin1, latin1, partitionPoint } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { DISTINCTIVE_BYTES } from '../../check/agreement/live-values.ts';
import { canFail, damageBetween, fitsRecord, flatten, isDamagedCopy } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import { keyValue, type KeyValue } from '../../format/proto/mvccpb.ts';
import type { PutRequest, RequestOp } from '../../format/proto/rpcpb.ts';
import { SECTOR_SIZE } from '../../format/wal/layout.ts';
import { type EntrySpan, isCertainSpan } from '../../datadir/effective-wal.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { valueOf } from '../../store/mvcc/key-value.ts';
import { encodeRevision, type RecordView } from '../../store/mvcc/record.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import { type Anchor, findAnchors } from '../evidence/rebuild/anchors.ts';
import { writeIn } from '../evidence/shared-history.ts';
import { certainPuts, type HashedPair, type HashedSpan, hashPair } from '../evidence/hashed-puts.ts';

/** Size above which a value continues in an overflow page, which can be stale on its own. */
const PAGE_BYTES = 4096;

/** Entries of one WAL without a gap. */
export interface LoggedSpan extends EntrySpan {
  /** Whether damage has taken the entries before it. */
  followsDamage: boolean;
  /** Index of the last change of users, roles or alarms in that WAL. */
  lastAccessChange: number;
}

/** A database at its last entry. */
interface StoredState {
  rows: BackendView;
  schema: SchemaState;
  index: number;
  revision: number;
}

/** Position of a record in bucket `key`. */
export interface RecordPosition {
  main: number;
  sub: number;
}

interface LoggedPut {
  put: PutRequest;
  op: RequestOp;
  index: number;
}

/** The digests of all puts. They take 24 bytes for each. */
export class PutDigests {
  readonly #sorted: Float64Array;

  constructor(puts: readonly HashedPair[]) {
    this.#sorted = new Float64Array(3 * puts.length);
    for (const [i, put] of puts.entries()) this.#sorted.set([digestPut(put), ...partialDigests(put)], 3 * i);
    this.#sorted.sort();
  }

  get isEmpty(): boolean {
    return this.#sorted.length === 0;
  }

  has(pair: HashedPair): boolean {
    return this.hasSize(pair) && this.#includes(digestPut(pair));
  }

  /** Returns whether a put has the key, and the size of the value. */
  hasSize({ keyCrc, valueSize }: HashedPair): boolean {
    return this.#includes(partialDigest(keyCrc, valueSize));
  }

  /** Returns whether a put has the key and the size of the value, or the value and the size of the key. */
  hasSimilar(pair: HashedPair): boolean {
    return partialDigests(pair).some((shape) => this.#includes(shape));
  }

  #includes(digest: number): boolean {
    return this.#sorted[partitionPoint(this.#sorted, (stored) => stored < digest)] === digest;
  }
}

/** A record, and a similar put whose place among the anchors allows the record's revision. */
interface Candidate {
  write: LoggedPut;
  record: KeyValue;
  place: Place;
  /** Whether the compares of the put allow the version, the create revision and the lease of the record. */
  isPossible: boolean;
}

/** The facts that the anchors of a span show about one put. */
interface Place {
  /** The revision of the anchor before the put, or 0. */
  after: number;
  /** Bounds for its own revision. Each entry adds at most one. */
  revisionMin: number;
  revisionMax: number;
  /** The span has certainly written the revisions in `(spanAfter, spanUpTo]`. */
  spanAfter: number;
  spanUpTo: number;
  /** Whether the put cannot have failed. Its key then has no older record, even before the first anchor. */
  isCertain: boolean;
  followsDamage: boolean;
  followsLastAnchor: boolean;
}

/** Each of these suggests that the put has written the record, and not merely failed. */
const SIGNS_OF_WRITE: ReadonlyArray<(candidate: Candidate) => boolean> = [
  isInSpan,
  (candidate) => fits(candidate) && looksDamaged(candidate),
  // Only a lost entry could show that this put has failed, and that the record is older.
  ({ record, place, isPossible }) =>
    place.followsDamage && isPossible && record.modRevision <= place.spanUpTo,
  // After the last anchor, only an entry that the WAL lacks could have written the record instead.
  (candidate) => candidate.place.followsLastAnchor && fits(candidate),
];

function isInSpan({ record: { modRevision }, place }: Candidate): boolean {
  return (place.isCertain || place.spanAfter < modRevision) && modRevision <= place.spanUpTo;
}

const fits = ({ record, isPossible }: Candidate): boolean =>
  isPossible && record.value.length >= DISTINCTIVE_BYTES;

function looksDamaged({ write: { put }, record: { value } }: Candidate): boolean {
  return (
    value.length >= DISTINCTIVE_BYTES &&
    (damageBetween(put.value, value) !== undefined || hasStaleSector(put.value, value))
  );
}

function isAlteredValue(candidate: Candidate): boolean {
  const {
    record: { modRevision },
    place,
  } = candidate;
  const isAtPlace = modRevision <= place.revisionMax && (place.isCertain || modRevision >= place.revisionMin);
  return isAtPlace && SIGNS_OF_WRITE.some((hasSign) => hasSign(candidate));
}

function isAlteredKey(candidate: Candidate): boolean {
  const { write, record, place } = candidate;
  const isAtPlace = place.revisionMin <= record.modRevision && record.modRevision <= place.revisionMax;
  return (
    isAtPlace &&
    (isInSpan(candidate) || fits(candidate)) &&
    damageBetween(write.put.key, record.key) !== undefined
  );
}

/** Returns the `latin1` keys of the records that differ from their write. `unmatched` are the records that are live at `revision`, and equal no put. */
export async function findAltered(
  { unmatched, revision }: { unmatched: readonly RecordPosition[]; revision: number },
  span: LoggedSpan,
  state: StoredState,
  pacer: Pacer,
): Promise<Set<string>> {
  const altered = new Set<string>();
  /** The keys of puts that keep the value, which they can carry over from before the WAL. */
  const inherited = new Set<string>();
  /** The keys whose value differs from a put as only damage does. */
  const resembling = new Set<string>();
  /** The keys of the records that may be damaged, by the key of the put. That key must be missing, and not written again. */
  const renamed = new Map<string, string>();
  for await (const { put, candidates: all } of candidatesIn(span, unmatched, state, pacer)) {
    // A put after the point of `--until` has replaced its record, which can be older than the WAL.
    const candidates = all.filter(({ place }) => place.revisionMin <= revision);
    const name = latin1(put.key);
    const own = candidates.filter(({ record }) => latin1(record.key) === name);
    const other = candidates.findLast((candidate) => !own.includes(candidate) && isAlteredKey(candidate));
    if (put.ignoreValue) inherited.add(name);
    if (own.some(looksDamaged)) resembling.add(name);
    if (own.some(isAlteredValue)) altered.add(name);
    if (other) renamed.set(name, latin1(other.record.key));
    else renamed.delete(name);
  }
  const live = renamed.size > 0 ? await MvccStore.open(new Overlay(state.rows), pacer) : undefined;
  for (const [key, damaged] of renamed) if (!live!.has(fromLatin1(key))) altered.add(key).add(damaged);
  for (const key of inherited) {
    if (resembling.has(key)) altered.add(key);
    else altered.delete(key);
  }
  return altered;
}

/** Yields each put that the state has applied, with the similar records after the preceding anchor. */
async function* candidatesIn(
  span: LoggedSpan,
  unmatched: readonly RecordPosition[],
  state: StoredState,
  pacer: Pacer,
): AsyncGenerator<{ put: PutRequest; candidates: Candidate[] }> {
  const entries = span.entries({ after: 0, upTo: state.index });
  const anchors = (await findAnchors(state.rows, entries, pacer).catch(ignoreDamage)) ?? [];
  const read = ({ main, sub }: RecordPosition): KeyValue =>
    keyValue.decode(state.rows.get('key', encodeRevision(main, sub))!);
  const byShape = new Map<number, RecordPosition>();
  for (const position of unmatched) {
    const { key, value } = read(position);
    for (const shape of partialDigests(hashPair(key, value))) byShape.set(shape, position);
  }
  for (const write of putsIn(span, state.index)) {
    const { put } = write;
    const similar = partialDigests(hashPair(put.key, put.value)).flatMap((shape) => byShape.get(shape) ?? []);
    const candidates = similar.map(read).flatMap((record) => {
      const place = placePut(write, anchors, span, state);
      return record.modRevision > place.after
        ? { write, record, place, isPossible: fitsRecord(write, record, record.lease) }
        : [];
    });
    yield { put, candidates };
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
}

function placePut(
  { put, op, index }: LoggedPut,
  anchors: readonly Anchor[],
  span: LoggedSpan,
  state: StoredState,
): Place {
  const at = partitionPoint(anchors, (anchor) => anchor.index < index);
  const [previous = { revision: 0, index: -Infinity }, next] = [anchors[at - 1], anchors[at]];
  const later = next ?? state;
  const mayBeRefused =
    state.schema.isAuthEnabled || state.schema.alarms.length > 0 || index <= span.lastAccessChange;
  return {
    after: previous.revision,
    revisionMin: later.revision - (later.index - index),
    revisionMax: next?.revision ?? previous.revision + index - previous.index,
    spanAfter: anchors[0]?.revision ?? Infinity,
    spanUpTo: span.termAt(state.index) === undefined ? (anchors.at(-1)?.revision ?? 0) : state.revision,
    isCertain: !mayBeRefused && op.requestPut === put && !canFail(op),
    followsDamage: span.followsDamage,
    followsLastAnchor: at > 0 && next === undefined,
  };
}

/**
 * Finds the live values that match no put, and differ from one as only damage does, while the caller passes each record to
 * it. It needs no place, so it also serves rows that were put together from pieces.
 */
export class DamagedCopySearch {
  readonly #spans: readonly HashedSpan[];
  readonly #puts: PutDigests;
  /** The live records that equal no put, although one has their key and size. */
  readonly #suspects = new Map<string, RecordPosition>();

  constructor(spans: readonly HashedSpan[]) {
    this.#spans = spans.filter(({ span }) => isCertainSpan(span));
    this.#puts = new PutDigests(certainPuts(spans));
  }

  add(record: RecordView, bytes: Uint8Array, hashed: HashedPair): void {
    const { main, sub, keyStart, keyEnd } = record;
    if (!record.isTombstone && !record.isEmpty && this.#puts.hasSize(hashed) && !this.#puts.has(hashed))
      this.#suspects.set(latin1(bytes, keyStart, keyEnd), { main, sub });
    else if (this.#suspects.size > 0) this.#suspects.delete(latin1(bytes, keyStart, keyEnd));
  }

  /** Returns the `latin1` keys of those values. */
  async findKeys(rows: BackendView, pacer: Pacer): Promise<string[]> {
    if (this.#suspects.size === 0) return [];
    const altered = new Set<string>();
    for (const { span } of this.#spans)
      for (const { put } of putsIn(span, Infinity)) {
        if (pacer.isDue()) await pacer.yieldIfDue();
        const at = this.#suspects.get(latin1(put.key));
        if (at && isDamagedCopy(put.value, valueOf(rows.get('key', encodeRevision(at.main, at.sub))!)))
          altered.add(latin1(put.key));
      }
    return [...altered];
  }
}

function* putsIn(span: EntrySpan, upTo: number): Generator<LoggedPut> {
  for (const entry of span.entries({ after: 0, upTo })) {
    const op = writeIn(entry);
    for (const { requestPut: put } of op ? flatten(op) : [])
      if (put) yield { put, op: op!, index: entry.index };
  }
}

/** Returns a 52-bit digest of a put. */
function digestPut({ keyCrc, valueCrc, valueSize }: HashedPair): number {
  return ((valueCrc ^ keyCrc) >>> 0) * 2 ** 20 + ((keyCrc + valueSize) & (2 ** 20 - 1));
}

/** Returns the digests that survive damage in the value, and damage in the key. */
const partialDigests = ({ keyCrc, keySize, valueCrc, valueSize }: HashedPair): number[] => [
  partialDigest(keyCrc, valueSize),
  partialDigest(valueCrc, keySize),
];

/** Returns a digest that survives damage in the other part. It is negative, unlike that of a put. */
function partialDigest(intactCrc: number, otherSize: number): number {
  return -1 - ((intactCrc >>> 0) * 2 ** 20 + (otherSize % 2 ** 20));
}

/** Returns whether a value begins like the written one, and then differs for half a sector, or up to the end of its last page. */
function hasStaleSector(written: Uint8Array, stored: Uint8Array): boolean {
  const first = written.findIndex((byte, i) => byte !== stored[i]);
  const last = written.findLastIndex((byte, i) => byte !== stored[i]);
  const endsInStalePage = stored.length > PAGE_BYTES && last === stored.length - 1;
  return first >= DISTINCTIVE_BYTES && (last - first >= SECTOR_SIZE / 2 || endsInStalePage);
}
