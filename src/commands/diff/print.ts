/** Prints a diff: the changed keys, or counts by group if there are many. */
import { escapeControls } from '../../base/text/go-text.ts';
import { withCommas } from '../../base/text/humanize.ts';
import type { ComparedState, DiffReport, DiffSink, KeyDifference } from './diff.ts';
import { type ChangeCounts, CHANGES, type GroupReport } from './group-counts.ts';
import type { KeyEntry } from '../../store/mvcc/key-entry.ts';
import type { CommandCall } from '../../ui/command.ts';
import { writeBuffered } from '../../ui/output.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { keyItems } from '../../ui/key-items.ts';
import { keyText } from '../../ui/key-text.ts';
import { type ListPrinter, openList } from '../../ui/print/list.ts';
import { formatOf } from '../../ui/print/printer.ts';
import type { Item } from '../../ui/report-entry.ts';
import { COLOURS, leaseText, SIGNS, valueChangeItems, valueChangeText } from '../kv/print-value-changes.ts';
import { type Terminal, terminalOf } from '../../ui/terminal.ts';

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

const INDENT = '    ';
const GAP = '  ';

export class DiffText implements DiffForm {
  readonly #paint: Terminal['paint'];

  constructor(environment: Parameters<typeof terminalOf>[0]) {
    this.#paint = terminalOf(environment).paint;
  }

  begin(before: ComparedState, after: ComparedState): void {
    const head = (sign: string, { path, revision }: ComparedState): string =>
      `${this.#paint('bold', `${sign} ${escapeControls(path)}@${revision}`)}\n`;
    writeBuffered(head('---', before) + head('+++', after));
  }

  change({ change, key, before, after, differs, values }: KeyDifference): boolean {
    const leases = differs.includes('lease')
      ? ` (lease ${leaseText(before!.lease)} → ${leaseText(after!.lease)})`
      : '';
    const line = this.#paint(COLOURS[change], `${SIGNS[change]} ${keyText(key)}`);
    return writeBuffered(`${line}${leases}\n${valueChangeText(values ?? [], this.#paint, INDENT)}`);
  }

  groups({ rows, others }: GroupReport): void {
    const all = rows.map((row) => ({ ...row, name: keyText(row.name) || '(in no folder)' }));
    if (others.groupCount > 0) all.push({ ...others, name: `(${withCommas(others.groupCount)} more)` });
    const columns = CHANGES.filter((change) => all.some((row) => row[change] > 0));
    const cells = (row: ChangeCounts): string[] =>
      columns.map((change) => (row[change] > 0 ? `${SIGNS[change]}${withCommas(row[change])}` : ''));
    const widths = columns.map((_, column) => Math.max(...all.map((row) => cells(row)[column]!.length)));
    for (const row of all) {
      const numbers = cells(row).map((cell, column) =>
        this.#paint(COLOURS[columns[column]!], cell.padStart(widths[column]!)),
      );
      writeBuffered(`${[...numbers, row.name].join(GAP)}\n`);
    }
  }

  end({ before, after, same, rewritten, ...counts }: DiffReport): void {
    const changes = CHANGES.filter((change) => counts[change] > 0).map(
      (change) => `${withCommas(counts[change])} ${change}`,
    );
    const again = rewritten > 0 ? ` (${withCommas(rewritten)} of them written again)` : '';
    const parts = [...changes, ...(same > 0 ? [`${withCommas(same)} the same${again}`] : [])];
    writeBuffered(
      `${withCommas(before)} → ${withCommas(after)} keys${parts.length > 0 ? ': ' : ''}${parts.join(', ')}\n`,
    );
  }
}

export class DiffList implements DiffForm {
  readonly #list: ListPrinter;
  /** Whether the changes and the summary are printed together as one document. */
  readonly #isDocument: boolean;
  readonly #options: DiffPrinterOptions;

  constructor(call: Pick<CommandCall, 'flags' | 'style' | 'environment'>, options: DiffPrinterOptions) {
    this.#list = openList(call);
    this.#isDocument = formatOf(call) === 'json';
    this.#options = options;
  }

  begin({ path, revision }: ComparedState, after: ComparedState): void {
    if (!this.#isDocument) return;
    const states = encodeJson({
      before: { path, revision },
      after: { path: after.path, revision: after.revision },
    });
    writeBuffered(`${states.slice(0, -1)},"${this.#options.listing === 'groups' ? 'groups' : 'changes'}":`);
  }

  change({ change, key, before, after, differs, values }: KeyDifference): boolean {
    const sides = (pick: (entry: KeyEntry) => number): string =>
      [before, after].map((entry) => (entry ? pick(entry) : '')).join(' → ');
    return this.#list.add([
      { json: 'change', field: 'Change', column: 'change', value: change },
      ...keyItems(key),
      ...(differs.length > 0 ? [{ json: 'differs', value: differs }] : []),
      { column: 'differs', field: 'Differs', value: differs.join(', ') },
      { column: 'revision', value: sides((entry) => entry.modRevision) },
      { column: 'size', value: sides((entry) => entry.valueSize) },
      ...sideItems('before', before),
      ...sideItems('after', after),
      ...(this.#options.hasValues ? valueChangeItems(values) : []),
    ]);
  }

  groups({ rows, others }: GroupReport): void {
    const all = rows.map((row) => ({ ...row, name: keyText(row.name) }));
    if (others.groupCount > 0) all.push({ ...others, name: `(${others.groupCount} more)` });
    for (const { name, added, removed, changed } of all) {
      const isRead = this.#list.add([
        { json: 'name', field: 'Name', column: this.#options.by, value: name },
        { json: 'added', field: 'Added', column: 'added', value: added },
        { json: 'removed', field: 'Removed', column: 'removed', value: removed },
        { json: 'changed', field: 'Changed', column: 'changed', value: changed },
      ]);
      if (!isRead) return;
    }
  }

  end(report: DiffReport): void {
    this.#list.end();
    if (this.#isDocument) writeBuffered(`,"keys":${encodeJson({ ...report, groups: undefined })}}\n`);
  }
}

/** Returns the report items that describe a key before or after the change. */
function sideItems(side: 'before' | 'after', entry: KeyEntry | undefined): Item[] {
  if (!entry) return [];
  const { createRevision, modRevision, version, lease, valueSize: size } = entry;
  return [
    { json: side, value: { createRevision, modRevision, version, lease, size } },
    { field: `Revision ${side}`, value: modRevision },
    { field: `Size ${side}`, value: size },
    { field: `Lease ${side}`, value: lease },
  ];
}
