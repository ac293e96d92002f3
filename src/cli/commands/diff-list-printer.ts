/** Prints a diff as a table or as JSON, with one entry per key or group of keys. */
import type { ComparedState, DiffReport, KeyDifference } from '../../ops/inspect/diff/diff.ts';
import type { GroupReport } from '../../ops/inspect/diff/group-counts.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import type { CommandCall } from '../command.ts';
import { writeBuffered } from '../output.ts';
import { encodeJson } from '../print/json.ts';
import { keyItems } from '../print/key-items.ts';
import { keyText } from '../print/key-text.ts';
import { type ListPrinter, openList } from '../print/list.ts';
import { formatOf } from '../print/printer.ts';
import type { Item } from '../print/report.ts';
import { valueChangeItems } from '../print/value-changes.ts';
import type { DiffForm, DiffPrinterOptions } from './diff-printer.ts';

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
