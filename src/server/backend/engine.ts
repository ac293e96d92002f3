/** The interface of a storage engine, which keeps committed rows on disk. `BufferedBackend` is built on it. */
import type { DurableView, Pair, ScanRange } from '../../store/backend/backend.ts';
import type { Changes } from '../../store/backend/changes.ts';

/** Calls of `write`, `hold` and `defrag` must not overlap. Reads are allowed at any time. */
export interface Engine<View extends DurableView = DurableView> {
  readonly path: string;
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  /**
   * A counter that increases when rows move within the engine. A running scan must restart when the counter changes.
   */
  readonly generation: number;
  /** Whether a failure has left the state on disk unknown. */
  readonly isInDoubt: boolean;
  /** Throws if the engine cannot store the pair. */
  assertPair(key: Uint8Array, value: Uint8Array): void;
  get(bucket: string, key: Uint8Array, reading?: 'once'): Uint8Array | undefined;
  rows(bucket: string, range: ScanRange): Iterable<Pair>;
  /** Writes the changes atomically and durably. */
  write(changes: Changes): Promise<void>;
  /** Returns a view of the current state. Later writes do not affect it. */
  hold(): View;
  defrag(): Promise<void>;
  close(): Promise<void>;
}
