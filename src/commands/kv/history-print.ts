/** Prints the history of keys: one line per version, marked as in a diff. */
import { escapeControls } from '../../base/text/go-text.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { ItemPrinter } from '../../ui/operation.ts';
import { writeBuffered, writeError } from '../../ui/output.ts';
import { openList } from '../../ui/print/list.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { type ReportEntry, toEntry } from '../../ui/report-entry.ts';
import { type Terminal, detectTerminal } from '../../ui/terminal.ts';
import type { HistoryEvent, HistorySummary, KvHistoryItem } from './history.ts';
import { COLOURS, leaseText, SIGNS, valueChangeCell, valueChangeText } from '../../ui/print/value-changes.ts';
import { valueChangesJson } from '../../ui/value-change-json.ts';

const CHANGES = { create: 'added', update: 'changed', delete: 'removed' } as const;
const REVISION_WIDTH = 8;
const INDENT = ' '.repeat(REVISION_WIDTH + 3);

export function toHistoryItem(event: HistoryEvent): KvHistoryItem {
  return { ...event, values: valueChangesJson(event.values) };
}

/** Returns the printer for the requested format. Throws `usage.format` for an unknown format. */
export function openHistory(
  call: CommandCall & { flags: { diff: boolean } },
): ItemPrinter<HistoryEvent, HistorySummary> {
  const list = chooseFormat(call) === 'simple' ? undefined : openList(call);
  const { paint } = detectTerminal(call.environment);
  return {
    add: (event) =>
      list ? list.add(describeEvent(event, call.flags)) : writeBuffered(eventText(event, paint)),
    end({ eventCount, compactRevision }) {
      list?.end();
      if (eventCount > 0) return;
      const lost = `; a key that was deleted before revision ${compactRevision} is no longer in the history`;
      writeError(`the input has no such key${compactRevision > 0 ? lost : ''}\n`);
    },
  };
}

function eventText(event: HistoryEvent, paint: Terminal['paint']): string {
  const change = CHANGES[event.operation];
  const revision = String(event.revision).padStart(REVISION_WIDTH);
  const key = paint(COLOURS[change], `${SIGNS[change]} ${escapeControls(event.key)}`);
  const values = valueChangeText(event.values ?? [], paint, INDENT);
  return `${revision} ${key}${paint('dim', detailText(event))}\n${values}`;
}

function detailText({ operation, version, sizeBytes, leaseId, compactedVersionCount }: HistoryEvent): string {
  if (operation === 'delete') return '';
  const parts = [`version ${version}`, `size ${sizeBytes}`];
  if (leaseId !== null) parts.push(`lease ${leaseText(leaseId)}`);
  if (compactedVersionCount) parts.push('earlier versions were compacted');
  return `  ${parts.join(', ')}`;
}

function describeEvent(event: HistoryEvent, { diff }: { diff: boolean }): ReportEntry {
  return [
    ...toEntry(toHistoryItem(event)),
    { column: 'revision', value: event.revision },
    { column: 'operation', value: event.operation },
    { column: 'key', value: event.key },
    { column: 'version', value: event.version ?? '' },
    { column: 'size', value: event.sizeBytes ?? '' },
    { column: 'lease', value: event.leaseId === null ? '' : leaseText(event.leaseId) },
    ...(diff ? [{ column: 'values', value: valueChangeCell(event.values) }] : []),
  ];
}
