/** Collects the Kubernetes groups, the largest and the busiest keys, and the writes while `du` walks the records. */
import { knownPrefixOf, parseRegistryKey, registryRoot } from '../../format/kube/registry.ts';
import type { State } from '../../state/state.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import type { RecordView } from '../../store/mvcc/record.ts';
import type { PageSurvey } from '../../inspect/pages/survey.ts';
import type { SpaceObserver } from '../../inspect/space/measure.ts';
import type { LeadingWalk } from '../../inspect/space/follow.ts';
import { type GroupingOptions, kindGroup, namespaceGroup } from '../../inspect/keys/grouping.ts';
import {
  addSums,
  sumBytes,
  emptySums,
  LargestRows,
  type OtherRows,
  type SpaceRow,
  type SpaceSums,
  measureKey,
} from '../../inspect/space/rows.ts';
import { NameMap } from '../../base/text/name-map.ts';
import { SharedPrefixes } from './shared-prefixes.ts';
import { type Writes, WriteTally } from './writes.ts';

/** Number of rows in a table of groups. */
export const ROWS_SHOWN = 20;
const KEYS_SHOWN = 10;
const PAIRS_SHOWN = 200;
const PENDING_MAX = 50_000;

export interface Groups {
  rows: SpaceRow[];
  others: OtherRows;
}

export interface ObjectGroups {
  kinds: Groups;
  namespaces: Groups;
  /** The largest combinations of kind and namespace. */
  pairs: Array<{ kind: string; namespace: string; bytes: number }>;
}

export interface Usage {
  /** Undefined if no key is of a built-in Kubernetes kind, or if there are too many groups for exact sums. */
  objects: ObjectGroups | undefined;
  /** The keys whose records take the most bytes. */
  largest: SpaceRow[];
  /** The keys with the most stored records. */
  busiest: SpaceRow[];
  /** The writes since the last compaction. */
  writes: Writes;
  /** The prefixes that many keys share. */
  sharedPrefixes: string[];
  /** Whether there is a Namespace. Every Kubernetes has one, and another program can use a folder such as `/registry/services`. */
  hasNamespaces: boolean;
}

interface PairSums {
  /** `KIND/NAMESPACE` */
  name: string;
  sums: SpaceSums;
}

const bySize = (limit: number): LargestRows => new LargestRows({ limit, weigh: sumBytes, isOnce: false });

const countRecords = ({ recordCount }: SpaceSums): number => recordCount;

/** Adds a key to the sorted `rows`, if it is among the heaviest. */
function keepTop(rows: SpaceRow[], name: string, sums: SpaceSums, weigh: (sums: SpaceSums) => number): void {
  const lightest = rows[KEYS_SHOWN - 1];
  if (lightest && weigh(sums) <= weigh(lightest)) return;
  rows.push({ name, ...sums });
  rows.sort((a, b) => weigh(b) - weigh(a)).splice(KEYS_SHOWN);
}

export class UsageTally implements SpaceObserver {
  readonly lead: LeadingWalk;
  /** The pages of the database, if the leading walk found them intact. */
  survey: PageSurvey | undefined;
  readonly #registryPrefix: string | undefined;
  readonly #root: string | undefined;
  readonly #kinds = bySize(ROWS_SHOWN);
  readonly #namespaces = bySize(ROWS_SHOWN);
  /** Rows named `KIND/NAMESPACE`. Neither part contains a slash. */
  readonly #pairs = bySize(PAIRS_SHOWN);
  /** Sums that are not yet in the three tables, by the name of their row in `#pairs`. */
  readonly #pending = new NameMap<PairSums>();
  /** The pending sums by folder. Parsing every key would take longer than reading the file. */
  readonly #folders = new NameMap<PairSums>();
  readonly #busiest: SpaceRow[] = [];
  readonly #largest: SpaceRow[] = [];
  readonly #prefixes: SharedPrefixes;
  #writes: WriteTally | undefined;
  #isKubernetes = false;
  #hasNamespaces = false;

  constructor({ registryPrefix, depth }: GroupingOptions, lead: LeadingWalk) {
    this.lead = lead;
    this.#prefixes = new SharedPrefixes(depth);
    this.#registryPrefix = registryPrefix;
    this.#root = registryPrefix === undefined ? undefined : registryRoot(registryPrefix);
  }

  readonly begin = (state: State): void => {
    this.#writes = new WriteTally(state, (key) => this.#isInRegistry(key));
  };

  readonly record = (record: RecordView, size: number, bytes: Uint8Array): void => {
    this.#writes!.add(record, size, bytes);
  };

  readonly key = (entry: KeyEntry): void => {
    const sums = measureKey(entry);
    addSums(this.#findPair(entry.key).sums, sums);
    this.#prefixes.add(entry.key);
    keepTop(this.#largest, entry.key, sums, sumBytes);
    keepTop(this.#busiest, entry.key, sums, countRecords);
  };

  readonly pages = (survey: PageSurvey): void => {
    this.survey = survey;
  };

  finish(): Usage {
    this.#flush();
    return {
      objects: this.#objects(),
      largest: this.#largest,
      busiest: this.#busiest,
      writes: this.#writes!.finish(),
      sharedPrefixes: this.#prefixes.list(),
      hasNamespaces: this.#hasNamespaces,
    };
  }

  #isInRegistry(key: string): boolean {
    return this.#root === undefined ? knownPrefixOf(key) !== undefined : key.startsWith(this.#root);
  }

  #findPair(key: string): PairSums {
    const folder = this.#isInRegistry(key) ? key.slice(0, key.lastIndexOf('/') + 1) : '';
    const known = this.#folders.get(folder);
    if (known) return known;
    if (this.#pending.weight + this.#folders.weight >= PENDING_MAX) this.#flush();
    const object = parseRegistryKey(key, this.#registryPrefix);
    if (object?.kind !== undefined) this.#isKubernetes = true;
    if (object?.kind === 'Namespace') this.#hasNamespaces = true;
    const name = `${kindGroup(object)}/${namespaceGroup(object)}`;
    const pair =
      this.#pending.get(name) ?? this.#pending.add(name, (stored) => ({ name: stored, sums: emptySums() }));
    // Without a namespace, the last segment can decide the group: `services/specs` is not a service.
    if (folder === '' || object?.namespace !== undefined) this.#folders.add(folder, () => pair);
    return pair;
  }

  #flush(): void {
    for (const { name, sums } of this.#pending.values()) {
      const [kind = '', namespace = ''] = name.split('/');
      this.#kinds.add(kind, sums);
      this.#namespaces.add(namespace, sums);
      this.#pairs.add(name, sums);
    }
    this.#pending.clear();
    this.#folders.clear();
  }

  #objects(): ObjectGroups | undefined {
    if (!this.#isKubernetes || this.#kinds.isCrowded || this.#namespaces.isCrowded) return undefined;
    const pairs = (this.#pairs.isCrowded ? [] : this.#pairs.finish().rows).map((row) => {
      const [kind = '', namespace = ''] = row.name.split('/');
      return { kind, namespace, bytes: sumBytes(row) };
    });
    return { kinds: this.#kinds.finish(), namespaces: this.#namespaces.finish(), pairs };
  }
}
