/** Prints a diff as text: keys marked `+`, `-` or `~`, or groups with their counts. */
import { escapeControls } from '../../bytes/text/go-text.ts';
import { withCommas } from '../../bytes/text/humanize.ts';
import type { ComparedState, DiffReport, KeyDifference } from '../../ops/inspect/diff/diff.ts';
import { CHANGES, type ChangeCounts, type GroupReport } from '../../ops/inspect/diff/group-counts.ts';
import { writeBuffered } from '../output.ts';
import { keyText } from '../print/key-text.ts';
import { COLOURS, leaseText, SIGNS, valueChangeText } from '../print/value-changes.ts';
import { terminalOf, type Terminal } from '../terminal.ts';
import type { DiffForm } from './diff-printer.ts';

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
