/** Prints a diff: the changed keys, or counts by group if there are many. */
import type { ComparedState, DiffReport, DiffSink, KeyDifference } from '../../ops/inspect/diff/diff.ts';
import type { GroupReport } from '../../ops/inspect/diff/group-counts.ts';
import type { CommandCall } from '../command.ts';
import { formatOf } from '../print/printer.ts';
import { DiffList } from './diff-list-printer.ts';
import { DiffText } from './diff-text-printer.ts';

/** How to list the differences. `short` means `keys` if only a few keys differ, and `groups` otherwise. */
export type Listing = 'keys' | 'groups' | 'short';

const FEW_KEYS = 40;

export interface DiffPrinterOptions {
  listing: Listing;
  /** Whether to print the differences between the old and the new value of a changed key. */
  hasValues: boolean;
  /** Column heading for the groups. */
  by: string;
}

/** Printer for one output format. */
export interface DiffForm {
  begin(before: ComparedState, after: ComparedState): void;
  /** Prints a change. Returns false once stdout is closed. */
  change(change: KeyDifference): boolean;
  groups(report: GroupReport): void;
  end(report: DiffReport): void;
}

export class DiffPrinter implements DiffSink {
  readonly #listing: Listing;
  readonly #form: DiffForm;
  /** First changes, buffered until the listing mode is decided. */
  readonly #first: KeyDifference[] = [];

  /** Throws `usage.format` for an unknown format. */
  constructor(
    call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
    { listing, hasValues, by }: DiffPrinterOptions,
  ) {
    const format = formatOf(call);
    // JSON output does not switch from keys to groups when there are many changes.
    const isData = format === 'json' || format === 'jsonl';
    this.#listing = isData && listing === 'short' ? 'keys' : listing;
    this.#form =
      format === 'simple'
        ? new DiffText(call.environment)
        : new DiffList(call, { listing: this.#listing, hasValues, by });
  }

  begin(before: ComparedState, after: ComparedState): void {
    this.#form.begin(before, after);
  }

  add(change: KeyDifference): boolean {
    if (this.#listing === 'keys') return this.#form.change(change);
    if (this.#first.length <= FEW_KEYS) this.#first.push(change);
    return true;
  }

  end(report: DiffReport): void {
    if (this.#listing === 'short' && this.#first.length <= FEW_KEYS)
      for (const change of this.#first) this.#form.change(change);
    else if (this.#listing !== 'keys') this.#form.groups(report.groups);
    this.#form.end(report);
  }
}
