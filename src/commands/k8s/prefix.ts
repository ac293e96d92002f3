/** Finds the `--etcd-prefix` of the API server that wrote a state. */
import { latin1 } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { parseRegistryKey, REGISTRY_PREFIX } from '../../format/kube/registry.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { eachRecord } from '../../store/mvcc/records.ts';

/** Limit on the counted objects of a prefix, and on the number of prefixes. */
const VOTES_MAX = 1000;

/**
 * Returns the prefixes that have built-in objects, the one with the most first. The default wins a tie,
 * and is last if it has only other keys.
 */
export async function findRegistryPrefixes(rows: BackendView, pacer: Pacer): Promise<[string, ...string[]]> {
  const liveKeys = new Map<string, Set<string>>();
  /** The prefixes that have or had a built-in object. */
  const withObjects = new Set<string>();
  /** The prefix that has reached the limit last, with its slash. */
  let full: string | undefined;
  await eachRecord(rows, { pacer, report() {} }, ({ isEmpty, isTombstone, keyStart, keyEnd }, { value }) => {
    const key = isEmpty ? '' : latin1(value, keyStart, keyEnd);
    if (full !== undefined && key.startsWith(full)) return true;
    const prefix = key.startsWith(`${REGISTRY_PREFIX}/`) ? REGISTRY_PREFIX : prefixOfObject(key);
    if (prefix === undefined) return true;
    const keys = liveKeys.get(prefix) ?? new Set();
    liveKeys.set(prefix, keys);
    if (!withObjects.has(prefix) && prefixOfObject(key) === prefix) withObjects.add(prefix);
    if (keys.size === VOTES_MAX) full = `${prefix}/`;
    else if (isTombstone) keys.delete(key);
    else keys.add(key);
    return liveKeys.size < VOTES_MAX;
  });
  const countVotes = (prefix: string): number =>
    (withObjects.has(prefix) ? VOTES_MAX + 1 : 0) +
    liveKeys.get(prefix)!.size +
    (prefix === REGISTRY_PREFIX ? 0.5 : 0);
  const [first = REGISTRY_PREFIX, ...others] = [...liveKeys.keys()].sort(
    (a, b) => countVotes(b) - countVotes(a),
  );
  return [first, ...others];
}

/** Returns the shortest prefix below which the key names a built-in object. */
function prefixOfObject(key: string): string | undefined {
  if (!key.startsWith('/')) return undefined;
  for (let end = key.indexOf('/', 1); end > 0; end = key.indexOf('/', end + 1))
    if (parseRegistryKey(key, key.slice(0, end))?.kind !== undefined) return key.slice(0, end);
  return undefined;
}
