/** Finds the `--etcd-prefix` of the API server that wrote a state. */
import { latin1 } from '../../../bytes/memory/order.ts';
import type { Pacer } from '../../../bytes/work/pacer.ts';
import { parseRegistryKey, REGISTRY_PREFIX } from '../../../format/kube/registry.ts';
import type { BackendView } from '../../../store/backend/backend.ts';
import { eachRecord } from '../../../store/mvcc/records.ts';

/** Number of objects after which one prefix has won. */
const VOTES_ENOUGH = 1000;

/**
 * Returns the prefix under which most built-in objects live, or else under which the first one has lived. Any key counts for
 * the default, which also wins a tie.
 */
export async function findRegistryPrefix(rows: BackendView, pacer: Pacer): Promise<string> {
  const liveKeys = new Map<string, Set<string>>();
  await eachRecord(rows, { pacer, report() {} }, ({ isEmpty, isTombstone, keyStart, keyEnd }, { value }) => {
    const key = isEmpty ? '' : latin1(value.subarray(keyStart, keyEnd));
    const prefix = key.startsWith(`${REGISTRY_PREFIX}/`) ? REGISTRY_PREFIX : prefixOfObject(key);
    if (prefix === undefined) return true;
    const keys = liveKeys.get(prefix) ?? new Set();
    liveKeys.set(prefix, keys);
    if (isTombstone) keys.delete(key);
    else keys.add(key);
    return keys.size < VOTES_ENOUGH && liveKeys.size < VOTES_ENOUGH;
  });
  const votesOf = (prefix: string): number =>
    liveKeys.get(prefix)!.size + (prefix === REGISTRY_PREFIX ? 0.5 : 0);
  return [...liveKeys.keys()].sort((a, b) => votesOf(b) - votesOf(a))[0] ?? REGISTRY_PREFIX;
}

/** Returns the shortest prefix below which the key names a built-in object. */
function prefixOfObject(key: string): string | undefined {
  if (!key.startsWith('/')) return undefined;
  for (let end = key.indexOf('/', 1); end > 0; end = key.indexOf('/', end + 1))
    if (parseRegistryKey(key, key.slice(0, end))?.kind !== undefined) return key.slice(0, end);
  return undefined;
}
