/**
 * Compares the live values below the last compaction with the WAL entries that wrote them.
 *
 * The revisions around such a value are gone, so its entry is found by key. The WAL also holds puts that had no effect,
 * and may begin after the write. A value that no put matches is therefore damaged only if its write is in the WAL:
 *
 * - The WAL is complete.
 * - The WAL has a put of that key that cannot have failed.
 * - The WAL has the write of an older value. One put that cannot have failed shows this, or many conditional updates.
 * - The WAL has a put that differs from the value as only damage does, at an entry that can have its revision.
 *
 * Damage can also turn a value into that of an earlier or a failed put. A compare may then show that the put which matches is
 * not the last write. Otherwise the value is not covered, unless no other entry can be its last write (`AMBIGUOUS`).
 *
 * A stale page brings back an old record. That shows if an entry must have deleted or replaced it (`certain-ops.ts`), or
 * has revoked its lease.
 *
 * Memory is 32 bytes per key, besides that of `missing-keys.ts`, which runs in the same pass.
 */
import { compareBytes, fromLatin1, latin1, showBytes } from '../../base/bytes/order.ts';
import type { InternalRaftRequest, PutRequest, RequestOp } from '../../format/proto/rpcpb.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import { readChanged, type ScanRange } from '../../store/backend/backend.ts';
import { KeyTable, RECORD_START } from '../../store/mvcc/key-table.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { encodeRevision, RecordView } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import type { Finding } from '../../errors.ts';
import type { AlignmentInput } from './alignment.ts';
import { listCertainOps, type LaterState, recordBefore } from './certain-ops.ts';
import { findLastGrants, MissingKeys } from './missing-keys.ts';
import type { WriteAccess } from './restrictions.ts';
import { toStoredChange, keyOfChange, type StoredChange } from './revisions.ts';
import type { ShownRecords, Subject } from './subject.ts';
import {
  damageBetween,
  differingPart,
  excludesRecord,
  fitsRecord,
  flatten,
  isDamagedCopy,
  isInRange,
  isOnlyWrite,
  revisionBefore,
  decodeV3Request,
  toWriteOp,
} from './writes.ts';

/** Layout of a key's record: 32-bit words, then floats. */
const RECORD_WORDS = 8;
const FLAGS = RECORD_START;
const SUB = FLAGS + 1;
const MAIN = 2;
/** Index of the entry that makes the record obsolete, or of the newest put that differs only in content, or 0. */
const SUSPECT = 3;

/** The key is live, and its revision was not compared with an entry. */
const PENDING = 1;
const CONFIRMED = 2;
/** A put that cannot have failed contradicts the value. */
const CONTRADICTED = 4;
/** A put keeps the value of the key, so the value can be older than its revision. */
const INHERITED = 8;
/** A put of the key has been passed, so earlier entries do not determine its record. */
const WRITTEN = 16;
/** An entry that cannot have failed has deleted or replaced the record. */
const OBSOLETE = 32;
/** A put differs from the value as only damage does. It may have failed, so another put can still confirm the value. */
const ALTERED = 64;
/** The lease of the record does not exist. */
const ORPHANED = 128;
/** A put has the lease of the record. */
const LEASE_CONFIRMED = 256;
/** A put that cannot have failed contradicts the lease. */
const LEASE_CONTRADICTED = 512;
/**
 * The put that matches may not have written the record. Either a later entry can have changed the key, or the put can have
 * failed, and the value is short or resembles an earlier one.
 */
const AMBIGUOUS = 1024;
/** A put of the value that cannot have failed has been passed, so earlier puts have not written it. */
const SETTLED = 2048;

/**
 * Number of conditional updates that show that the WAL reaches back to a revision. A single one can be the failed retry of
 * an update from before the WAL.
 */
