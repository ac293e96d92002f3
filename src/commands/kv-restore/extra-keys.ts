/** The live keys under the target prefix that the input lacks, for `kv restore --delete-extra`. */
import { latin1 } from '../../base/bytes/order.ts';
import type { Client } from '../../client/client.ts';
import { decodeKeyValue, prefixRange } from '../../client/kv.ts';
import { rangePages } from '../../client/range-pages.ts';
import type { KeyValue } from '../../format/proto/mvccpb.ts';
import { rangeRequest } from '../../format/proto/rpcpb.ts';
import type { KeySource } from './source.ts';

/** A key to delete, with the mod revision that it had in the preview. */
export interface ExtraKey {
  key: Uint8Array;
  seenRevision: number;
}

/** Yields them at one revision, by default the newest. It reads the values too, since etcd 3.7 leaves the lease out of a list of keys. */
export async function* listExtraKeys(
  { directory, toTarget }: KeySource,
  client: Client,
  targetPrefix: string,
  revision = 0,
): AsyncGenerator<KeyValue, void> {
  const wanted = directory.live().map(({ key }) => toTarget(key));
  let next = wanted.next().value;
  const request = {
    ...rangeRequest.decode(new Uint8Array()),
    ...prefixRange(targetPrefix),
    revision: BigInt(revision),
  };
  for await (const { kvs } of rangePages((page) => client.call('Range', page), request))
    for (const live of kvs.map(decodeKeyValue)) {
      const key = latin1(live.key);
      while (next !== undefined && next < key) next = wanted.next().value;
      if (next !== key) yield live;
    }
}
