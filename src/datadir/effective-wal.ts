/**
 * The effective WAL: the entries that neither a later entry nor a received raft snapshot has replaced.
 *
 * One pass builds a sparse index, after which any range of entries can be read in either direction.
 * Source: etcd v3.6 server/storage/wal/wal.go.
 */
import { closing } from '../base/closing.ts';
import { limitSource } from '../base/fs/source.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { findingOf, type FindingSink, ToolError } from '../errors.ts';
import { confChange, entry as entryMessage, ENTRY_TYPE, type HardState } from '../format/proto/raftpb.ts';
import { requestOf } from '../format/proto/request.ts';
import type { WalSnapshot } from '../format/proto/walpb.ts';
import { isKeyRequest } from '../format/wal/quick-request.ts';
import { quickEntry } from '../format/wal/entry.ts';
import { RECORD_TYPE } from '../format/wal/layout.ts';
import {
  type FoundFrame,
  type Position,
  type Segment,
  type WalEvent,
  WalReader,
} from '../format/wal/reader.ts';
import { SegmentReader } from '../format/wal/segment.ts';
import type { CommittedEntry } from '../store/apply/applier.ts';
import { changedWhileRead } from '../store/database.ts';
import { ClusterLog } from './cluster-log.ts';
import { OutdatedUsers } from './outdated-users.ts';
import { RESTORE_TERM } from './start.ts';

/** An entry and the position of its record. `data` is valid until the next entry is read. */
export interface WalEntry extends CommittedEntry {
  at: Position;
}

/** The entries with `after < index <= upTo`. */
export interface EntryRange {
  after: number;
  upTo: number;
  /** Leaves out the puts, deletes and transactions, and reads no part of the WAL that has only those. */
  skipsKeys?: boolean;
}

interface ScanOptions {
  pacer: Pacer;
  /** Receives a finding for each damage. If it is omitted, the first damage is thrown as `CorruptError`. */
  findings?: FindingSink;
  onEvent?: (event: WalEvent) => void;
  /** Reads every intact record, also after a tear. Requires `findings`. */
  readsPastTear?: boolean;
}

/** Consecutive entries between two gaps of a WAL. Damage and received raft snapshots cause gaps. */
export interface EntrySpan {
  firstIndex: number;
  lastIndex: number;
  /** Index up to which the WAL shows that these entries are committed. */
  commit: number;
  /** The search that has led to the entries. Unless it is confirmed, they may be bytes of a value. */
  found: FoundFrame | undefined;
  termAt(index: number): number | undefined;
  entries(range: EntryRange): Generator<WalEntry>;
}

/** Consecutive entries of one term in one segment. A run is read into memory as a whole. */
interface Run {
  file: string;
  /** Offset of the first frame. */
  start: number;
  /** An offset at or after the end of the last frame. */
  end: number;
  firstIndex: number;
  lastIndex: number;
  term: number;
  /** Whether all entries are puts, deletes or transactions. */
  hasOnlyKeys: boolean;
}

/** A scanned WAL in a form that a worker can send. The objects in `fields` arrive without their methods. */
export interface PlainWal {
  fields: Pick<EffectiveWal, 'reader' | 'cluster'>;
  runs: Run[];
  runsCommit: number;
  receivedIndex: number;
}

const RUN_BYTES = 256 << 10;
/** Upper bound for the bytes that frame, record and entry add to the data of an entry. */
const FRAME_OVERHEAD_MAX = 128;
/** Size of the frame of the shortest request. */
const REQUEST_FRAME_SIZE_MIN = 48;
const NO_DATA = new Uint8Array();

