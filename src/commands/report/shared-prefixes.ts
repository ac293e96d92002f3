/** Finds the prefixes that many keys share. Unlike a key, a shared prefix rarely holds a token or an address. */
import { NameMap } from '../../base/text/name-map.ts';

/** Number of keys from which a prefix counts as shared. */
export const SHARING_KEYS_MIN = 20;
const PREFIXES_MAX = 50_000;
/** Number of path segments that are examined if the report has no limit. */
const DEPTH_MAX = 16;

/** Counts keys in bounded memory. A count can be too low, which only hides a prefix. */
export class SharedPrefixes {
  readonly #depth: number;
  readonly #shared = new NameMap<string>();
  /** Key counts of the prefixes that are not shared yet. */
  readonly #counts = new NameMap<{ count: number }>();

  /** `depth` is the number of path segments in the longest prefix, or 0 for no limit. */
  constructor(depth: number) {
    this.#depth = depth || DEPTH_MAX;
  }

  /** Counts a key, which must differ from those before it. */
  add(key: string): void {
    let end = key.indexOf('/', 1);
    for (let level = 0; level < this.#depth && end > 0; level++, end = key.indexOf('/', end + 1)) {
      const prefix = key.slice(0, end + 1);
      if (this.#shared.get(prefix) !== undefined) continue;
      if (this.#counts.weight >= PREFIXES_MAX) this.#counts.clear();
      const keys = this.#counts.get(prefix) ?? this.#counts.add(prefix, () => ({ count: 0 }));
      if (++keys.count >= SHARING_KEYS_MIN && this.#shared.weight < PREFIXES_MAX)
        this.#shared.add(prefix, (stored) => stored);
    }
  }

  /** Returns the shared prefixes, each with its trailing slash. */
  list(): string[] {
    return this.#shared.values();
  }
}
