/**
 * The logger of all commands. It writes the formats of etcd's zap logger: JSON, or tab-separated columns with time, level,
 * caller, message and fields (etcd v3.6 client/pkg/logutil/zap.go). Scripts parse both.
 */
import { type Logger, pino } from 'pino';
import { escapeControls } from '../base/text/go-text.ts';
import { describeWhere, ToolError } from '../errors.ts';
import { encodeJson } from './print/json.ts';
import type { ReportValue } from './report-entry.ts';

/** The differences between the log of a tool and that of a server. */
const DIALECTS = {
  tool: { timeKey: 'time', now: seconds, scalar: (value: unknown) => value ?? null },
  // etcd logs ids as strings.
  server: {
    timeKey: 'ts',
    now: microseconds,
    scalar: (value: unknown) => (typeof value === 'bigint' ? String(value) : value),
  },
};

export interface ZapOptions {
  dialect: keyof typeof DIALECTS;
  format: 'json' | 'console';
  level: string;
  /** Source of the messages, such as `snapshot/status`. */
  caller: string;
  write: (line: string) => void;
}

/** Returns a logger that passes each line to `write`. */
export function zapLog({ dialect, format, level, caller, write }: ZapOptions): Logger {
  const { timeKey, now, scalar } = DIALECTS[dialect];
  const formatters = {
    level: (label: string) => ({ level: label }),
    log(fields: object): Record<string, unknown> {
      const values = loggable(fields, scalar) as Record<string, ReportValue>;
      // The column is encoded here instead of by pino, to preserve the order of the fields and their 64-bit numbers.
      return format === 'json' ? values : { fields: encodeJson(values, { isSpaced: true }) };
    },
  };
  const writeColumns = (line: string): void => {
    const record = JSON.parse(line) as Record<string, string>;
    const columns = [record[timeKey], record['level'], caller, escapeControls(record['msg']!)];
    if (record['fields'] !== '{}') columns.push(record['fields']);
    write(`${columns.join('\t')}\n`);
  };
  const timestamp = (): string => `,"${timeKey}":"${now()}"`;
  const destination = { write: format === 'json' ? write : writeColumns };
  return pino({ level, base: { caller }, formatters, timestamp, errorKey: 'error' }, destination);
}

/** Converts a field for logging. An error becomes its message and location. */
function loggable(value: unknown, scalar: (value: unknown) => unknown): unknown {
  if (value instanceof Error) return describe(value);
  if (Array.isArray(value)) return value.map((item) => loggable(item, scalar));
  if (typeof value !== 'object' || value === null) return scalar(value);
  const fields = Object.entries(value).map(([key, item]) => [key, loggable(item, scalar)] as const);
  return Object.fromEntries(fields.filter(([, item]) => item !== undefined));
}

function describe(error: Error): string {
  const where = error instanceof ToolError && error.where ? describeWhere(error.where) : '';
  return error.message.includes(where) ? error.message : `${error.message} [${where}]`;
}

/** Returns the current time as `2026-11-21T05:54:09Z`. */
function seconds(): string {
  return `${new Date().toISOString().slice(0, 19)}Z`;
}

/** Returns the current time as `2026-11-21T05:54:09.123456Z`. */
function microseconds(): string {
  const now = performance.timeOrigin + performance.now();
  const micros = Math.floor((now % 1) * 1000);
  return `${new Date(now).toISOString().slice(0, 23)}${String(micros).padStart(3, '0')}Z`;
}
