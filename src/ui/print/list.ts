/**
 * Streams a list of any length in any output format. The `json` format prints the whole list as one document. The
 * `table` format takes its column widths from the first entries.
 */
import type { CommandCall } from '../command.ts';
import { writeBuffered, writeNotice } from '../output.ts';
import { detectTerminal } from '../terminal.ts';
import { Columns } from './columns.ts';
import { printFields } from './fields.ts';
import { encodeJson } from './json.ts';
import { type Format, chooseFormat } from './printer.ts';
import { toDocument, type ReportEntry, toEntry } from '../report-entry.ts';
import { printSimple } from './simple.ts';
import { type TableLayout, TextTable } from './table.ts';

/** Number of entries buffered to determine a table's column widths. */
const MEASURED_ENTRIES = 1000;

export interface ListPrinter {
  /** Prints an entry. Returns false once stdout is closed. */
  add(entry: ReportEntry): boolean;
  /** Ends the output. */
  end(): void;
}

interface ListOptions {
  /** Whether `simple` prints columns with headings. */
  hasColumns?: boolean;
}

/** Returns a list printer. Throws `usage.format` for an unknown format, so call it before opening the input. */
export function openList(
  call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
  { hasColumns = false }: ListOptions = {},
): ListPrinter {
  const format = chooseFormat(call);
  if (format !== 'simple' || !hasColumns) return PRINTERS[format](call);
  const { width } = detectTerminal(call.environment);
  return new TableList((first) => new Columns(first, width));
}

/**
 * Returns a printer for a short list of members, leases or the like. Its text has headings, and its cells are never
 * truncated. The result of `emptyText` goes to stderr if there is no entry. With `--compat`, the text has the form of etcdctl.
 */
export function openLabeledList(
  call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
  emptyText: () => string,
): ListPrinter {
  if (chooseFormat(call) !== 'simple' || call.style.compat) return openList(call);
  return new TableList(
    (first) => new Columns(first),
    () => writeNotice(emptyText()),
  );
}

/** Returns a printer of items that are their own JSON. `columns` returns an item's cells for `simple` and `table`. */
export function printItems<Listed extends object>(
  list: ListPrinter,
  columns: (item: Listed) => ReportEntry,
): { add(item: Listed): boolean; end(): void } {
  return { add: (item) => list.add([...toEntry(item), ...columns(item)]), end: () => list.end() };
}

type Opener = (call: Pick<CommandCall, 'style' | 'environment'>) => ListPrinter;

const PRINTERS: Record<Format, Opener> = {
  simple: () => linePrinter((entry) => printSimple({ entries: [entry] })),
  fields: () => linePrinter((entry) => printFields({ entries: [entry] })),
  jsonl: () => linePrinter((entry) => `${encodeJson(toDocument(entry))}\n`),
  json: () => new JsonList(),
  table: ({ style, environment }) => {
    const { width } = detectTerminal(environment);
    return new TableList((first) => new TextTable(first, style.shapes, width));
  },
};

function linePrinter(print: (entry: ReportEntry) => string): ListPrinter {
  return { add: (entry) => writeBuffered(print(entry)), end: () => {} };
}

class JsonList implements ListPrinter {
  #before = '[';

  add(entry: ReportEntry): boolean {
    const isRead = writeBuffered(`${this.#before}${encodeJson(toDocument(entry))}`);
    this.#before = ',\n';
    return isRead;
  }

  end(): void {
    writeBuffered(this.#before === '[' ? '[]\n' : ']\n');
  }
}

class TableList implements ListPrinter {
  readonly #layOut: (first: readonly ReportEntry[]) => TableLayout;
  readonly #onEmpty: (() => void) | undefined;
  #waiting: ReportEntry[] = [];
  #table: TableLayout | undefined;

  constructor(layOut: (first: readonly ReportEntry[]) => TableLayout, onEmpty?: () => void) {
    this.#layOut = layOut;
    this.#onEmpty = onEmpty;
  }

  add(entry: ReportEntry): boolean {
    if (this.#table) return writeBuffered(this.#table.row(entry));
    return this.#waiting.push(entry) < MEASURED_ENTRIES || this.#begin();
  }

  #begin(): boolean {
    const table = this.#layOut(this.#waiting);
    this.#table = table;
    const text = table.head() + this.#waiting.map((entry) => table.row(entry)).join('');
    this.#waiting = [];
    return writeBuffered(text);
  }

  /** Finishes the table. An empty list has no headings, because the columns are taken from the entries. */
  end(): void {
    if (!this.#table && this.#waiting.length === 0) return this.#onEmpty?.();
    if (!this.#table) this.#begin();
    writeBuffered(this.#table!.foot());
  }
}
