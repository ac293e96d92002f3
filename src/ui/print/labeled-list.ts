/** Prints the lists of members, leases, alarms and metadata. */
import type { CommandCall } from '../command.ts';
import type { ItemPrinter } from '../operation.ts';
import type { DamageReport } from './damage.ts';
import { openLabeledList, printItems } from './list.ts';
import type { ReportEntry } from '../report-entry.ts';

/**
 * Returns the `printer` of a listing. `noun` names one item. `goEntry` returns the columns of an item, and the names and
 * values that it has with `--compat`.
 */
export function labeledPrinter<Listed extends object>(noun: string, goEntry: (item: Listed) => ReportEntry) {
  return (call: CommandCall, damage: DamageReport): ItemPrinter<Listed> => {
    const list = openLabeledList(call, () => damage.describeNone(noun, call.operands[0]!));
    if (call.style.compat) return { add: (item) => list.add(goEntry(item)), end: () => list.end() };
    return printItems(list, (item: Listed) =>
      goEntry(item).map(({ json: _json, field: _field, ...cell }) => cell),
    );
  };
}
