/** Notifies listeners of key changes as they happen. Unlike watches, it has no history and buffers nothing. */
import { latin1 } from '../../base/bytes/order.ts';
import type { Change, KeyRange } from '../../store/mvcc/key-change.ts';
import { etcdError } from '../rpc-errors.ts';

/** Called synchronously while a change is applied. Must not throw. */
export type KeyListener = (change: Change, revision: number) => void;

interface RangeListener {
  from: string;
  /** Exclusive end of the range, or undefined if it is unbounded. */
  to: string | undefined;
  listener: KeyListener;
}

export class KeyNotifier {
  readonly #byKey = new Map<string, Set<KeyListener>>();
  readonly #byRange = new Set<RangeListener>();

  /** Notifies the listeners. Intended for `MvccStore.onRevision`. */
  publish(revision: number, changes: readonly Change[]): void {
    if (this.#byKey.size === 0 && this.#byRange.size === 0) return;
    for (const change of changes) {
      for (const listener of this.#byKey.get(change.key) ?? []) listener(change, revision);
      for (const { from, to, listener } of this.#byRange)
        if (change.key >= from && (to === undefined || change.key < to)) listener(change, revision);
    }
  }

  /** Subscribes to changes in a range. Returns a function that unsubscribes. */
  follow({ key, end }: KeyRange, listener: KeyListener): () => void {
    const from = latin1(key);
    if (end === undefined) return this.#followKey(from, listener);
    const entry = { from, to: end.length === 0 ? undefined : latin1(end), listener };
    this.#byRange.add(entry);
    return () => void this.#byRange.delete(entry);
  }

  #followKey(key: string, listener: KeyListener): () => void {
    const listeners = this.#byKey.getOrInsert(key, new Set()).add(listener);
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0 && this.#byKey.get(key) === listeners) this.#byKey.delete(key);
    };
  }

  /** Resolves when the key is next deleted. Rejects if the call ends first. */
  deletionOf(key: Uint8Array, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        stop();
        reject(etcdError('etcdserver: request canceled'));
      };
      const stop = this.follow({ key, end: undefined }, ({ isDelete }) => {
        if (!isDelete) return;
        stop();
        signal.removeEventListener('abort', giveUp);
        resolve();
      });
      if (signal.aborted) giveUp();
      else signal.addEventListener('abort', giveUp, { once: true });
    });
  }
}
