/**
 * Applies writes again to an earlier state, to find the records that they produced. The state is not modified: a
 * speculative replay copies the keys that it touches into an index of its own. Permissions and alarms are ignored, and
 * the state may lack keys, so the caller must confirm the result.
 */
import { latin1 } from '../../../base/bytes/order.ts';
import { expectedModRevision, flatten, toWriteOp } from '../../../check/agreement/writes.ts';
import { ToolError } from '../../../errors.ts';
import { type Compare, type InternalRaftRequest, type RequestOp } from '../../../format/proto/rpcpb.ts';
import { withoutReads } from '../../../store/apply/replay-rules.ts';
import { applyTxn } from '../../../store/apply/txn.ts';
import { type BackendView, type Pair } from '../../../store/backend/backend.ts';
import { Overlay } from '../../../store/backend/overlay.ts';
import { KeyIndex } from '../../../store/mvcc/key-index.ts';
import { leaseWords } from '../../../store/mvcc/key-value.ts';
import { encodeRevision } from '../../../store/mvcc/record.ts';
import { MvccStore, scanOf } from '../../../store/mvcc/store.ts';

/** The state that a speculative replay starts from. */
export interface SpeculationBase {
  rows: BackendView;
  /** Index of the records up to the start of the speculative replay. */
  keys: KeyIndex;
  /** Ids of the existing leases. The caller keeps the set up to date. */
  leases: ReadonlySet<bigint>;
  /** Returns whether records of a revision may be missing from `keys`. */
  isIncomplete(revision: number): boolean;
  /** Returns whether a key whose newest known record has this revision can have no later one. */
  isCurrent(revision: number): boolean;
}

/**
 * How a request's outcome depends on keys that the state may lack.
 *
 * - `certain`: it does not depend on them.
 * - `assumed-write`, `assumed-nothing`: they decide only whether the request wrote.
 * - `unknown`: they decide what it wrote.
 */
export type Certainty = 'certain' | 'assumed-write' | 'assumed-nothing' | 'unknown';

/** A record that a speculative replay has written. */
export interface SpeculativeRecord extends Pair {
  /** The parts that the request holds. The others come from earlier records, which may be damaged. */
  given: { key: boolean; value: boolean; lease: boolean };
}

const SINGLE_KEY = new Uint8Array();

export class SpeculativeReplay {
  /** The base with the records that the speculative replay has written. */
  readonly #rows: Overlay;
  readonly #base: SpeculationBase;
  readonly #keys = new KeyIndex();
  readonly #store: MvccStore;
  readonly #written: SpeculativeRecord[] = [];
  /** The puts and the deletes of single keys in the current request, by `latin1` key. */
  readonly #named = new Map<string, RequestOp>();
  /** The `latin1` keys that the speculative replay has written. */
  readonly #writtenKeys = new Set<string>();