const UPDATES_MIN = 8;
/** Number of range deletions with which each key is compared. */
const RANGE_DELETIONS_MAX = 100;
/** Size of the shortest value that is unlikely to be written twice by chance. */
export const DISTINCTIVE_BYTES = 16;
/** Size of the shortest value from which a failed put is unlikely to differ in only one bit. */
const UNIQUE_BYTES = 64;
/** Size above which a value continues in an overflow page, which can be stale on its own. */
const PAGE_BYTES = 4096;

/**
 * Reports the live values that contradict the WAL. The revisions above `comparedAbove` were compared already. Returns
 * the revisions of the live values that no entry confirms.
 */
export async function compareLiveValues(
  subject: Subject,
  input: AlignmentInput,
  comparedAbove: number,
): Promise<number[]> {
  if (comparedAbove <= EMPTY_STORE_REVISION) return [];
  const { wal, shown } = subject;
  if (typeof shown !== 'object') return await compareKeys(subject, input, comparedAbove);
  const uncovered = await compareKeys(subject, input, comparedAbove);
  // Each entry adds at most one revision. Above that bound, only the other keys can show that the WAL has the write.
  const revisionBeforeWal = input.revision - (input.consistentIndex - wal.firstIndex + 1);
  if (uncovered.every((revision) => revision <= revisionBeforeWal)) return uncovered;
  const findings: Finding[] = [];
  await compareKeys(
    { ...subject, shown: undefined, sink: (finding) => findings.push(finding) },
    input,
    comparedAbove,
  );
  for (const finding of findings)
    if (isInRange(fromLatin1(finding.where.key!), shown.range)) subject.sink(finding);
  return uncovered;
}

