/**
 * Rebuilds records from WAL entries that a database has already applied, without an earlier state of the database.
 *
 * The entries between two anchors form a window. A speculative replay applies them to the records up to the first
 * anchor. The window is confirmed if the speculative replay ends at the revision of the second anchor, and agrees with
 * the records that exist in between. If the state lacks keys, the speculative replay makes assumptions. The revision
 * proves them only if two errors cannot cancel out.
 */
import { compareBytes, latin1, partitionPoint } from '../../../base/bytes/order.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import { decodeV3Request } from '../../../check/agreement/writes.ts';
import { lease as leaseMessage } from '../../../format/proto/leasepb.ts';
import { keyValue } from '../../../format/proto/mvccpb.ts';
import { isKeyRequest } from '../../../format/wal/quick-request.ts';
import type { WalEntry } from '../../../datadir/effective-wal.ts';
import type { BackendView, Pair } from '../../../store/backend/backend.ts';
import { Overlay } from '../../../store/backend/overlay.ts';
import { KeyIndex } from '../../../store/mvcc/key-index.ts';
import { valueOf } from '../../../store/mvcc/key-value.ts';
import { encodeRevision, RecordView, REVISION_SIZE } from '../../../store/mvcc/record.ts';
import type { RevisionRange } from '../ranges.ts';
import type { Anchor } from './anchors.ts';
import {
  type Certainty,
  SpeculativeReplay,
  type SpeculationBase,
  type SpeculativeRecord,
} from './speculative-replay.ts';

export interface RebuildJob {
  /** The surviving records, and the leases at the end. */
  rows: BackendView;
  /** Returns the committed entries after an index, in order. There may be gaps. */
  entries: (after: number) => Iterable<WalEntry>;
  /** The revisions to rebuild, in order. Only the windows that hold one of them are replayed. */
  wanted: readonly RevisionRange[];
  anchors: readonly Anchor[];
  /** Index of the last entry that the database applied, if its revision is unknown. */
  openEnd?: number | undefined;
  compactRevision: number;
  /** Whether records at or below the compaction are lost. */
  hasCompactedHoles: boolean;
  /** Returns whether the records of a revision may be obsolete, because they come from an old page or file. */
  isDoubtful?: (revision: number) => boolean;
  pacer: Pacer;
}

/** A record that a confirmed window wrote. */
export interface RebuiltRecord extends Pair {
  /** Whether the database has the same key, value and lease at this revision. */
  isStored: boolean;
}

export interface ConfirmedWindow {
  /** The revision after each entry, beginning with the anchor before the window. */
  steps: Anchor[];
  records: RebuiltRecord[];
  /** Whether all earlier records are known. Otherwise the versions and create revisions may be wrong. */
  isExact: boolean;
}

/**
 * Number of records in a window that may name another key than the WAL does. More suggest a wrong speculative replay.
 */
const WRONG_KEYS_MAX = 1;
/** Number of entries after which a new speculative replay starts, which frees the records of the old one. */
const SPECULATED_ENTRIES_MAX = 2000;

/** Yields the confirmed windows in order. */
export async function* rebuildRecords(job: RebuildJob): AsyncGenerator<ConfirmedWindow> {
  const { wanted, openEnd = 0, pacer } = job;
  const start = job.anchors.findLastIndex(({ revision }) => revision < (wanted[0]?.first ?? 0));
  const anchors = job.anchors.slice(Math.max(0, start));
  const after = start > 0 ? anchors[0]!.index - 1 : 0;
  const history = new History({ ...job, anchors }, await firstLeases(job, after));
  let next = anchors[0]?.index === 0 ? 1 : 0;
  let steps = anchors.slice(0, next);
  let speculation: SpeculativeReplay | undefined;
  let speculationEnd = 0;
  const certainties = new Set<Certainty>();
  for (const entry of job.entries(after)) {
    const { index } = entry;
    while (next < anchors.length && anchors[next]!.index < index) next++;
    const anchor = anchors[next];
    if (!anchor && index > openEnd) return;
    if (steps.at(-1)?.index !== index - 1) [steps, speculation] = [[], undefined];
    const request = decodeV3Request(entry);
    const hole = wanted[partitionPoint(wanted, ({ last }) => last <= (steps[0]?.revision ?? 0))];
    if (!hole) return;
    if (hole.first > (anchor?.revision ?? Infinity)) [steps, speculation] = [[], undefined];
    if (steps.length > 0) {
      if (!speculation) speculationEnd = index + SPECULATED_ENTRIES_MAX;
      speculation ??= new SpeculativeReplay(history, steps[0]!.revision);
      if (request) certainties.add(speculation.apply(request));
      steps.push({ index, revision: speculation.revision });
    }
    if (request?.leaseGrant) history.leases.add(request.leaseGrant.id);
    if (request?.leaseRevoke) history.leases.delete(request.leaseRevoke.id);
    if (pacer.isDue()) await pacer.yieldIfDue();
    if (index !== (anchor?.index ?? openEnd)) continue;

    const isExact = history.isExactFrom(steps[0]?.revision ?? 0);
    // No anchor confirms an open end, so it counts only if the speculative replay started from the complete state.
    const isReached = anchor
      ? speculation?.revision === anchor.revision && (isExact || isProvable(certainties))
      : isExact;
    const isAssumed = !isExact && [...certainties].some((certainty) => certainty !== 'certain');
    const settled =
      speculation && isReached ? history.settle(speculation, { isAssumed, isExact }) : undefined;
    if (settled) yield { steps, records: settled.records, isExact };
    else if (anchor) await history.skipTo(anchor.revision);
    if (!settled?.isSpeculationValid || index >= speculationEnd) speculation = undefined;
    steps = anchor ? [anchor] : [];
    certainties.clear();
  }
}

