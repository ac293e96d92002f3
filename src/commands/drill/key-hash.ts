/**
 * One hash over all live keys, from a file and from a server. etcd's own HashKV would not show that the keys are served,
 * and it differs between patch releases.
 */
import { createHash } from 'node:crypto';
import { fromLatin1 } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Client } from '../../client/client.ts';
import { throwDamage } from '../../errors.ts';
import type { RangeResponse } from '../../format/proto/kvpb.ts';
import type { Context } from '../../context.ts';
import { readState } from '../../state/state.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { viewKeyValue } from '../../store/mvcc/key-value.ts';

const BUFFER_SIZE = 256 << 10;
/** Size of the keys and values of one request. */
const RANGE_SIZE = 2 << 20;
/** Bytes that a key counts for besides its own, so that a range of tiny keys stays short. */
const KEY_COST = 256;
/** Number of requests that are sent ahead, so that the server reads while this process hashes. */
const REQUESTS_AHEAD = 2;
/** As the start of a range, this is the first key. As its end, it means no end. */
const EDGE = Uint8Array.of(0);

export interface KeyHash {
  revision: number;
  keyCount: number;
  /** SHA-256 in hex, over each key with its revisions, version, lease and value, in key order. */
  hash: string;
}

export interface StoredKeys extends KeyHash {
  /** Ascending keys that divide all possible keys into ranges of a convenient size. */
  bounds: readonly Uint8Array[];
}

type KeyFields = Pick<KeyEntry, 'valueSize' | 'createRevision' | 'modRevision' | 'version' | 'lease'>;

/** Gathers the keys in a buffer, because a call of the hash costs more than a small value. */
class KeyHasher {
  keyCount = 0;
  readonly #hash = createHash('sha256');
  #buffer = Buffer.allocUnsafeSlow(BUFFER_SIZE);
  #size = 0;

  /** Adds a key. Returns the place for its value, which the caller must fill before the next call. */
  add(key: Uint8Array, { valueSize, createRevision, modRevision, version, lease }: KeyFields): Uint8Array {
    const head = `${key.length},${valueSize},${createRevision},${modRevision},${version},${lease};`;
    const size = head.length + key.length + valueSize;
    if (this.#size + size > this.#buffer.length) this.#flush();
    if (size > this.#buffer.length) this.#buffer = Buffer.allocUnsafeSlow(size);
    this.#buffer.write(head, this.#size, 'latin1');
    this.#buffer.set(key, this.#size + head.length);
    this.#size += size;
    this.keyCount++;
    return this.#buffer.subarray(this.#size - valueSize, this.#size);
  }

  finish(revision: number): KeyHash {
    this.#flush();
    return { revision, keyCount: this.keyCount, hash: this.#hash.digest('hex') };
  }

  #flush(): void {
    this.#hash.update(this.#buffer.subarray(0, this.#size));
    this.#size = 0;
  }
}

/** Hashes the keys of a database file. Throws `CorruptError`. */
export function hashStoredKeys(path: string, context: Context): Promise<StoredKeys> {
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('hashing the keys') });
  return readState(path, { report: throwDamage, acceptsPartial: true }, context, async (state) => {
    using keys = await KeyDirectory.read(state.rows, { disk: context.disk, pacer });
    const hasher = new KeyHasher();
    const bounds: Uint8Array[] = [];
    let rangeSize = 0;
    for (const entry of keys.live()) {
      const key = fromLatin1(entry.key);
      if (rangeSize >= RANGE_SIZE) {
        bounds.push(new Uint8Array(key));
        rangeSize = 0;
      }
      rangeSize += KEY_COST + key.length + entry.valueSize;
      const value = hasher.add(key, entry);
      if (entry.valueAt < 0) value.set(state.readValue(entry));
      else state.database.source.readInto(entry.valueAt, value);
      if (pacer.isDue()) await pacer.yieldIfDue(hasher.keyCount, 0, 'keys');
    }
    return { ...hasher.finish(state.revision), bounds };
  });
}

/** Reads every key at the revision of `stored`, because leases can expire once the server runs. Throws `RpcError`. */
export async function hashServedKeys(client: Client, stored: StoredKeys, context: Context): Promise<KeyHash> {
  const progress = context.progress?.('reading the keys');
  const hasher = new KeyHasher();
  for await (const { kvs } of readRanges(client, stored)) {
    for (const bytes of kvs) {
      const record = viewKeyValue(bytes);
      const { keyStart, keyEnd, valueStart, valueEnd, createRevision, modRevision, version, lease } = record;
      const fields = { valueSize: valueEnd - valueStart, createRevision, modRevision, version, lease };
      hasher.add(bytes.subarray(keyStart, keyEnd), fields).set(bytes.subarray(valueStart, valueEnd));
    }
    progress?.(hasher.keyCount, stored.keyCount, { unit: 'keys' });
  }
  return hasher.finish(stored.revision);
}

/** Yields the responses in key order. The ranges have no gaps, so a key that only the server has is read too. */
async function* readRanges(client: Client, { bounds, revision }: StoredKeys): AsyncGenerator<RangeResponse> {
  const pending: Array<Promise<RangeResponse>> = [];
  for (const [index, key] of [EDGE, ...bounds].entries()) {
    const response = client.call('Range', {
      key,
      rangeEnd: bounds[index] ?? EDGE,
      revision: BigInt(revision),
    });
    // Avoids an unhandled rejection when an earlier request has failed.
    response.catch(() => {});
    pending.push(response);
    if (pending.length > REQUESTS_AHEAD) yield await pending.shift()!;
  }
  for (const response of pending) yield await response;
}
