/** Formats the table of members in a report. */
import { escapeControls } from '../../base/text/go-text.ts';
import { LABEL_WIDTH, wrapped } from './text.ts';

/** A longer name would push the state out of the line. */
const NAME_LENGTH_MAX = 40;

interface Member {
  name: string;
  local: boolean;
  state: string;
  problem: string | null;
}

export type MemberColumn<Row> = [heading: string, cell: (row: Row) => string | number | null];

/** Returns one line for each member: its name, its state, the columns `more`, and its problem. */
export function membersTable<Row extends Member>(
  members: readonly Row[],
  more: ReadonlyArray<MemberColumn<Row>>,
  labelWidth = LABEL_WIDTH,
): string {
  const columns: Array<MemberColumn<Row>> = [
    ['name', ({ name, local }) => `${name.slice(0, NAME_LENGTH_MAX)}${local ? ' (here)' : ''}`],
    ['state', ({ state }) => state],
    ...more,
  ];
  const cells = columns.map(([heading, cell]) => [
    heading,
    ...members.map((row) => escapeControls(String(cell(row) ?? '-'))),
  ]);
  const widths = cells.map((column) => Math.max(...column.map(({ length }) => length)) + 2);
  const problems = [null, ...members.map(({ problem }) => problem)];
  const lines = problems.map((problem, row) => {
    const label = `  ${row === 0 ? 'members' : ''}`.padEnd(labelWidth);
    const start = label + cells.map((column, at) => column[row]!.padEnd(widths[at]!)).join('');
    return problem === null ? `${start.trimEnd()}\n` : wrapped(start, problem, labelWidth + 2);
  });
  return lines.join('');
}
