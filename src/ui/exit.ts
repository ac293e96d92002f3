/**
 * Defines exit codes and formats errors. Under --compat, etcdutl's codes apply: 4 for a bad output format, 128 for its
 * own argument errors, and 1 for other failures (etcd v3.6 `pkg/cobrautl/error.go`).
 */
import { escapeControls } from '../base/text/go-text.ts';
import { render } from '../base/text/render.ts';
import {
  CorruptError,
  describeWhere,
  type ErrorCode,
  RefusedError,
  ToolError,
  UnsupportedError,
  UsageError,
  type Where,
} from '../errors.ts';
import { hintSteps } from '../base/text/step.ts';
import { flagText } from './flags.ts';
import { shortNames } from './print/short-paths.ts';
import { hintLines, wrapped } from './print/text.ts';
import type { Style } from './style.ts';

/** Exit codes by outcome. */
export const EXIT_CODES = {
  good: 0,
  /** Used only by commands that compare; see {@link COMPARISON_EXIT_CODES}. */
  different: 1,
  failed: 1,
  usage: 2,
  damage: 3,
  refused: 4,
  unsupported: 5,
  interrupted: 130,
} as const;

export type ExitStatus = keyof typeof EXIT_CODES;

/** Exit codes of commands that compare. As in diff(1), 1 means a difference and 2 a failure. */
export const COMPARISON_EXIT_CODES: Readonly<Record<ExitStatus, number>> = { ...EXIT_CODES, failed: 2 };

const UPSTREAM_EXIT_CODES: Record<ExitStatus, number> = {
  good: 0,
  different: 1,
  failed: 1,
  usage: 1,
  damage: 1,
  refused: 1,
  unsupported: 1,
  interrupted: 130,
};

/** etcdutl's exit codes that depend on the error code instead of the outcome. */
const UPSTREAM_BY_CODE: Partial<Record<ErrorCode, number>> = {
  'usage.format': 4,
  'usage.arguments': 128,
};

export function classifyError(error: unknown): ExitStatus {
  if (error instanceof UsageError) return 'usage';
  if (error instanceof CorruptError) return 'damage';
  if (error instanceof RefusedError) return 'refused';
  if (error instanceof UnsupportedError) return 'unsupported';
  return isInterruption(error) ? 'interrupted' : 'failed';
}

export function toExitCode(ending: ExitStatus, style: Style, error?: unknown): number {
  if (!style.compat) return EXIT_CODES[ending];
  const byCode = error instanceof ToolError ? UPSTREAM_BY_CODE[error.code] : undefined;
  return byCode ?? UPSTREAM_EXIT_CODES[ending];
}

function isInterruption(error: unknown): boolean {
  if (error instanceof ToolError) return error.code === 'interrupted';
  return error instanceof Error && error.name === 'AbortError';
}

/** Returns the fields of any thrown value that a script receives. */
export function describeFailure(error: unknown): {
  code: ErrorCode;
  message: string;
  where?: Where | undefined;
  hint?: string | undefined;
} {
  if (!(error instanceof ToolError))
    return { code: isInterruption(error) ? 'interrupted' : 'unexpected', message: thrownMessage(error) };
  return error;
}

/**
 * Formats an error for stderr. Native output adds the location and hints. Only unexpected errors have a stack trace,
 * and only if `isVerbose` is set. Scripts match the messages of etcd and etcdctl, so those are not wrapped.
 */
export function describeError(
  error: unknown,
  style: Style,
  { isVerbose = false, isWrapped = !style.isEtcd } = {},
): string {
  if (!(error instanceof ToolError)) {
    if (isInterruption(error)) return 'Error: interrupted\n';
    return describeDefect(error, isVerbose);
  }
  if (style.compat) return `Error: ${error.upstream ?? error.message}\n`;

  const { message, where: place = {} } = error;
  const where = describeWhere(place);
  const names = shortNames(place.file !== undefined && message.includes(place.file) ? [place.file] : []);
  return [
    isWrapped ? wrapped('Error: ', message) : `Error: ${escapeControls(message)}\n`,
    where === '' || message.includes(where) ? '' : `  at: ${escapeControls(render(where, { names }))}\n`,
    hintLines(hintSteps(error)),
    ...(isVerbose ? describeCauses(error.cause) : []).map((line) => `${escapeControls(line)}\n`),
  ].join('');
}

function describeDefect(error: unknown, isVerbose: boolean): string {
  const message = thrownMessage(error);
  const lines = [`Error: unexpected: ${message}`];
  if (isVerbose && error instanceof Error) {
    lines.push('  this is a defect in etcdkit', error.stack ?? '', ...describeCauses(error.cause));
  } else lines.push(`  this is a defect in etcdkit; ${flagText('log-level')} debug shows where`);
  return `${lines.join('\n')}\n`;
}

function describeCauses(cause: unknown): string[] {
  const lines: string[] = [];
  for (
    let at = cause;
    at !== undefined && lines.length < 10;
    at = at instanceof Error ? at.cause : undefined
  ) {
    lines.push(`  caused by: ${thrownMessage(at)}`);
  }
  return lines;
}

/** Returns the message of any thrown value. */
function thrownMessage(thrown: unknown): string {
  if (thrown instanceof Error) return thrown.message;
  return typeof thrown === 'string' ? thrown : (JSON.stringify(thrown) ?? typeof thrown);
}

/** Sets the code that the process exits with once the event loop is empty. */
export function endWith(code: number): void {
  process.exitCode = code;
}

/** Exits immediately, even if the event loop has pending work. */
export function endNow(code: number): never {
  process.exit(code);
}
