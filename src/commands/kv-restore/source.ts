/** The keys that `kv restore` has selected, and their live state. */
import type { Client } from '../../client/client.ts';
import { inParts, readKeys } from '../../client/kv.ts';
import type { KeyValue } from '../../format/proto/mvccpb.ts';
import type { State } from '../../state/state.ts';
import type { KeyDirectory } from '../../store/mvcc/key-directory.ts';

export interface KeySource {
  state: State;
  directory: KeyDirectory;
  /** Returns the key in the cluster for a `latin1` key of the input. It keeps their order. */
  toTarget: (key: string) => string;
}

export interface SourceKey {
  /** Position among the selected keys. */
  index: number;
  /** The key in the cluster. */
  key: Uint8Array;
  value: Uint8Array;
  lease: bigint;
}

/** A quarter of etcd's default `--max-txn-ops`, and a third of its default `--max-request-bytes`. */
export const BATCH_KEYS_MAX = 32;
const BATCH_BYTES_MAX = 512 << 10;

/** Yields the keys of the source in batches that fit a transaction. */
export function* splitIntoBatches({ state, directory, toTarget }: KeySource): Generator<SourceKey[]> {
  let batch: SourceKey[] = [];
  let [index, sizeBytes] = [0, 0];
  for (const entry of directory.live()) {
    const size = entry.key.length + entry.valueSize;
    if (batch.length === BATCH_KEYS_MAX || (batch.length > 0 && sizeBytes + size > BATCH_BYTES_MAX)) {
      yield batch;
      [batch, sizeBytes] = [[], 0];
    }
    const key = Buffer.from(toTarget(entry.key), 'latin1');
    batch.push({ index: index++, key, value: state.readValue(entry), lease: entry.lease });
    sizeBytes += size;
  }
  if (batch.length > 0) yield batch;
}

/** Reads the keys from the cluster, by default at the newest revision. An absent key is undefined. */
export function readBatch(
  client: Client,
  batch: ReadonlyArray<Pick<SourceKey, 'key'>>,
  revision = 0,
): Promise<Array<KeyValue | undefined>> {
  const keys = batch.map(({ key }) => key);
  return inParts(keys, async (part) => (await readKeys(client, part, revision)).found);
}
