/**
 * Reads many keys from one opened input. One call of `holdInput` stays suspended while the reader is open. Closing the
 * reader ends that call, and so does a failure, which is then explained like that of any other function.
 */
import { prefixEnd } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { ToolError, UsageError } from '../../errors.ts';
import type { State } from '../../state/state.ts';
import type { ScanRange } from '../../store/backend/backend.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import type { ItemOptions } from '../../ui/options.ts';
import { readHeader } from './get.ts';
import { type KeyReadOptions, readInput, type RevisionOptions } from '../../ui/state-options.ts';
import { type StoredKey, toStoredKey } from '../../inspect/keys/stored-key.ts';
import { ValueReader } from '../../inspect/keys/value-reader.ts';

/** The options of `open`. `signal` and `onFinding` apply until the reader is closed. */
export interface OpenOptions extends KeyReadOptions, RevisionOptions {}

/** The keys of a listing: those with a prefix, or those between two bounds. Strings are encoded as UTF-8. */
export interface KeySelection {
  /** Prefix of the keys. It excludes `from` and `to`. */
  prefix?: string | Uint8Array | undefined;
  /** Inclusive start of the range. By default it starts at the first key. */
  from?: string | Uint8Array | undefined;
  /** Exclusive end of the range. By default it has no end. */
  to?: string | Uint8Array | undefined;
}

/** The live keys of one state. Reads may overlap. A read that fails closes the reader. */
export interface KeyReader extends AsyncDisposable {
  /** Revision of the state. */
  readonly revision: number;
  /** Returns a key, or undefined if it does not exist at that revision. */
  get(key: string | Uint8Array): Promise<StoredKey | undefined>;
  /** Yields the selected keys in byte order, by default all. */
  list(selection?: KeySelection): AsyncIterable<StoredKey>;
  /** Closes the input and removes its temporary files. Later reads throw `usage`. Closing again has no effect. */
  close(): Promise<void>;
}

export interface HeldInput {
  state: State;
  directory: KeyDirectory;
  pacer: Pacer;
  /** The error of a read, which the suspended call throws when it continues. */
  failure?: { error: unknown };
}

/** Scans the records once, and keeps the input open until `onItem` has finished. */
export async function holdInput(
  path: string,
  options: OpenOptions & ItemOptions<HeldInput>,
  context: Context,
): Promise<void> {
  await readInput(path, options, context, async (state) => {
    // The header is read for its findings, so that the same inputs count as damaged as for `kvGet`.
    readHeader(state);
    const pacer = new Pacer({ signal: context.signal });
    using directory = await KeyDirectory.read(state.rows, {
      disk: context.disk,
      pacer,
      report: state.report,
    });
    await state.checkDigest();
    const held: HeldInput = { state, directory, pacer };
    await options.onItem(held);
    if (held.failure) throw held.failure.error;
  });
}

/** Limits of one read of a listing. The input is checked for changes after each read. */
const BATCH_KEYS_MAX = 1024;
const BATCH_BYTES_MAX = 1 << 20;

/** Starts `call`, which yields once from {@link holdInput}. Unless `isLenient` is set, it throws damage at its end. */
export async function startReader(
  call: AsyncGenerator<HeldInput, void>,
  { isLenient }: { isLenient: boolean },
): Promise<KeyReader> {
  const held = (await call.next()).value!;
  const { state, directory, pacer } = held;
  let ending: Promise<unknown> | undefined;

  /** Returns the result only if the input is unchanged, and its damage is accepted. Otherwise ends the call. */
  async function guard<T>(read: () => T): Promise<T> {
    if (!ending) {
      try {
        pacer.check();
        const result = read();
        await state.shown.reportZeroed();
        state.settle();
        await pacer.yieldIfDue();
        if (isLenient || !state.firstDamage()) return result;
      } catch (error) {
        held.failure ??= { error };
      }
    }
    await (ending ??= call.return());
    throw new UsageError('usage', 'the reader is closed');
  }

  async function* list(selection: KeySelection = {}): AsyncGenerator<StoredKey, void> {
    const entries = directory.live(toScanRange(selection));
    const values = new ValueReader(state);
    const readBatch = (): StoredKey[] => {
      const batch: StoredKey[] = [];
      for (let sizeBytes = 0; batch.length < BATCH_KEYS_MAX && sizeBytes < BATCH_BYTES_MAX;) {
        const entry = entries.next().value;
        if (!entry) break;
        batch.push(toStoredKey(values.show(entry)));
        sizeBytes += entry.key.length + entry.valueSize;
      }
      return batch;
    };
    for (let batch = await guard(readBatch); batch.length > 0; batch = await guard(readBatch)) yield* batch;
  }

  async function get(key: string | Uint8Array): Promise<StoredKey | undefined> {
    const bytes = toBytes(key);
    if (bytes.length === 0) throw new UsageError('usage', 'the key must not be empty');
    return await guard(() => {
      const [entry] = directory.live(scanOf({ key: bytes, rangeEnd: new Uint8Array() }));
      return entry && toStoredKey({ ...entry, value: [state.readValue(entry)] });
    });
  }

  async function close(): Promise<void> {
    // The read that has ended the call has thrown its error.
    if (ending) return await ending.then(ignore, ignore);
    ending = call.return().catch((error: unknown) => {
      // Every answer was checked, so a later change of the input does no harm.
      if (!(error instanceof ToolError) || error.code !== 'backup.changing') throw error;
    });
    await ending;
  }

  await guard(ignore);
  return { revision: state.revision, get, list, close, [Symbol.asyncDispose]: close };
}

function ignore(): void {}

/** Throws `usage` for any other selection, because a mistyped field would select all keys. */
function toScanRange(selection: KeySelection): ScanRange {
  const { prefix, from, to, ...others } = selection ?? {};
  const isMixed = prefix !== undefined && (from !== undefined || to !== undefined);
  if (typeof selection !== 'object' || isMixed || Object.keys(others).length > 0)
    throw new UsageError('usage', 'a selection is an object with either prefix, or from and to');
  if (prefix === undefined)
    return {
      from: from === undefined ? undefined : toBytes(from),
      to: to === undefined ? undefined : toBytes(to),
    };
  const start = toBytes(prefix);
  const end = prefixEnd(start);
  return { from: start, to: end.length > 0 ? end : undefined };
}

function toBytes(key: string | Uint8Array): Uint8Array {
  if (typeof key === 'string' || key instanceof Uint8Array) return Buffer.from(key);
  throw new UsageError('usage', 'a key must be a string or a Uint8Array');
}