  constructor(base: SpeculationBase, revision: number) {
    this.#base = base;
    this.#rows = new Overlay(base.rows);
    this.#store = new MvccStore(this.#rows, { keys: this.#keys, revision });
    // The base may have been compacted after the start of the speculative replay.
    this.#store.revision = revision;
    this.#store.compactRevision = -1;
    this.#store.onRevision = (main, changes) => {
      for (const { key: name, sub, isDelete } of changes) {
        this.#writtenKeys.add(name);
        const key = encodeRevision(main, sub, isDelete);
        const op = this.#named.get(name);
        const { ignoreValue, ignoreLease } = op?.requestPut ?? {};
        const given = { key: op !== undefined, value: !ignoreValue, lease: !ignoreLease };
        this.#written.push({ key, value: this.#rows.get('key', key)!, given });
      }
    };
  }

  get revision(): number {
    return this.#store.revision;
  }

  /** Returns the records that were written since the last call. */
  takeWritten(): SpeculativeRecord[] {
    return this.#written.splice(0);
  }

  /** Applies a request. A request that does not write, or that fails, has no effect. */
  apply(request: InternalRaftRequest): Certainty {
    const op = request.leaseRevoke ? this.#revocation(request.leaseRevoke.id) : toWriteOp(request);
    if (!op) return 'certain';
    const txn = op.requestTxn ? withoutReads(op.requestTxn) : { compare: [], success: [op], failure: [] };
    const isOutcomeKnown = txn.compare.every((compare) => this.#isKnown(compare));
    const isContentKnown =
      !request.leaseRevoke && [...txn.success, ...txn.failure].every((branchOp) => this.#isFixed(branchOp));
    const isSingleDelete =
      txn.success.length === 1 && txn.success[0]!.requestDeleteRange?.rangeEnd.length === 0;
    const { revision } = this;
    this.#named.clear();
    for (const write of request.leaseRevoke ? [] : flatten(op)) {
      const { requestPut: put, requestDeleteRange: range } = write;
      if (put || range?.rangeEnd.length === 0) this.#named.set(latin1((put ?? range)!.key), write);
    }
    this.#loadAll({ requestTxn: txn });
    try {
      applyTxn({ keys: this.#store, leases: this.#base.leases }, txn);
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
    }
    if (isOutcomeKnown && isContentKnown) return 'certain';
    if (txn.failure.length > 0 || !(isContentKnown || (isSingleDelete && !request.leaseRevoke)))
      return 'unknown';
    return this.revision > revision ? 'assumed-write' : 'assumed-nothing';
  }

  /** Returns whether the state of a single key is known. */
  #isKnown({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): boolean {
    if (rangeEnd.length > 0) return false;
    if (this.#writtenKeys.has(latin1(key))) return true;
    const { keys } = this.#base;
    const id = keys.find(key);
    if (id !== -1) keys.seek(id);
    return id !== -1 && this.#base.isCurrent(keys.main);
  }

  /** Returns whether the records of an operation follow from the request and from known keys. */
  #isFixed({ requestPut: put, requestDeleteRange: range, requestTxn: txn }: RequestOp): boolean {
    if (put)
      return !(put.ignoreValue || put.ignoreLease) || this.#isKnown({ key: put.key, rangeEnd: SINGLE_KEY });
    if (!txn) return range === undefined || this.#isKnown(range);
    const ops = [...txn.success, ...txn.failure];
    return txn.compare.every((compare) => this.#isKnown(compare)) && ops.every((op) => this.#isFixed(op));
  }

  /** Returns the deletes of all keys that are attached to a lease. */
  #revocation(id: bigint): RequestOp {
    for (const [name, lease] of this.#base.keys.leased())
      if (lease === id) this.#load({ key: Buffer.from(name, 'latin1'), rangeEnd: SINGLE_KEY });
    const names = [...this.#keys.leased()].flatMap(([name, lease]) => (lease === id ? name : []));
    const success = names.sort().map((name) => ({
      requestDeleteRange: { key: Buffer.from(name, 'latin1'), rangeEnd: SINGLE_KEY, prevKv: false },
    }));
    return { requestTxn: { compare: [], success, failure: [] } };
  }

  #loadAll({ requestPut, requestDeleteRange, requestTxn: txn }: RequestOp): void {
    if (requestPut) this.#load({ key: requestPut.key, rangeEnd: SINGLE_KEY });
    if (requestDeleteRange) this.#load(requestDeleteRange);
    if (!txn) return;
    for (const compare of txn.compare) {
      this.#load(compare);
      this.#assume(compare);
    }
    for (const op of [...txn.success, ...txn.failure]) this.#loadAll(op);
  }

  /** Copies the keys of a range that the speculative replay has not seen yet. */
  #load(range: { key: Uint8Array; rangeEnd: Uint8Array }): void {
    const { keys } = this.#base;
    const copy = (id: number): boolean => {
      const key = keys.keyOf(id);
      if (this.#keys.find(key) !== -1) return true;
      const isTombstone = !keys.seek(id);
      const head = { createRevision: keys.createRevisionOf(id), version: keys.versionOf(id) };
      const position = { main: keys.main, sub: isTombstone ? 0 : keys.sub, isTombstone };
      this.#keys.add({ ...position, ...head, ...leaseWords(keys.leaseOf(id)) }, key);
      return true;
    };
    const id = keys.find(range.key);
    if (range.rangeEnd.length > 0) keys.visit(range.key, scanOf(range).to, copy);
    else if (id !== -1) copy(id);
  }

  /**
   * Assumes that a compare-and-swap is right about the mod revision of its key, if that record may be missing. The
   * client has read this revision, so the key was written then.
   */
  #assume(compare: Compare): void {
    const { key } = compare;
    const main = expectedModRevision(compare) ?? 0;
    if (main <= 1 || main > this.revision || !this.#base.isIncomplete(main)) return;
    const id = this.#keys.find(key);
    if (id !== -1) this.#keys.seek(id);
    if (id !== -1 && this.#keys.main >= main) return;
    const head = { main, sub: 0, isTombstone: false, createRevision: main, version: 1 };
    this.#keys.add({ ...head, ...leaseWords(0n) }, key);
  }
}