export class EffectiveWal {
  readonly segments: readonly Segment[];
  /**
   * The reader that scanned the WAL. It provides the metadata, the last HardState, the snapshot records and the
   * position at which the WAL ends.
   */
  readonly reader: WalReader;
  readonly cluster = new ClusterLog();
  /** Highest index at which `--force-new-cluster` has replaced an entry; 0 if there is none. */
  lastForcedIndex = 0;
  /** Term of the first entry, even if that was replaced; 0 if there is none. */
  firstTerm = 0;
  /** Whether the WAL continues after the initial membership changes. */
  hasNormalEntry = false;
  /** Whether the member was created by a restore, or damage hides whether it was. */
  isRestored = false;
  /** The entries that follow damage. Their CRC continues that of a lost record, so it cannot be checked. */
  readonly unverifiedIndexes: number[] = [];
  /** The last term in which the member has voted for each candidate, by member id. */
  readonly votes = new Map<bigint, number>();
  /** Whether damage was found after the last entry so far. */
  isEndDamaged = false;
  #runs: Run[] = [];
  /** The spans before the last gap. */
  readonly #earlier: Array<{ span: EntrySpan; runs: Run[] }> = [];
  /** The search that has led to `#runs`. */
  #found: FoundFrame | undefined;
  #searchCount = 0;
  readonly #isSalvage: boolean;
  /** Last commit index that is known to refer to the entries in `#runs`. */
  #runsCommit = 0;
  /** Index of the last raft snapshot that was received from a leader. */
  #receivedIndex = 0;
  /** A received raft snapshot that is not yet known to be committed. */
  #pendingSnapshot: WalSnapshot | undefined;
  /**
   * The last time that entries were overwritten: the term of the new entries, and the last index of the old entries.
   */
  #conflict: { term: number; lastIndex: number } | undefined;

  private constructor(
    segments: readonly Segment[],
    { findings, readsPastTear = false }: Omit<ScanOptions, 'pacer'>,
  ) {
    this.segments = segments;
    this.#isSalvage = readsPastTear;
    const report: FindingSink = (finding) => {
      if (finding.severity !== 'note') {
        this.isEndDamaged = true;
        // A missing segment is reported before the first record is read.
        if (readsPastTear && !this.hasNormalEntry && finding.code !== 'wal.sequence') this.isRestored = true;
      }
      findings!(finding);
    };
    this.reader = new WalReader(segments, findings ? { findings: report, readsPastTear } : {});
  }

  /** Reads and verifies every record once. */
  static async scan(segments: readonly Segment[], options: ScanOptions): Promise<EffectiveWal> {
    const { pacer, findings, onEvent } = options;
    const wal = new EffectiveWal(segments, options);
    using _ = pacer.step('scanning the WAL');
    let count = 0;
    for (const event of wal.reader.events()) {
      onEvent?.(event);
      try {
        wal.#add(event);
      } catch (error) {
        if (!findings || !(error instanceof ToolError) || event.kind !== 'entry') throw error;
        findings({ ...findingOf(error), message: `entry ${event.index}: ${error.message}` });
      }
      if (++count % 16 === 0 && pacer.isDue()) await pacer.yieldIfDue(count, 0, 'records');
    }
    wal.#confirmByIndexes();
    return wal;
  }