async function compareKeys(
  subject: Subject,
  input: AlignmentInput,
  comparedAbove: number,
): Promise<number[]> {
  const { wal, pacer } = subject;
  const values = new LiveValues(subject, input);
  await values.load(comparedAbove);
  if (values.isSettled()) return [];
  const upTo = Math.min(input.floorIndex, input.entries.upTo);
  for (const entry of wal.entries({ after: input.entries.after, upTo }, 'backward')) {
    values.compare(decodeV3Request(entry), entry.index);
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  return values.report();
}

interface PutOutcome {
  index: number;
  /** Whether the put cannot have failed. */
  isCertain: boolean;
  /** Whether only an alarm or a permission can have made it fail. */
  needsRefusal: boolean;
}

class LiveValues {
  readonly #subject: Subject;
  readonly #input: AlignmentInput;
  readonly #shown: ShownRecords | undefined;
  readonly #keys = new KeyTable(RECORD_WORDS);
  readonly #record = new RecordView();
  /** The record that was read last, which `#record` has decoded. The rules for one entry ask for it several times. */
  #last: { revision: number; sub: number; change: StoredChange } | undefined;
  /** The leases that were found in the database. */
  readonly #leases = new Set<bigint>();
  readonly #missing: MissingKeys;
  /** A revision above which every write is certainly in the WAL. */
  #coveredAbove: number;
  /** Lower bound for the revision after the current entry. An entry adds at most one, and a put of a live value shows more. */
  #revisionMin: number;
  /** The lowest revisions that conditional updates confirm, in ascending order. */
  #updates: number[] = [];
  /** The deletions of ranges that have been passed, except for the refused ones. */
  readonly #rangeDeletions: Array<{ range: ScanRange; index: number; access: WriteAccess }> = [];
  /** The missing leases of the records, each with the index of an entry that revokes it, or 0. */
  readonly #missingLeases = new Map<bigint, number>();
  /** By position in the table, the mod revision that an update has replaced, if damage can turn its value into the stored one. */
  readonly #replacedRevisions = new Map<number, number>();
  /** The index of the last grant of each lease. Finding them takes a pass over the WAL. */
  #grants: Map<bigint, number> | undefined;

  constructor(subject: Subject, input: AlignmentInput) {
    this.#subject = subject;
    this.#input = input;
    this.#shown = typeof subject.shown === 'object' ? subject.shown : undefined;
    this.#missing = new MissingKeys(subject);
    this.#revisionMin = input.floor;
    this.#coveredAbove = input.isComplete ? 0 : Infinity;
  }

  /** Finds the live keys whose revision is at most `revisionMax`. */
  async load(revisionMax: number): Promise<void> {
    const { rows, history, pacer } = this.#subject;
    const [keys, shown] = [this.#keys, this.#shown];
    const isPending = ({ main, isTombstone }: RecordView): boolean => main <= revisionMax && !isTombstone;
    const store = (record: RecordView): void => {
      keys.words[keys.at + FLAGS] = isPending(record) ? PENDING : 0;
      keys.words[keys.at + SUB] = record.sub;
      keys.floats[(keys.at >>> 1) + MAIN] = record.main;
      if (!isPending(record) || !record.hasLease || this.#hasLease(record.lease)) return;
      this.#set(ORPHANED);
      this.#missingLeases.set(record.lease, 0);
    };
    if (history && !shown) {
      this.#missing.addAll(history);
      return history.forEachKey((key, newest) => {
        if (!isPending(newest)) return;
        keys.findSame(key);
        store(newest);
      });
    }
    const records = shown ? { scan: () => readChanged(rows, 'key', shown.rowKeys) } : rows;
    await eachRecord(records, { pacer }, (record, { value }) => {
      const { keyStart, keyEnd, isEmpty } = record;
      if (isEmpty) return;
      this.#missing.add(value, keyStart, keyEnd);
      if (keys.find(value, keyStart, keyEnd, isPending(record))) store(record);
    });
  }

  /** Returns whether a single key is shown, which is neither missing nor live in a revision that was not compared. */
  isSettled(): boolean {
    if (!this.#shown || this.#shown.rowKeys.length === 0 || !isSingleKey(this.#shown.range)) return false;
    const key = this.#shown.range.from!;
    return !this.#keys.find(key, 0, key.length, false) || !this.#has(PENDING);
  }

  /** Compares the puts of an entry. Pass the entries from the newest to the oldest. */
  compare(request: InternalRaftRequest | undefined, index: number): void {
    const op = toWriteOp(request);
    if (op && this.#shown && !request!.leaseRevoke && !mayWriteIn(op, this.#shown.range))
      return void this.#revisionMin--;
    const later = this.#laterState(index);
    const certain = op && !request!.leaseRevoke ? listCertainOps(op, later) : [];
    const access = (): WriteAccess => this.#input.judgeAccess(request!, index);
    const isApplied = (put: PutRequest): boolean => certain.some(({ requestPut }) => requestPut === put);
    this.#missing.compare(request, index, { access, isApplied });
    if (!op) return;
    const revoked = request!.leaseRevoke?.id;
    if (revoked !== undefined && this.#missingLeases.has(revoked)) this.#missingLeases.set(revoked, index);
    for (const certainOp of certain) this.#markObsolete(certainOp, { request: request!, op, index, later });
    for (const { requestPut: put, requestDeleteRange: deletion } of flatten(op).reverse()) {
      const key = (put ?? deletion)?.key;
      if (!key || deletion?.rangeEnd.length || !this.#keys.find(key, 0, key.length, false)) continue;
      if (!put) {
        if (!this.#has(CONFIRMED)) this.#set(AMBIGUOUS);
        continue;
      }
      this.#markDeletedInRange();
      this.#set(WRITTEN);
      if (!this.#has(PENDING) || this.#has(CONTRADICTED) || this.#revision > this.#input.floor) continue;
      if (this.#has(CONFIRMED) && !this.#has(SETTLED | AMBIGUOUS) && this.#resembles(put, op))
        this.#set(AMBIGUOUS);
      if (this.#has(SETTLED) && this.#has(LEASE_CONFIRMED) && this.#revision >= this.#coveredAbove) continue;
      const isCertain = isApplied(put) && access() === 'allowed';
      const needsRefusal = isApplied(put) && access() === 'unknown';
      if (!put.ignoreLease && !this.#has(LEASE_CONFIRMED | LEASE_CONTRADICTED))
        this.#compareLease(put, { index, isCertain, needsRefusal });
      if (put.ignoreValue) this.#set(INHERITED);
      else if (!this.#has(CONFIRMED)) this.#comparePut(put, { op, index, isCertain, needsRefusal });
      if (isCertain && !put.ignoreValue) this.#set(SETTLED);
      if (isCertain && this.#has(CONFIRMED))
        this.#coveredAbove = Math.min(this.#coveredAbove, this.#revision);
    }
    this.#revisionMin--;
  }

  #laterState(index: number): LaterState {
    return {
      findRecord: (key) =>
        this.#keys.find(key, 0, key.length, false) && this.#isUndecided() ? this.#change().bytes : undefined,
      hasLease: (id) => this.#hasLease(id) && this.#findLastGrant(id) < index,
    };
  }

  #hasLease(id: bigint): boolean {
    if (!this.#leases.has(id) && this.#subject.rows.get('lease', leaseKey(id))) this.#leases.add(id);
    return this.#leases.has(id);
  }

  #findLastGrant(id: bigint): number {
    return (this.#grants ??= findLastGrants(this.#subject)).get(id) ?? 0;
  }

  /** Marks the record that an applied put or delete has replaced, unless a later entry can have written it. */
  #markObsolete(
    { requestPut: put, requestDeleteRange: deletion }: RequestOp,
    {
      request,
      op,
      index,
      later,
    }: { request: InternalRaftRequest; op: RequestOp; index: number; later: LaterState },
  ): void {
    if (!deletion?.rangeEnd.length) {
      const key = (put ?? deletion)?.key;
      if (key && recordBefore(key, op, later))
        this.#replaceBy(index, this.#input.judgeAccess(request, index));
      return;
    }
    if (this.#rangeDeletions.length >= RANGE_DELETIONS_MAX) return;
    // The buffer of the entry is reused.
    const range = scanOf({
      key: Uint8Array.from(deletion.key),
      rangeEnd: Uint8Array.from(deletion.rangeEnd),
    });
    const isRefilled = flatten(op).some(({ requestPut }) => requestPut && isInRange(requestPut.key, range));
    const access = this.#input.judgeAccess(request, index);
    if (!isRefilled && access !== 'refused') this.#rangeDeletions.push({ range, index, access });
  }

  #replaceBy(index: number, access: WriteAccess): void {
    if (access === 'allowed') this.#setObsolete(index);
    if (access === 'unknown')
      this.#subject.onAbsentWrite?.({ index, key: latin1(keyOfChange(this.#change())), needsRefusal: true });
  }

  #markDeletedInRange(): void {
    if (this.#rangeDeletions.length === 0 || !this.#isUndecided()) return;
    const key = keyOfChange(this.#change());
    for (const { range, index, access } of this.#rangeDeletions)
      if (!this.#has(OBSOLETE) && isInRange(key, range)) this.#replaceBy(index, access);
  }

  /** Returns whether the current key is live below the compaction, and no entry that has been passed writes it. */
  #isUndecided(): boolean {
    return this.#has(PENDING) && !this.#has(WRITTEN | OBSOLETE) && this.#revision <= this.#input.floor;
  }

  #setObsolete(index: number): void {
    this.#set(OBSOLETE | CONTRADICTED);
    this.#keys.floats[(this.#keys.at >>> 1) + SUSPECT] = index;
  }

  #comparePut(put: PutRequest, write: PutOutcome & { op: RequestOp }): void {
    const change = this.#change();
    const part = differingPart(put, change);
    if (part === 'key') return;
    if (part === undefined || (part === 'lease' && this.#has(INHERITED))) {
      if (!this.#has(INHERITED) && excludesRecord({ put, op: write.op }, this.#record)) return;
      const replaced = this.#replacedRevisions.get(this.#keys.at);
      if (replaced && (revisionBefore(put, write.op) ?? Infinity) < replaced) return this.#set(ALTERED);
      this.#set(CONFIRMED);
      if (!write.isCertain && put.value.length < DISTINCTIVE_BYTES) this.#set(AMBIGUOUS);
      if (!this.#has(INHERITED)) this.#revisionMin = Math.max(this.#revisionMin, this.#revision);
      if (isConditionalUpdate(put, write.op, this.#revision))
        this.#updates = [...this.#updates, this.#revision].sort((a, b) => a - b).slice(0, UPDATES_MIN);
      return;
    }
    if (!excludesRecord({ put, op: write.op }, this.#record)) this.#set(AMBIGUOUS);
    if (this.#revision >= this.#revisionMin) this.#noteResemblance(put, write.op, change);
    const absent = { index: write.index, key: latin1(put.key) };
    if (write.isCertain) this.#set(CONTRADICTED);
    else if (isOnlyWrite(put, write.op)) this.#subject.onAbsentWrite?.({ ...absent, needsRefusal: false });
    if (write.needsRefusal) this.#subject.onAbsentWrite?.({ ...absent, needsRefusal: true });
    // Damage that leaves a record decodable does not change the size of its value.
    if (put.value.length === change.valueEnd - change.valueStart)
      this.#keys.floats[(this.#keys.at >>> 1) + SUSPECT] ||= write.index;
  }

  /** Returns whether damage can turn the record of a put into the current one. */
  #resembles(put: PutRequest, op: RequestOp): boolean {
    const change = this.#change();
    const part = differingPart(put, change);
    if (part === undefined || excludesRecord({ put, op }, this.#record)) return false;
    if (part === 'lease') return damageBetween(leaseKey(put.lease), leaseKey(change.lease)) !== undefined;
    return isDamagedCopy(put.value, change.bytes.subarray(change.valueStart, change.valueEnd));
  }

  /** Takes note of a put that can have written the current record, if damage explains their difference. */
  #noteResemblance(put: PutRequest, op: RequestOp, change: StoredChange): void {
    const fits = (lease: bigint): boolean => fitsRecord({ put, op }, this.#record, lease);
    if (differingPart(put, change) === 'lease') {
      const isFlipped =
        this.#hasLease(put.lease) && damageBetween(leaseKey(put.lease), leaseKey(change.lease)) === 'bit';
      if (change.lease !== 0n && (!this.#hasLease(change.lease) || (isFlipped && fits(put.lease))))
        this.#set(ALTERED);
      return;
    }
    const stored = change.bytes.subarray(change.valueStart, change.valueEnd);
    const damage = damageBetween(put.value, stored);
    if (damage === 'zeros') this.#set(ALTERED);
    if (!fits(change.lease)) return;
    if (stored.length >= UNIQUE_BYTES && isDamagedCopy(put.value, stored)) this.#set(ALTERED);
    const mayBeStale = stored.length > PAGE_BYTES && put.value.length === stored.length;
    const replaced = damage || mayBeStale ? revisionBefore(put, op) : undefined;
    if (replaced && !this.#replacedRevisions.has(this.#keys.at))
      this.#replacedRevisions.set(this.#keys.at, replaced);
  }

  /** Compares the lease on its own, because a put with `ignore_value` or `ignore_lease` writes only one part. */
  #compareLease(put: PutRequest, { index, isCertain, needsRefusal }: PutOutcome): void {
    if (put.lease === this.#change().lease) return this.#set(LEASE_CONFIRMED);
    if (needsRefusal && this.#has(CONFIRMED))
      this.#subject.onAbsentWrite?.({ index, key: latin1(put.key), needsRefusal });
    if (!isCertain) return;
    this.#set(LEASE_CONTRADICTED);
    this.#keys.floats[(this.#keys.at >>> 1) + SUSPECT] ||= index;
  }

  /** Reports the damaged values. Returns the revisions of the values that are not confirmed. */
  report(): number[] {
    const updatedAbove = this.#updates[UPDATES_MIN - 1] ?? Infinity;
    const uncovered: number[] = [];
    this.#keys.forEach(() => {
      this.#markDeletedInRange();
      const revokedAt = this.#has(ORPHANED) ? this.#missingLeases.get(this.#change().lease) : 0;
      if (revokedAt) {
        this.#setObsolete(revokedAt);
        return this.#reportValue(revokedAt);
      }
      if (!this.#has(PENDING)) return;
      const revision = this.#revision;
      const isMatched = this.#has(CONFIRMED) && !this.#has(LEASE_CONTRADICTED);
      if (!isMatched || this.#has(AMBIGUOUS)) uncovered.push(revision);
      if (isMatched || revision > this.#input.floor) return;
      const suspect = this.#keys.floats[(this.#keys.at >>> 1) + SUSPECT]!;
      const isCovered =
        this.#has(ALTERED) || revision > this.#coveredAbove || (suspect > 0 && revision > updatedAbove);
      const mayPrecedeWal = this.#has(INHERITED) && !this.#input.isComplete;
      if (this.#has(CONTRADICTED | LEASE_CONTRADICTED) || (isCovered && !mayPrecedeWal))
        this.#reportValue(suspect);
    });
    const { file, sink } = this.#subject;
    for (const [key, index] of this.#missing.missing()) {
      if (this.#shown && !isInRange(fromLatin1(key), this.#shown.range)) continue;
      const message = `key ${showBytes(fromLatin1(key))} is missing, although no entry after ${index} deletes it`;
      sink({ code: 'agreement.state', severity: 'lossy', where: { file, key }, message });
    }
    return uncovered;
  }

  #reportValue(suspect: number): void {
    const { file, sink } = this.#subject;
    const key = keyOfChange(this.#change());
    const relation = this.#has(OBSOLETE) ? 'was deleted or replaced by' : 'differs from';
    const problem = suspect > 0 ? `${relation} entry ${suspect}` : 'matches no entry';
    const message = `key ${showBytes(key)} at revision ${this.#revision} ${problem} of the WAL`;
    sink({ code: 'agreement.content', severity: 'lossy', where: { file, key: latin1(key) }, message });
  }

  get #revision(): number {
    return this.#keys.floats[(this.#keys.at >>> 1) + MAIN]!;
  }

  #has(flag: number): boolean {
    return (this.#keys.words[this.#keys.at + FLAGS]! & flag) !== 0;
  }

  #set(flag: number): void {
    this.#keys.words[this.#keys.at + FLAGS]! |= flag;
  }

  /** Reads the record of the current key. */
  #change(): StoredChange {
    const revision = this.#revision;
    const sub = this.#keys.words[this.#keys.at + SUB]!;
    if (this.#last?.revision === revision && this.#last.sub === sub) return this.#last.change;
    const bytes = this.#subject.rows.get('key', encodeRevision(revision, sub), 'once')!;
    this.#record.decodeValue(bytes, 0, bytes.length);
    this.#last = { revision, sub, change: toStoredChange(this.#record, bytes) };
    return this.#last.change;
  }
}

function isSingleKey({ from, to }: ScanRange): boolean {
  if (!from?.length || !to) return false;
  return compareBytes(to, scanOf({ key: from, rangeEnd: new Uint8Array() }).to!) === 0;
}

/** Returns whether an operation names a key of the range, or deletes any range. */
function mayWriteIn(op: RequestOp, range: ScanRange): boolean {
  return flatten(op).some(({ requestPut: put, requestDeleteRange: deletion }) => {
    const key = (put ?? deletion)?.key;
    return Boolean(deletion?.rangeEnd.length) || (key !== undefined && isInRange(key, range));
  });
}

/** Returns whether `put` writes a distinctive value, and compares its key with a mod revision below `revision`. */
function isConditionalUpdate(put: PutRequest, { requestTxn: txn }: RequestOp, revision: number): boolean {
  if (!txn || put.value.length < DISTINCTIVE_BYTES) return false;
  return txn.compare.some(
    ({ key, modRevision = 0n }) =>
      modRevision > 0n && modRevision < revision && compareBytes(key, put.key) === 0,
  );
}
