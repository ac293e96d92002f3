/** Formats the differences between two values. */
import { escapeControls } from '../../base/text/go-text.ts';
import type { ValueChange } from '../../inspect/value-diff/values.ts';
import type { Colour, Terminal } from '../terminal.ts';
import { encodeJson } from './json.ts';
import type { ReportValue } from '../report-entry.ts';

type Paint = Terminal['paint'];

export const SIGNS = { added: '+', removed: '-', changed: '~' } as const;
export const COLOURS = { added: 'green', removed: 'red', changed: 'yellow' } as const satisfies Record<
  string,
  Colour
>;

/** Formats a lease id as etcdctl does. */
export const leaseText = (leaseId: string | null): string => leaseId?.padStart(16, '0') ?? 'none';

/** Maximum length of a value in text output. `json` prints the whole value. */
const SHOWN_MAX = 160;
/** Length of the common text shown before the first difference of two long values. */
const SHARED_SHOWN = 20;

/** Formats changes as lines such as `~ spec.replicas: 2 → 3`, and text changes as `diff -u` hunks. */
export function valueChangeText(changes: readonly ValueChange[], paint: Paint, indent: string): string {
  return changes
    .flatMap((change) => formatChange(change, paint))
    .map((line) => `${indent}${line}\n`)
    .join('');
}

/** Returns the changes on one line, for a table. */
export function valueChangeCell(changes: readonly ValueChange[] = []): string {
  return changes.flatMap((change) => formatChange(change, (_, plain) => plain)).join('; ');
}

function formatChange(change: ValueChange, paint: Paint): string[] {
  if (!('path' in change)) {
    const { beforeSize, afterSize, firstDifference } = change;
    return [
      `${sign('changed', paint)} ${beforeSize} → ${afterSize} bytes, which differ from byte ${firstDifference} on`,
    ];
  }
  const name = change.path === '' ? '' : `${escapeControls(change.path)}: `;
  if ('lines' in change) {
    const lines = change.lines.map((line) =>
      paintLine(line.split('\t').map(escapeControls).join('\t'), paint),
    );
    return change.path === ''
      ? lines
      : [`${sign('changed', paint)} ${name.trimEnd()}`, ...lines.map((line) => `  ${line}`)];
  }
  const { before, after } = change;
  if (before === undefined) return [`${sign('added', paint)} ${name}${cut(formatValue(after!))}`];
  if (after === undefined) return [`${sign('removed', paint)} ${name}${cut(formatValue(before))}`];
  const [old, now] = cutPair(formatValue(before), formatValue(after));
  return [`${sign('changed', paint)} ${name}${paint('red', old)} → ${paint('green', now)}`];
}

const sign = (kind: keyof typeof SIGNS, paint: Paint): string => paint(COLOURS[kind], SIGNS[kind]);

const LINE_COLOURS: Readonly<Record<string, Colour>> = { '+': 'green', '-': 'red', '@': 'cyan' };

function paintLine(line: string, paint: Paint): string {
  const colour = LINE_COLOURS[line[0]!];
  return colour ? paint(colour, line) : line;
}

const formatValue = (value: ReportValue): string => escapeControls(encodeJson(value, { isSpaced: true }));

function cut(text: string, from = 0): string {
  const rest = text.length - from - SHOWN_MAX;
  return `${from > 0 ? '…' : ''}${text.slice(from, from + SHOWN_MAX)}${rest > 0 ? `… (${rest} more)` : ''}`;
}

/** Truncates two long values, starting shortly before their first difference. */
function cutPair(before: string, after: string): [string, string] {
  if (Math.max(before.length, after.length) <= SHOWN_MAX) return [before, after];
  let shared = 0;
  while (shared < before.length && before[shared] === after[shared]) shared++;
  const from = shared < SHOWN_MAX / 2 ? 0 : shared - SHARED_SHOWN;
  return [cut(before, from), cut(after, from)];
}
