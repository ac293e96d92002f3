/** The environment of an operation: logger, disk, keys, cancellation and progress. All else is passed as options. */
import { type Disk, realDisk } from './base/fs/disk.ts';
import { DisplayNames } from './base/text/display-names.ts';
import { render } from './base/text/render.ts';
import type { ShellText } from './base/text/shell.ts';
import type { ProgressSink } from './base/work/pacer.ts';
import type { ToolError } from './errors.ts';
import type { AgeIdentity } from './format/archive/archive.ts';

/** The subset of pino's logger interface that operations use. */
export interface Log {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

/** The facts that explain a failure of an input. They outlive its temporary files. */
export interface InputRecord {
  /** The operand, or the backup that was chosen for a folder of backups. */
  path: string;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** Whether the path existed when it was opened. If it is gone since, it was a temporary copy. */
  wasThere?: boolean;
  /** The fault of an unpacked file as a whole. */
  cause?: ToolError | undefined;
}

export interface Context {
  log: Log;
  disk: Disk;
  /** The names of inputs that were unpacked to temporary paths. */
  names: DisplayNames;
  /** The variables that may supply settings. Empty for a library function. */
  environment: Readonly<Record<string, string | undefined>>;
  /** Aborted on Ctrl-C; operations then clean up and throw `interrupted`. */
  signal?: AbortSignal;
  /** Starts a phase, and returns a sink for its done and total amounts. A preparation, such as a download, counts bytes and is not a phase. */
  progress?: (label: string, options?: { isPreparation: boolean }) => ProgressSink;
  /** Receives the number of phases before the first one starts, if there are several. */
  expectPhases?: (count: number) => void;
  /** Called before the start of a program that may prompt on the terminal. */
  shareTerminal?: () => void;
  /**
   * Receives a line for the operator. A `routine` line says what was chosen, and `--quiet` omits it. A `detail` only
   * accounts for the work, and the program shows it with `--log-level info`.
   */
  notice?: (line: string, kind?: 'routine' | 'detail') => void;
  /** Receives the content of an output named `-`. It must use the bytes before it returns, or throw. */
  stdout?: (bytes: Uint8Array) => void;
  /** Wraps the bytes of each input that is a stream or an object in S3. */
  tapStream?: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;
  /** Secret keys of age, `AGE-SECRET-KEY-…`, for encrypted inputs. */
  identities?: readonly AgeIdentity[] | undefined;
  /** The flags that a suggested command needs to read the same input, each with a leading space. */
  inputFlags?: ShellText | undefined;
  /** Longest silence of S3 (30 seconds by default) or of a member's backup (5 minutes) in milliseconds, or 0 for no limit. */
  networkTimeoutMs?: number | undefined;
  /** The inputs that this call has opened, by operand. Only `input/input.ts` adds to it. */
  inputs?: Map<string, InputRecord>;
  /** The archives and streams that are already unpacked, by operand. Only `sharingInputs` sets it. */
  unpacked?: Map<string, Promise<Disposable>>;
}

const silent = (): void => {};

/** Returns a context that uses the real disk and has no logging or progress reporting. */
export function plainContext(over: Partial<Context> = {}): Context {
  const log = { debug: silent, info: silent, warn: silent };
  return { log, disk: realDisk(), names: new DisplayNames(), environment: {}, ...over };
}

/** Returns a context that renders its log, its progress labels and its notices. */
export function renderingContext(context: Context): Context {
  const { log, progress, notice } = context;
  const at = (level: keyof Log) => (fields: object, message: string) =>
    log[level](render(fields, context), render(message, context));
  return {
    ...context,
    log: { debug: at('debug'), info: at('info'), warn: at('warn') },
    ...(progress && { progress: (label, options) => progress(render(label, context), options) }),
    ...(notice && { notice: (line, kind) => notice(render(line, context), kind) }),
  };
}

/** Shows a progress line with a running clock, until the next phase or output. */
export function showWait({ progress }: Pick<Context, 'progress'>, label: string): void {
  progress?.(label, { isPreparation: true })(0, 0);
}
