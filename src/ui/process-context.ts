/**
 * Creates the context of an operation: a logger on stderr, a progress line if stderr is a terminal, and an abort
 * signal. The first Ctrl-C aborts the signal; the second exits immediately. A hangup aborts it only if an output is a
 * terminal, because Node resets the ignored SIGHUP of `nohup` before any script can see it.
 */
import { readFileSync } from 'node:fs';
import { removeAbandonedDirectories } from '../base/fs/temporary-directory.ts';
import { escapeControls } from '../base/text/go-text.ts';
import { type Context, plainContext } from '../context.ts';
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
import { Progress } from './progress.ts';
import type { Style } from './style.ts';
import { zapLog } from './zap-log.ts';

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
  const format = options.flags['log-format'] === 'json' ? 'json' : 'console';
  const log = zapLog({ dialect: 'tool', format, level, caller: options.caller, write: writeError });
  // Under --compat, notices go to the log, as in etcdutl.
  const notice: Context['notice'] = (line, kind) => {
    const isHidden = kind === 'detail' || (quiet && kind === 'routine');
    return options.style.compat || isHidden ? log.info({}, line) : writeNotice(line);
  };
  return plainContext({
    log,
    signal: stopSignal(),
    notice,
    stdout: writeData,
    ...(quiet ? {} : progressOnTerminal()),
  });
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

/** Returns the bytes that this process has read from files and sockets. Only Linux counts them. */
function bytesRead(): number {
  try {
    return Number(/^rchar: (\d+)/.exec(readFileSync('/proc/self/io', 'latin1'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

function progressOnTerminal(): Pick<Context, 'progress' | 'expectPhases' | 'shareTerminal'> {
  if (!isTerminalOutput(STDERR)) return {};
  const progress = new Progress({
    write: writeProgress,
    now: () => performance.now(),
    width: () => process.stderr.columns || 80,
    bytesRead,
  });
  onBeforeText(() => progress.wipe());
  return {
    progress: (label, options) => progress.start(escapeControls(label), options),
    expectPhases: (count) => progress.expect(count),
    shareTerminal: () => progress.shareTerminal(),
  };
}