function isProvable(certainties: ReadonlySet<Certainty>): boolean {
  return (
    !certainties.has('unknown') && !(certainties.has('assumed-write') && certainties.has('assumed-nothing'))
  );
}

/** Returns the leases before the first entry, by undoing the first grant or revocation of each. */
async function firstLeases({ rows, entries, pacer }: RebuildJob, after: number): Promise<Set<bigint>> {
  const leases = new Set(Array.from(rows.scan('lease'), ({ value }) => leaseMessage.decode(value).id));
  const seen = new Set<bigint>();
  for (const entry of entries(after)) {
    const { leaseGrant, leaseRevoke } = (isKeyRequest(entry.data) ? undefined : decodeV3Request(entry)) ?? {};
    const id = (leaseGrant ?? leaseRevoke)?.id;
    if (pacer.isDue()) await pacer.yieldIfDue();
    if (id === undefined || seen.has(id)) continue;
    seen.add(id);
    if (leaseGrant) leases.delete(id);
    else leases.add(id);
  }
  return leases;
}

/** The records up to the last anchor, including those that confirmed windows have added. */
class History implements SpeculationBase {
  readonly rows: Overlay;
  readonly keys = new KeyIndex();
  readonly leases: Set<bigint>;
  readonly #job: RebuildJob;
  readonly #stored: Iterator<Pair>;
  readonly #record = new RecordView();
  #next: Pair | undefined;
  /** Revision up to which records were read. */
  #revision = 1;
  /** Last revision whose records may be missing, not counting those removed by the compaction. */
  #lastHole = 0;
  /** Whether every revision since the first one was confirmed. */
  #isFromStart: boolean;

  constructor(job: RebuildJob, leases: Set<bigint>) {
    this.#job = job;
    this.rows = new Overlay(job.rows);
    this.leases = leases;
    this.#stored = job.rows.scan('key')[Symbol.iterator]();
    this.#next = this.#stored.next().value as Pair | undefined;
    this.#isFromStart = job.anchors[0]?.index === 0;
  }

  isIncomplete(revision: number): boolean {
    return !this.#isFromStart && revision <= Math.max(this.#job.compactRevision, this.#lastHole);
  }

  isCurrent(revision: number): boolean {
    return revision > this.#lastHole && !this.#job.isDoubtful?.(revision);
  }

  /** Returns whether the complete state at a revision is known. */
  isExactFrom(revision: number): boolean {
    const { compactRevision, hasCompactedHoles } = this.#job;
    return this.#isFromStart || (revision >= compactRevision && !hasCompactedHoles && this.#lastHole === 0);
  }