  /** Returns undefined if the WAL has a gap, or if damage has caused a search. */
  toPlain(): PlainWal | undefined {
    if (this.#earlier.length > 0 || this.reader.searches.length > 0) return undefined;
    const fields = Object.assign({}, this, { segments: undefined });
    return { fields, runs: this.#runs, runsCommit: this.#runsCommit, receivedIndex: this.#receivedIndex };
  }

  /** Reverses {@link toPlain}. */
  static fromPlain(segments: readonly Segment[], plain: PlainWal): EffectiveWal {
    const { fields } = plain;
    const wal = new EffectiveWal(segments, {});
    const reader = Object.assign(wal.reader, fields.reader);
    const outdatedUsers = Object.assign(new OutdatedUsers(), fields.cluster.outdatedUsers);
    const cluster = Object.assign(wal.cluster, fields.cluster, { outdatedUsers });
    wal.#runs = plain.runs;
    wal.#runsCommit = plain.runsCommit;
    wal.#receivedIndex = plain.receivedIndex;
    return Object.assign(wal, fields, { segments, reader, cluster });
  }

  /**
   * Confirms the entries between two damaged places. If they were bytes of a value, the real entries with their indexes would
   * lie in the unreadable bytes, so a span is real if it has too many entries for that.
   */
  #confirmByIndexes(): void {
    const spans = this.spans();
    const skippedBytes = this.reader.searches.reduce((sum, search) => sum + search.skippedBytes, 0);
    for (const [i, { found, firstIndex, lastIndex }] of [...spans.entries()].reverse()) {
      if (!found || found.isConfirmed) continue;
      const [earlier, later] = [spans.slice(0, i), spans.slice(i + 1)];
      const isInOrder =
        earlier.every((span) => span.lastIndex < firstIndex) &&
        later.every((span) => lastIndex < span.firstIndex);
      // A raft snapshot from the leader skips indexes without any bytes, and so does a missing segment.
      const next = later.find(isCertainSpan);
      const mayBeSkipped = next?.found?.file !== found.file || next.firstIndex === this.#receivedIndex + 1;
      found.isConfirmed =
        isInOrder && !mayBeSkipped && (lastIndex - firstIndex + 1) * REQUEST_FRAME_SIZE_MIN > skippedBytes;
    }
  }

  /** Index of the first entry; `lastIndex + 1` if there are no entries. */
  get firstIndex(): number {
    return this.#runs[0]?.firstIndex ?? this.lastIndex + 1;
  }

  /** Index of the last entry. If there are no entries, this is the index just before the next entry to be written. */
  get lastIndex(): number {
    const before = Math.max(this.#receivedIndex, (this.segments[0]?.index ?? 0) - 1);
    return this.#runs.at(-1)?.lastIndex ?? before;
  }

  /** Commit index of the last HardState. It can be lower than the consistent index of the database. */
  get commit(): number {
    return this.reader.state?.commit ?? 0;
  }

  /** All snapshot records in WAL order, including those that are not committed. */
  get records(): WalSnapshot[] {
    return this.reader.snapshots.map(({ snapshot }) => snapshot);
  }

  /** The reason why the WAL alone does not hold the whole state; undefined if it is complete. */
  get whyIncomplete(): string | undefined {
    if (this.firstIndex > 1) return `the WAL begins at entry ${this.firstIndex}`;
    if (this.isRestored) return 'the WAL lacks the keys of the backup that this member was restored from';
    return undefined;
  }

  /** Returns the term of an entry, or undefined if the WAL does not hold it. */
  termAt(index: number): number | undefined {
    return termIn(this.#runs, index);
  }

  /** Yields the entries of a range. Throws `backup.changing` if a segment has changed since the scan. */
  entries(range: EntryRange, direction: 'forward' | 'backward' = 'forward'): Generator<WalEntry> {
    return this.#read(this.#runs, range, direction);
  }

  /** Returns all spans in WAL order. The last one holds the effective entries, if there are any. */
  spans(): EntrySpan[] {
    return [...this.#earlier.map(({ span }) => span), ...this.#currentSpan()];
  }

  /** Returns the WAL without the entries behind a gap, if the committed entry `index` lies before one. */
  around(index: number): EffectiveWal {
    const found = this.#earlier.findLast(({ span }) => span.firstIndex <= index && index <= span.commit);
    return found && this.termAt(index) === undefined ? this.endingWith(found.span) : this;
  }

  /** Returns the WAL with one of its spans as the effective entries. */
  endingWith(span: EntrySpan): EffectiveWal {
    const found = this.#earlier.find((earlier) => earlier.span === span);
    if (!found) return this;
    const part = Object.assign(new EffectiveWal(this.segments, {}), this);
    [part.#runs, part.#runsCommit, part.#found] = [found.runs, found.span.commit, found.span.found];
    return part;
  }

  #currentSpan(): EntrySpan[] {
    const runs = this.#runs;
    if (runs.length === 0) return [];
    const { firstIndex, lastIndex } = this;
    return [
      {
        firstIndex,
        lastIndex,
        commit: Math.min(this.#runsCommit, lastIndex),
        found: this.#found,
        termAt: (index) => termIn(runs, index),
        entries: (range) => this.#read(runs, range, 'forward'),
      },
    ];
  }

  #endSpan(): void {
    this.#earlier.push(...this.#currentSpan().map((span) => ({ span, runs: this.#runs })));
    this.#runs = [];
  }

  *#read(
    all: readonly Run[],
    { after, upTo, skipsKeys }: EntryRange,
    direction: string,
  ): Generator<WalEntry> {
    const runs = all
      .filter(({ firstIndex, lastIndex }) => lastIndex > after && firstIndex <= upTo)
      .filter(({ hasOnlyKeys }) => !(skipsKeys && hasOnlyKeys));
    if (direction === 'backward') runs.reverse();
    const segments = new Map(this.segments.map((segment) => [segment.path, segment]));
    const window = new Uint8Array(runs.reduce((size, { start, end }) => Math.max(size, end - start), 0));
    for (const run of runs) {
      const entries = readRun(segments.get(run.file)!, run, window);
      if (direction === 'backward') entries.reverse();
      for (const entry of entries)
        if (entry.index > after && entry.index <= upTo && !(skipsKeys && isKeyRequest(entry.data)))
          yield entry;
    }
  }

  /** Keeps what a search has found in a span of its own, so that it cannot overwrite or commit other entries. */
  #noteSearch({ file }: Position): void {
    const { searches } = this.reader;
    const found = searches.length > this.#searchCount ? searches.at(-1) : undefined;
    if (!found && (this.#found?.file ?? file) === file) return;
    if (found || !this.#found!.isConfirmed) this.#endSpan();
    [this.#found, this.#searchCount] = [found?.file === file ? found : undefined, searches.length];
  }

  #add(event: WalEvent): void {
    if (this.#isSalvage) this.#noteSearch(event.at);
    // Terms and indexes start at 1. A zero comes from a record whose type is damaged.
    if (event.kind === 'entry' && event.term > 0 && event.index > 0) {
      // This throws for an entry that does not decode, which no checksum has rejected.
      if (!event.isVerified && event.type === ENTRY_TYPE.normal) requestOf(event.data, event.at);
      this.#addEntry(event);
      if (!event.isVerified) this.unverifiedIndexes.push(event.index);
    } else if (event.kind === 'state' && event.state.term > 0) this.#addState(event.state);
    else if (event.kind === 'snapshot') this.#addSnapshot(event.snapshot);
    if (this.#pendingSnapshot && this.#pendingSnapshot.index <= this.commit) this.#acceptSnapshot();
    if (this.#conflict && this.#hasVotedForItself(this.#conflict.term))
      this.lastForcedIndex = Math.max(this.lastForcedIndex, this.#conflict.lastIndex);
    this.cluster.add(event);
  }

  /**
   * Returns whether the member voted for itself in `term`, and so may have been the leader. A raft leader never
   * replaces its own entries, except when it is started with `--force-new-cluster`.
   */
  #hasVotedForItself(term: number): boolean {
    const { state, metadata } = this.reader;
    return state?.term === term && state.vote === metadata?.nodeId;
  }

  /** Accepts the commit index, unless lost records or a received snapshot may have replaced the entries so far. */
  #addState({ term, vote, commit }: HardState): void {
    this.votes.set(vote, term);
    const isContinuous = !this.isEndDamaged && !this.#pendingSnapshot;
    if (isContinuous || term === this.#runs.at(-1)?.term) this.#runsCommit = commit;
  }

  #addEntry({ index, term, type, data, at }: WalEntry): void {
    if (this.#pendingSnapshot?.index === index - 1) this.#acceptSnapshot();
    // If this entry does not directly follow the pending snapshot, the member restarted before it used that snapshot.
    this.#pendingSnapshot = undefined;
    if (type === ENTRY_TYPE.normal) this.hasNormalEntry = true;
    this.firstTerm ||= term;

    const isDetached = this.isEndDamaged && this.#mayFollowLostEntries({ index, term, type, data, at });
    const { lastIndex } = this;
    if (index <= lastIndex && this.#runs.length > 0) {
      // This entry overwrites older ones. A new leader would start with an empty entry, so a membership change here
      // comes from `--force-new-cluster`, which starts by removing the other members.
      if (type === ENTRY_TYPE.confChange) this.lastForcedIndex = lastIndex;
      this.#conflict = { term, lastIndex };
      this.#truncate(index);
    }
    // A forced change keeps the term, so nothing could show later that the entries before it were replaced.
    if (isDetached && this.termAt(index - 1) === term) this.#truncate(this.#runsCommit + 1);
    if (isDetached || index > lastIndex + 1) this.#endSpan();

    const end = at.offset + data.length + FRAME_OVERHEAD_MAX;
    // A run must not include damaged bytes, because it is read again without checks.
    const run = index > lastIndex && !this.isEndDamaged ? this.#runs.at(-1) : undefined;
    this.isEndDamaged = false;
    const hasOnlyKeys = isKeyRequest(data);
    if (run?.term === term && run.file === at.file && end - run.start <= RUN_BYTES) {
      run.lastIndex = index;
      run.end = end;
      run.hasOnlyKeys &&= hasOnlyKeys;
    } else
      this.#runs.push({
        file: at.file,
        start: at.offset,
        end,
        firstIndex: index,
        lastIndex: index,
        term,
        hasOnlyKeys,
      });
  }

  /** Returns whether the lost records before an entry can have replaced the uncommitted entries before those records. */
  #mayFollowLostEntries({ index, term, type, data, at }: WalEntry): boolean {
    const previousTerm = this.termAt(index - 1);
    if (previousTerm === undefined || index - 1 <= this.#runsCommit) return false;
    // Only `--force-new-cluster` replaces entries within a term. Its changes have no id.
    if (term === previousTerm) return type === ENTRY_TYPE.confChange && confChange.decode(data, at).id === 0n;
    const isFirstOfNextTerm = term === previousTerm + 1 && data.length === 0;
    return !isFirstOfNextTerm;
  }

  #truncate(index: number): void {
    while (this.#runs.length > 0 && this.#runs.at(-1)!.firstIndex >= index) this.#runs.pop();
    const last = this.#runs.at(-1);
    if (last) last.lastIndex = Math.min(last.lastIndex, index - 1);
  }

  /**
   * Processes a snapshot record, and remembers it if the snapshot was received from a leader. A snapshot that the
   * member took itself has the index and term of one of its entries. A received snapshot is newer than those entries.
   */
  #addSnapshot(snapshot: WalSnapshot): void {
    const { index, term } = snapshot;
    if (index === 0) return;
    if (!this.hasNormalEntry && term === RESTORE_TERM) this.isRestored = true;
    const isReceived = index > this.lastIndex || (index > this.commit && term > (this.termAt(index) ?? term));
    if (isReceived) this.#pendingSnapshot = snapshot;
  }

  /** Accepts the pending snapshot, which replaces all earlier entries. Only the committed ones remain as a span. */
  #acceptSnapshot(): void {
    this.#receivedIndex = this.#pendingSnapshot!.index;
    this.#pendingSnapshot = undefined;
    this.#truncate(this.#runsCommit + 1);
    this.#endSpan();
  }
}

/** Returns whether the entries are certainly records of the WAL. */
export function isCertainSpan({ found }: EntrySpan): boolean {
  return found?.isConfirmed ?? true;
}

/** Yields the entries of a range from all spans that are certainly records of the WALs. */
export function* certainEntries(wals: readonly EffectiveWal[], range: EntryRange): Generator<WalEntry> {
  for (const wal of wals) for (const span of wal.spans().filter(isCertainSpan)) yield* span.entries(range);
}

function termIn(runs: readonly Run[], index: number): number | undefined {
  const run = runs.findLast(({ firstIndex }) => firstIndex <= index);
  return run && index <= run.lastIndex ? run.term : undefined;
}

/** Reads the entries of a run. `window` holds the whole run, so the data of all entries stays valid. */
function readRun(segment: Segment, run: Run, window: Uint8Array): WalEntry[] {
  using source = closing(limitSource(segment.open(), run.end));
  const reader = new SegmentReader(source, { offset: run.start, window, isCrcSkipped: true });
  const entries: WalEntry[] = [];
  while (run.firstIndex + entries.length <= run.lastIndex) {
    const record = reader.next();
    if (!record) throw changedWhileRead({ source });
    if (record.type !== RECORD_TYPE.entry) continue;
    const at = { file: run.file, offset: record.offset };
    const {
      index,
      term,
      type,
      data = NO_DATA,
    } = quickEntry(record.data) ?? entryMessage.decode(record.data, at);
    if (index !== run.firstIndex + entries.length) throw changedWhileRead({ source });
    entries.push({ index, term, type, data, at });
  }
  return entries;
}
