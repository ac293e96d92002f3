/** Groups the items of a list in one pass, as `Map.groupBy` does from Node.js 21 on. */

/** Returns the groups in the order of their first items. Each keeps the order of `items`. */
export function groupBy<T, K>(items: Iterable<T>, toKey: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const key = toKey(item);
    if (groups.has(key)) groups.get(key)!.push(item);
    else groups.set(key, [item]);
  }
  return groups;
}
