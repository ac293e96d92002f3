/** The findings of one read. */
import type { Finding, FindingSink } from '../errors.ts';

/** Maximum number of findings held back. */
const HELD_MAX = 1000;

/** Deduplicates findings and optionally holds them back. */
export class HeldFindings {
  readonly #seen = new Set<string>();
  readonly #report: FindingSink | undefined;
  readonly #held: Finding[] = [];
  /** The first finding that is more severe than a note. */
  first: Finding | undefined;

  /** If `report` is undefined, findings are buffered until {@link release} is called. */
  constructor(report: FindingSink | undefined) {
    this.#report = report;
  }

  readonly add: FindingSink = (finding) => {
    const { code, where, message } = finding;
    const name = `${code} ${where.offset ?? message}`;
    if (this.#seen.has(name)) return;
    this.#seen.add(name);
    const isFirst = finding.severity !== 'note' && !this.first;
    if (isFirst) this.first = finding;
    if (this.#report) this.#report(finding);
    else if (this.#held.length < HELD_MAX || isFirst) this.#held.push(finding);
  };

  release(report: FindingSink): void {
    for (const finding of this.#held.splice(0)) report(finding);
  }
}
