/**
 * A running compaction. It deletes records in steps, between which reads and writes can run. An interrupted compaction
 * restarts when the store is opened. Source: etcd v3.6 server/storage/mvcc/kvstore_compaction.go.
 */
import { latin1 } from '../../base/bytes/order.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import type { Backend, BackendView } from '../backend/backend.ts';
import { DroppedRevisions } from './dropped-revisions.ts';
import { CHUNK_SHIFT, type KeyIndex } from './key-index.ts';
import { encodeMark, FINISHED_KEY } from './marks.ts';
import { encodeRevision, TOMBSTONE_SIZE } from './record.ts';

/** Records deleted per step; etcd's batch size. */
const RECORDS_A_STEP = 1000;
/** Keys examined per step. */
const KEYS_A_STEP = 1 << CHUNK_SHIFT;
/** Revisions collected before they are sorted and deleted. */
const REVISIONS_A_ROUND = 1 << 18;

export class Compaction {
  readonly revision: number;
  /** Ends of the reads that were paused when the compaction began. The caller must await them before the first step. */
  reads: ReadonlyArray<Promise<void>> = [];
  readonly #backend: Backend;
  readonly #keys: KeyIndex;
  readonly #dropped = new DroppedRevisions();
  /** An earlier compaction that must finish first. */
  #before: Compaction | undefined;
  #nextId = 0;
  #isDeleting = false;
  #isFinished = false;

  constructor(backend: Backend, keys: KeyIndex, revision: number, before: Compaction | undefined) {
    this.#backend = backend;
    this.#keys = keys;
    this.revision = revision;
    this.#before = before;
  }

  get isFinished(): boolean {
    return this.#isFinished;
  }

  /** Runs one step. Returns whether work remains. */
  step(): boolean {
    if (this.#before) {
      if (!this.#before.step()) this.#before = undefined;
      return true;
    }
    if (this.#isFinished) return false;
    if (this.#isDeleting) this.#delete();
    else this.#collect();
    if (this.#isDeleting || this.#nextId < this.#keys.idCount) return true;
    this.#backend.put('meta', Buffer.from(FINISHED_KEY), encodeMark(this.revision));
    this.#isFinished = true;
    return false;
  }

  /** Runs all remaining steps. */
  finish(): void {
    while (this.step());
  }

  #collect(): void {
    const end = Math.min(this.#nextId + KEYS_A_STEP, this.#keys.idCount);
    for (; this.#nextId < end; this.#nextId++) this.#keys.compact(this.#nextId, this.revision, this.#dropped);
    const isRoundOver = this.#dropped.count >= REVISIONS_A_ROUND || this.#nextId >= this.#keys.idCount;
    this.#isDeleting = isRoundOver && this.#dropped.count > 0;
  }

  #delete(): void {
    for (let i = Math.min(RECORDS_A_STEP, this.#dropped.count); i > 0; i--)
      this.#backend.delete('key', this.#dropped.take());
    this.#isDeleting = this.#dropped.count > 0;
  }
}

/**
 * Returns the `latin1` keys that a revision deletes and then puts. A compaction by etcd at that revision keeps the tombstone
 * and drops the put, so the key is gone after the next restart. Source: etcd v3.7 server/storage/mvcc/key_index.go.
 */
export function findRecreatedKeys(rows: BackendView, revision: number): string[] {
  const deleted = new Set<string>();
  const recreated: string[] = [];
  for (const row of rows.scan('key', {
    from: encodeRevision(revision, 0),
    to: encodeRevision(revision + 1, 0),
  })) {
    const key = latin1(keyValue.decode(row.value).key);
    if (row.key.length === TOMBSTONE_SIZE) deleted.add(key);
    else if (deleted.has(key)) recreated.push(key);
  }
  return recreated;
}
