/** Counts changes by key group. */
import { NameMap } from '../../base/text/name-map.ts';

export const CHANGES = ['added', 'removed', 'changed'] as const;
export type ChangeKind = (typeof CHANGES)[number];
export type ChangeCounts = Record<ChangeKind, number>;

export interface GroupRow extends ChangeCounts {
  /** Group name, decoded as `latin1`. */
  name: string;
}

export interface GroupReport {
  /** Groups with the most changes, in descending order. */
  rows: GroupRow[];
  /** Totals of the remaining groups. */
  others: ChangeCounts & { groupCount: number };
}

/** Maximum number of groups tracked. Changes in further groups are counted under `others`. */
const GROUPS_MAX = 20_000;

export const noChanges = (): ChangeCounts => ({ added: 0, removed: 0, changed: 0 });
export const countChanges = ({ added, removed, changed }: ChangeCounts): number => added + removed + changed;

export class GroupCounts {
  readonly #rows = new NameMap<GroupRow>();
  readonly #others = { ...noChanges(), groupCount: 0 };
  /** Name of the last group counted under `others`. */
  #other: string | undefined;

  /** Counts a change. Changes must be added in key order. */
  add(name: string, change: ChangeKind): void {
    const row = this.#rows.get(name) ?? this.#newRow(name);
    (row ?? this.#others)[change]++;
    if (row || name === this.#other) return;
    this.#others.groupCount++;
    this.#other = name;
  }

  #newRow(name: string): GroupRow | undefined {
    if (this.#rows.weight >= GROUPS_MAX) return undefined;
    return this.#rows.add(name, (stored) => ({ name: stored, ...noChanges() }));
  }

  /** Returns the `rowsMax` largest groups and the totals of the rest. */
  report(rowsMax: number): GroupReport {
    const rows = this.#rows.values().sort((a, b) => countChanges(b) - countChanges(a));
    const others = { ...this.#others };
    for (const row of rows.splice(rowsMax)) {
      others.groupCount++;
      for (const change of CHANGES) others[change] += row[change];
    }
    return { rows, others };
  }
}