  /** Reads the stored records up to a revision, without a speculative replay. */
  async skipTo(revision: number): Promise<void> {
    const { compactRevision, pacer } = this.#job;
    this.#isFromStart = false;
    for (const row of this.#storedUpTo(revision)) {
      const { main } = this.#index(row);
      if (main > Math.max(this.#revision, compactRevision) + 1) this.#lastHole = main - 1;
      this.#revision = main;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  }

  /**
   * Compares a speculative replay's records with the stored ones, and adds them. Returns undefined if they contradict.
   * A speculative replay that has assumed an outcome cannot correct a record, because the assumption may be the error.
   */
  settle(
    speculation: SpeculativeReplay,
    { isAssumed, isExact }: { isAssumed: boolean; isExact: boolean },
  ): { records: RebuiltRecord[]; isSpeculationValid: boolean } | undefined {
    const stored = new Map<string, Pair>();
    for (const { key, value } of this.#storedUpTo(speculation.revision))
      stored.set(latin1(key, 0, REVISION_SIZE), { key: new Uint8Array(key), value: new Uint8Array(value) });
    const pairs = speculation
      .takeWritten()
      .map((row) => ({ row, old: stored.get(latin1(row.key, 0, REVISION_SIZE)) }));
    const matches = pairs.map(({ row, old }) => old && compareRecords(row, old));
    const wrongKeyCount = stored.size - matches.filter((match) => match && match !== 'key').length;
    // Damage changes a key or a value. If both differ, the record is that of another request.
    const isUndecided = pairs.some(
      ({ row, old }, at) =>
        matches[at] === 'key' &&
        (!row.given.key || compareBytes(valueOf(row.value), valueOf(old!.value)) !== 0),
    );
    // Damage keeps the size of a value, and a record outside of the tree may continue in a page of another time.
    const mayBeDamaged = ({ row, old }: (typeof pairs)[number]): boolean =>
      valueOf(row.value).length === valueOf(old!.value).length &&
      this.#job.isDoubtful?.(decodeInto(this.#record, old!).main) === true;
    const isRefuted =
      isAssumed &&
      pairs.some((pair, at) => matches[at] === 'key' || (matches[at] === 'value' && !mayBeDamaged(pair)));
    if (wrongKeyCount > WRONG_KEYS_MAX || isUndecided || isRefuted) {
      for (const row of stored.values()) this.#index(row);
      this.#isFromStart = false;
      this.#lastHole = this.#revision = speculation.revision;
      return undefined;
    }
    const records = pairs.map(({ row, old }, at) => {
      const isStored = matches[at] === 'equal' || matches[at] === 'version';
      const { key } = row;
      const value = matches[at] === 'value' && !isExact ? withStoredVersion(old!, row) : row.value;
      const { main } = this.#index(isStored ? old! : { key, value });
      if (!isStored && main > this.#job.compactRevision) this.rows.put('key', key, value);
      return { key, value, isStored };
    });
    this.#revision = speculation.revision;
    const isRenumbered = records.some(({ value }, at) => compareBytes(value, pairs[at]!.row.value) !== 0);
    return { records, isSpeculationValid: !matches.includes('version') && !isRenumbered };
  }

  /** Yields the stored records up to a revision that were not read before. Each is valid until the next is read. */
  *#storedUpTo(revision: number): Generator<Pair> {
    const end = encodeRevision(revision + 1, 0);
    while (this.#next && compareBytes(this.#next.key, end) < 0) {
      yield this.#next;
      this.#next = this.#stored.next().value as Pair | undefined;
    }
  }

  #index(row: Pair): RecordView {
    const record = decodeInto(this.#record, row);
    this.keys.add(record, row.value, record.keyStart, record.keyEnd);
    return record;
  }
}

/** Returns a rebuilt record with the version and the create revision of a stored one, whose value is damaged. */
function withStoredVersion(stored: Pair, rebuilt: Pair): Uint8Array {
  const { createRevision, version } = keyValue.decode(stored.value);
  return keyValue.encode({ ...keyValue.decode(rebuilt.value), createRevision, version });
}

function decodeInto(record: RecordView, { key, value }: Pair): RecordView {
  record.decodeRevision(key, 0, key.length);
  record.decodeValue(value, 0, value.length);
  return record;
}

/**
 * Returns the most significant part in which two records of one revision differ. A value or lease that the entry does
 * not hold counts as a version, because it is only as good as the previous record.
 */
function compareRecords(a: SpeculativeRecord, b: Pair): 'equal' | 'version' | 'value' | 'key' {
  if (a.key.length !== b.key.length) return 'key';
  if (compareBytes(a.value, b.value) === 0) return 'equal';
  const [left, right] = [decodeInto(new RecordView(), a), decodeInto(new RecordView(), b)];
  const isSame = (start: 'keyStart' | 'valueStart', end: 'keyEnd' | 'valueEnd'): boolean =>
    compareBytes(a.value.subarray(left[start], left[end]), b.value.subarray(right[start], right[end])) === 0;
  if (!isSame('keyStart', 'keyEnd')) return 'key';
  const isValueEqual = !a.given.value || isSame('valueStart', 'valueEnd');
  return isValueEqual && (!a.given.lease || left.lease === right.lease) ? 'version' : 'value';
}
