/** Prints the history of keys: one line per version, marked as in a diff. */
import type { HistoryEvent } from './history.ts';
import type { CommandCall } from '../../ui/command.ts';
import { writeBuffered } from '../../ui/output.ts';
import { keyItems } from '../../ui/key-items.ts';
import { keyText } from '../../ui/key-text.ts';
import { type ListPrinter, openList } from '../../ui/print/list.ts';
import { formatOf } from '../../ui/print/printer.ts';
import type { Item } from '../../ui/report-entry.ts';
import { COLOURS, leaseText, SIGNS, valueChangeItems, valueChangeText } from './print-value-changes.ts';
import { terminalOf } from '../../ui/terminal.ts';

const CHANGE_OF = { create: 'added', update: 'changed', delete: 'removed' } as const;
const REVISION_WIDTH = 8;
const INDENT = ' '.repeat(REVISION_WIDTH + 3);

export interface HistoryPrinter {
  /** Prints an event. Returns false once stdout is closed. */
  add(event: HistoryEvent): boolean;
  end(): void;
}

/** Returns the printer for the requested format. Throws `usage.format` for an unknown format. */
export function openHistory(
  call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
  options: { hasDiff: boolean },
): HistoryPrinter {
  if (formatOf(call) !== 'simple') return entriesTo(openList(call), options);
  const { paint } = terminalOf(call.environment);
  return {
    add(event) {
      const change = CHANGE_OF[event.operation];
      const line = paint(COLOURS[change], `${SIGNS[change]} ${keyText(event.key)}`);
      const text = `${String(event.revision).padStart(REVISION_WIDTH)} ${line}${paint('dim', detailsOf(event))}\n`;
      const values = event.operation === 'delete' ? [] : (event.values ?? []);
      return writeBuffered(text + valueChangeText(values, paint, INDENT));
    },
    end: () => {},
  };
}

function detailsOf(event: HistoryEvent): string {
  if (event.operation === 'delete') return '';
  const { version, size, lease, compactedVersions } = event;
  const parts = [`version ${version}`, `size ${size}`];
  if (lease !== 0n) parts.push(`lease ${leaseText(lease)}`);
  if (compactedVersions > 0) parts.push('earlier versions were compacted');
  return `  ${parts.join(', ')}`;
}

function entriesTo(list: ListPrinter, { hasDiff }: { hasDiff: boolean }): HistoryPrinter {
  return {
    add: (event) => list.add([...itemsOf(event), ...(hasDiff ? valueItemsOf(event) : [])]),
    end: () => list.end(),
  };
}

const valueItemsOf = (event: HistoryEvent): Item[] =>
  valueChangeItems(event.operation === 'delete' ? undefined : event.values);

function itemsOf(event: HistoryEvent): Item[] {
  const { revision, sub, operation, key } = event;
  const items: Item[] = [
    { json: 'revision', field: 'Revision', column: 'revision', value: revision },
    { json: 'sub', field: 'Sub', value: sub },
    { json: 'operation', field: 'Operation', column: 'operation', value: operation },
    ...keyItems(key),
  ];
  if (event.operation === 'delete')
    return [...items, ...['version', 'size', 'lease'].map((column) => ({ column, value: '' }))];
  const { createRevision, version, size, lease, compactedVersions } = event;
  return [
    ...items,
    { json: 'createRevision', field: 'Create revision', value: createRevision },
    { json: 'version', field: 'Version', column: 'version', value: version },
    { json: 'size', field: 'Size', column: 'size', value: size },
    {
      json: 'lease',
      field: 'Lease',
      column: 'lease',
      value: lease,
      cell: lease === 0n ? '' : leaseText(lease),
    },
    ...(compactedVersions > 0
      ? [{ json: 'compactedVersions', field: 'Compacted versions', value: compactedVersions }]
      : []),
  ];
}
