/**
 * One hash over all live keys, from a file and from a server. etcd's own HashKV would not show that the keys are served,
 * and it differs between patch releases.
 */
import { createHash } from 'node:crypto';
import { Pacer } from '../../base/work/pacer.ts';
import type { Client } from '../../client/client.ts';
import { rangePages } from '../../client/range-pages.ts';
import { throwDamage } from '../../errors.ts';
import { type KeyValue, keyValue } from '../../format/proto/mvccpb.ts';
import { rangeRequest } from '../../format/proto/rpcpb.ts';
import type { Context } from '../../context.ts';
import { readState } from '../../recovery/state.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';

export interface KeyHash {
  revision: number;
  keyCount: number;
  /** SHA-256 in hex, over each key with its revisions, version, lease and value, in key order. */
  hash: string;
}

function startKeyHash(): { add(kv: KeyValue): void; finish(revision: number): KeyHash } {
  const hash = createHash('sha256');
  let keyCount = 0;
  return {
    add({ key, createRevision, modRevision, version, lease, value }) {
      const fields = [
        key.length,
        value.length,
        createRevision,
        modRevision,
        version,
        BigInt.asIntN(64, lease),
      ];
      hash.update(`${fields.join()};`).update(key).update(value);
      keyCount++;
    },
    finish: (revision) => ({ revision, keyCount, hash: hash.digest('hex') }),
  };
}

/** Hashes the keys of a database file. Throws `CorruptError`. */
export function hashStoredKeys(path: string, context: Context): Promise<KeyHash> {
  const pacer = new Pacer({ signal: context.signal });
  return readState(path, { report: throwDamage }, context, async (state) => {
    using keys = await KeyDirectory.read(state.rows, { disk: context.disk, pacer });
    const hash = startKeyHash();
    for (const entry of keys.live()) {
      hash.add({ ...entry, key: Buffer.from(entry.key, 'latin1'), value: state.readValue(entry) });
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    return hash.finish(state.revision);
  });
}

/** Reads every key at the revision of `stored`, because leases can expire once the server runs. Throws `RpcError`. */
export async function hashServedKeys(client: Client, stored: KeyHash, context: Context): Promise<KeyHash> {
  const progress = context.progress?.('reading the keys');
  const all = Uint8Array.of(0);
  const request = {
    ...rangeRequest.decode(new Uint8Array()),
    key: all,
    rangeEnd: all,
    revision: BigInt(stored.revision),
  };
  const hash = startKeyHash();
  let doneCount = 0;
  for await (const { kvs } of rangePages((page) => client.call('Range', page), request)) {
    for (const kv of kvs) hash.add(keyValue.decode(kv));
    progress?.((doneCount += kvs.length), stored.keyCount, { unit: 'keys' });
  }
  return hash.finish(stored.revision);
}
