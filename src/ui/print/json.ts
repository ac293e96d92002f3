/** Encodes JSON on one line, as Go's `encoding/json` does. Unlike Go, it escapes every character that controls a terminal. */
import { escapeControls } from '../../base/text/go-text.ts';
import { concatenate } from '../../base/text/concatenate.ts';
import { toDocument, type Report, type ReportValue } from '../report-entry.ts';

/** Spacing after commas and colons: none in `encoding/json`, one space in zap's console encoder. */
export interface JsonSpacing {
  isSpaced?: boolean;
}

export function printJson(report: Report): string {
  const values = report.entries.map(toDocument);
  const value = report.isList || values.length !== 1 ? values : values[0]!;
  return `${encodeJson(value)}\n`;
}

/** Formats one JSON line per entry. */
export function printJsonLines(report: Report): string {
  return report.entries.map((entry) => `${encodeJson(toDocument(entry))}\n`).join('');
}

export function encodeJson(value: ReportValue, spacing: JsonSpacing = {}): string {
  if (value === null) return 'null';
  if (typeof value === 'string') return encodeString(value, !spacing.isSpaced);
  if (typeof value !== 'object') return String(value);

  const comma = spacing.isSpaced ? ', ' : ',';
  if (Array.isArray(value)) {
    const items = value.map((item: ReportValue) => encodeJson(item, spacing));
    return `[${concatenate(items, comma)}]`;
  }
  const colon = spacing.isSpaced ? ': ' : ':';
  const fields: string[] = [];
  for (const [key, item] of Object.entries(value)) {
    if (item === undefined) continue;
    fields.push(`${encodeString(key, !spacing.isSpaced)}${colon}${encodeJson(item as ReportValue, spacing)}`);
  }
  return `{${concatenate(fields, comma)}}`;
}

/** Encodes a string. `encoding/json` escapes HTML characters; zap does not. */
function encodeString(text: string, escapesHtml: boolean): string {
  const json = escapeControls(JSON.stringify(text.replace(/\p{Surrogate}/gu, '\ufffd')));
  return escapesHtml ? json.replace(/[<>&]/g, unicodeEscape) : json;
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Returns a copy in which each bigint is a decimal string, because `JSON.stringify` rejects a bigint. */
export function withSafeNumbers<T>(value: T): T {
  const replace = (_: string, item: unknown): unknown => (typeof item === 'bigint' ? String(item) : item);
  return JSON.parse(JSON.stringify(value, replace)) as T;
}
