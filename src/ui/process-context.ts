/**
 * Creates the context of an operation: a pino logger on stderr, a progress line if stderr is a terminal, and an abort
 * signal. The first Ctrl-C aborts the signal; the second exits immediately. A hangup aborts it only if an output is a
 * terminal, because Node resets the ignored SIGHUP of `nohup` before any script can see it.
 */
import { pino } from 'pino';
import { removeAbandonedDirectories } from '../base/fs/temporary-directory.ts';
import { escapeControls } from '../base/text/go-text.ts';
import { type Context, type Log, plainContext } from '../context.ts';
import type { CommandCall } from './command.ts';
import { endNow, EXIT_CODES } from './exit.ts';
import {
  ignoreLostTerminal,
  isTerminalOutput,
  onBeforeText,
  writeData,
  writeError,
  writeNotice,
  writeProgress,
} from './output.ts';
import { encodeJson } from './print/json.ts';
import type { ReportValue } from './report-entry.ts';
import { Progress } from './progress.ts';
import type { Style } from './style.ts';

const STDOUT = 1;
const STDERR = 2;

let isHangupIgnored = false;

export interface ContextOptions {
  flags: Pick<CommandCall['flags'], 'log-level' | 'log-format' | 'quiet'>;
  style: Style;
  /** Source of the log messages, such as `snapshot/status`. */
  caller: string;
}

export function makeContext(options: ContextOptions): Context {
  removeAbandonedDirectories();
  const { quiet } = options.flags;
  const level = options.flags['log-level'] ?? (options.style.compat && !quiet ? 'info' : 'warn');
  const logOptions = { level, caller: options.caller };
  const log = options.flags['log-format'] === 'json' ? jsonLog(logOptions) : consoleLog(logOptions);
  // Under --compat, notices go to the log, as in etcdutl.
  const notice: Context['notice'] = (line, kind) =>
    options.style.compat || (quiet && kind === 'routine') ? log.info({}, line) : writeNotice(line);
  return plainContext({
    log,
    signal: stopSignal(),
    notice,
    stdout: writeData,
    ...(quiet ? {} : progressOnTerminal()),
  });
}

interface LogOptions {
  level: string;
  caller: string;
  write?: (line: string) => void;
}

const TIME = { timestamp: (): string => `,"time":"${rfc3339(new Date())}"` };

export function jsonLog({ level, caller, write = writeError }: LogOptions): Log {
  const formatters = { level: (label: string) => ({ level: label }) };
  return pino({ level, base: { caller }, formatters, ...TIME }, { write });
}

/**
 * Returns a logger with the tab-separated columns of zap's console encoder: time, level, caller, message and fields.
 * etcdutl uses this format, and scripts parse it.
 */
export function consoleLog({ level, caller, write = writeError }: LogOptions): Log {
  const formatters = {
    level: (label: string) => ({ level: label }),
    // The fields are encoded here instead of by pino, to preserve their order and their 64-bit numbers.
    log: (fields: object) => ({ fields: encodeJson(loggable(fields), { isSpaced: true }) }),
  };
  const destination = {
    write(line: string): void {
      const record = JSON.parse(line) as { level: string; time: string; msg: string; fields?: string };
      const columns = [record.time, record.level, caller, escapeControls(record.msg)];
      if (record.fields !== undefined && record.fields !== '{}') columns.push(record.fields);
      write(`${columns.join('\t')}\n`);
    },
  };
  return pino({ level, base: null, formatters, ...TIME }, destination);
}

function loggable(value: unknown): ReportValue {
  if (value instanceof Error) return value.message;
  if (Array.isArray(value)) return value.map(loggable);
  if (typeof value === 'object' && value !== null) {
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, loggable(item)]));
  }
  return typeof value === 'undefined' ? null : (value as ReportValue);
}

/** Formats a time as `2026-11-21T05:54:09Z`. */
function rfc3339(time: Date): string {
  return `${time.toISOString().slice(0, 19)}Z`;
}

function stopSignal(): AbortSignal {
  const controller = new AbortController();
  const stop = (): void => {
    if (controller.signal.aborted) endNow(EXIT_CODES.interrupted);
    controller.abort();
  };
  // This is decided now, because a descriptor is no longer a terminal after the hangup.
  isHangupIgnored = !isTerminalOutput(STDOUT) && !isTerminalOutput(STDERR);
  // One lost terminal can send two hangups, from the shell and from the kernel, so a hangup never exits immediately.
  const hangUp = (): void => {
    if (!isHangupIgnored) controller.abort();
  };
  process.on('SIGINT', stop).on('SIGTERM', stop).on('SIGHUP', hangUp);
  return controller.signal;
}

/** Lets the command run to its end, with its normal exit code, even if its terminal is lost. */
export function ignoreHangup(): void {
  isHangupIgnored = true;
  ignoreLostTerminal();
}

function progressOnTerminal(): Pick<Context, 'progress' | 'expectPhases'> {
  if (!isTerminalOutput(STDERR)) return {};
  const progress = new Progress({
    write: writeProgress,
    now: () => performance.now(),
    width: () => process.stderr.columns || 80,
  });
  onBeforeText(() => progress.wipe());
  return {
    progress: (label, options) => progress.start(escapeControls(label), options),
    expectPhases: (count) => progress.expect(count),
  };
}
