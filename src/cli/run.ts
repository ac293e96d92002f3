/** Runs the program once: reads the command line, runs the command, reports errors and returns the exit code. */
import { existsSync } from 'node:fs';
import { trustForReading } from '../base/fs/resolution.ts';
import { DisplayNames } from '../base/text/display-names.ts';
import { render } from '../base/text/render.ts';
import type { ShellText } from '../base/text/shell.ts';
import { ToolError, UsageError } from '../errors.ts';
import { assertNotSecretKey } from '../input/identities.ts';
import { isS3Url, parseS3Url } from '../input/s3/url.ts';
import { toLocalPath, findStreamSource } from '../input/sources.ts';
import { type CommandLine, isSpelledOut, readCommandLine } from './argv.ts';
import { readCompletionRequest } from '../ui/completion.ts';
import type { Command, CommandCall, Ending, Invocation } from '../ui/command.ts';
import {
  COMPARISON_EXIT_CODES,
  describeError,
  type ExitStatus,
  classifyError,
  toExitCode,
} from '../ui/exit.ts';
import { flagText, flagValues } from '../ui/flags.ts';
import { identityFlags, readInputAccess } from '../ui/input-access.ts';
import type { NamedOutput } from '../ui/output-names.ts';
import { endOutput, writeError, writeOut } from '../ui/output.ts';
import { GLOBAL_FLAGS } from '../ui/shared-flags.ts';
import { withOneSpelling } from './spellings.ts';
import { chooseStyle, COMPAT_VARIABLE, isNamedEtcdctl, type Style, createStyle } from '../ui/style.ts';

/** Runs the command and returns its exit code. Never throws. */
export async function run(invocation: Invocation): Promise<number> {
  let style = createStyle(undefined);
  let line: CommandLine | undefined;
  const names = new DisplayNames();
  try {
    const { argv, programPath, environment } = invocation;
    const surroundings = { programPath, variable: environment[COMPAT_VARIABLE] };
    if (isNamedEtcdctl(programPath)) return await runAsCtl(invocation, 'etcdctl');
    const request = readCompletionRequest(argv);
    if (argv[request ? 2 : 0] === 'ctl') return await runAsCtl(invocation, 'etcdkit ctl');
    if (request) {
      const { printCompletions } = await import('./completions.ts');
      await printCompletions(request, chooseStyle(surroundings).program, (argv) =>
        run({ ...invocation, argv }),
      );
      return toExitCode('good', style);
    }
    // Prefixes expand differently under --compat, so the line is read again once the style is known.
    const native = await readCommandLine(argv, 'etcdkit');
    if (native.path[0] === 'ctl') return await runAsCtl(invocation, 'etcdkit ctl');
    style = chooseStyle({ ...surroundings, flag: native.given.get('compat') });
    line = style.compat && !isSpelledOut(native) ? await readCommandLine(argv, style.program) : native;
    // etcdutl ignores the operands of some commands.
    if (style.compat && line.command?.operands.upstream === 'ignore' && line.given.has('data-dir'))
      line = { ...line, operands: [] };
    line = withOneSpelling(line);
    return await runCommand(line, { style, environment, names });
  } catch (caught) {
    const thrown = unwrapSuppressed(caught);
    const native = style.compat ? undefined : line;
    const advised =
      native && thrown instanceof ToolError
        ? await (await import('./line-hints.ts')).offerOtherLine(thrown, native)
        : thrown;
    const error = render(advised, { names, inputFlags: line && listInputFlags(line) });
    if (native) await reportAsJson(error, native);
    writeError(describeError(error, style, { isVerbose: line?.given.get('log-level') === 'debug' }));
    if (!style.compat) suggestHelp(error, line);
    if (style.compat && line) await repeatAsCobra(error, line, style);
    return chooseExitCode(classifyError(error), style, { command: line?.command, error });
  }
}

function listInputFlags({ flags }: CommandLine): ShellText {
  return identityFlags(flags.filter(({ name }) => name === 'identity').map(({ value }) => value));
}

/** Passes the command line to `ctl`, without the word that selected it. */
async function runAsCtl(invocation: Invocation, program: 'etcdctl' | 'etcdkit ctl'): Promise<number> {
  const at = program === 'etcdctl' ? -1 : invocation.argv.findIndex((word) => /^ctl?$/.test(word));
  const { runCtl } = await import('../commands/ctl/run.ts');
  return runCtl({ ...invocation, argv: invocation.argv.filter((_, index) => index !== at), run }, program);
}

async function runCommand(
  line: CommandLine,
  { style, environment, names }: Pick<CommandCall, 'style' | 'environment'> & { names: DisplayNames },
): Promise<number> {
  // For an unknown subcommand, etcdutl prints the help of the parent command instead of an error.
  const isUnknownVerb = line.problem?.code === 'usage.command' && line.path.length > 0;
  if (line.problem && !(style.compat && isUnknownVerb)) throw line.problem;
  const { command } = line;
  if (command === undefined || line.wantsHelp) {
    await printHelp(line, style);
    return toExitCode('good', style);
  }

  const flags: CommandCall['flags'] = flagValues({ ...GLOBAL_FLAGS, ...command.flags }, line.flags);
  checkOperands(command, line.operands, style);
  checkStreams(command, line.operands);
  if (command.operands.areKeys) checkKeys(line.operands.slice(1));
  checkRequired(command, line);
  let context: ReturnType<CommandCall['context']> | undefined;
  const call: CommandCall = {
    operands: line.operands,
    flags,
    given: line.given,
    line,
    inputFlags: listInputFlags(line),
    environment,
    style,
    context: () => (context ??= openContext(command, call, names)),
  };
  const start = async (): Promise<Ending | void> => {
    const [operand] = line.operands;
    const path = command.isHashed && operand !== undefined ? toLocalPath(operand) : undefined;
    if (path !== undefined) (await import('../base/hash/sha256.ts')).prepareSha256(path);
    return command.run(call);
  };
  const outputs = listOutputs(command, flags);
  const given = Object.entries(flags).filter(([name]) => line.flags.some((flag) => flag.name === name));
  const words = [...line.operands, ...given.flatMap(([, value]) => value)].filter(
    (word) => typeof word === 'string',
  );
  checkUtf8(words);
  using _ = trustForReading(words);
  const ending = await (outputs.length === 0
    ? start()
    : (await import('../ui/output-names.ts')).withOutputs(outputs, line.operands, start));
  endOutput();
  return typeof ending === 'number' ? ending : chooseExitCode(ending ?? 'good', style, { command });
}

/** Throws `usage` if the line did not ask for help, so that a script does not take it for a success. */
async function printHelp(line: CommandLine, style: Style): Promise<void> {
  const text =
    line.path.length === 0 && !style.compat
      ? (await import('./overview.ts')).overviewText()
      : await (await import('./help.ts')).helpText(line, style.program);
  if (line.wantsHelp || style.compat) return writeOut(text);
  writeError(`${text}\n`);
  throw new UsageError('usage', `${[style.program, ...line.path].join(' ')} needs a command`);
}

function listOutputs(command: Command, values: Readonly<Record<string, unknown>>): NamedOutput[] {
  return Object.entries(command.flags).flatMap(([flag, { writes: kind }]) => {
    const name = values[flag];
    return kind && typeof name === 'string'
      ? [{ name, kind, label: `${command.name} ${flagText(flag)}` }]
      : [];
  });
}

function chooseExitCode(
  ending: ExitStatus,
  style: Style,
  { command, error }: { command: Command | undefined; error?: unknown },
): number {
  return command?.isComparison ? COMPARISON_EXIT_CODES[ending] : toExitCode(ending, style, error);
}

async function openContext(
  command: Command,
  call: CommandCall,
  names: DisplayNames,
): ReturnType<CommandCall['context']> {
  const { makeContext } = await import('../ui/process-context.ts');
  const access = readInputAccess(call);
  return {
    ...makeContext({ ...call, caller: command.name.replace(' ', '/') }),
    ...access,
    names,
    environment: call.environment,
    inputs: new Map(),
  };
}

function checkOperands(command: Command, operands: readonly string[], style: Style): void {
  const { min, max, upstream } = command.operands;
  if (operands.length >= min && operands.length <= max) return;
  if (style.compat && upstream === 'ignore') return;
  const message = `${command.name} ${countText(min, max)}`;
  if (upstream === 'own') throw new UsageError('usage.arguments', message);
  throw new UsageError('usage', message, { upstream: `accepts ${max} arg(s), received ${operands.length}` });
}

/** Rejects an invalid URL, and a stream that is named twice, because it can be read only once. */
function checkStreams(command: Command, operands: readonly string[]): void {
  // An invalid URL may hold a password, so it is rejected before any output can repeat it.
  for (const operand of command.operands.areKeys ? operands.slice(0, 1) : operands)
    if (isS3Url(operand)) parseS3Url(operand);
  if (!command.operands.areInputs) return;
  for (const [index, operand] of operands.entries()) {
    assertNotSecretKey(operand);
    const stream = findStreamSource(operand);
    if (stream?.label && operands.indexOf(operand) < index)
      throw new UsageError(
        'usage.arguments',
        `${operand} is given twice, but ${stream.label} can be read only once`,
      );
  }
}

/** Node replaces bytes that are not UTF-8 with U+FFFD, so an argument with that character may name another key. */
function checkKeys(keys: readonly string[]): void {
  if (!keys.some((key) => key.includes('\ufffd'))) return;
  throw new UsageError('usage', 'a key in an argument must be UTF-8, without U+FFFD', {
    hint: 'select the key by a prefix that ends before that character',
  });
}

/** Rejects any other value with that character, unless it is the path of a file. */
function checkUtf8(values: readonly string[]): void {
  if (values.some((value) => value.includes('\ufffd') && !existsSync(value)))
    throw new UsageError('usage', 'an argument must be UTF-8, without U+FFFD');
}

function countText(min: number, max: number): string {
  if (max === 0) return 'takes no arguments';
  if (min === 0 && max === 1) return 'takes at most one argument';
  if (min === 1 && max === 1) return 'requires exactly one argument';
  if (min === max) return `requires exactly ${min} arguments`;
  if (max === Infinity) return `requires at least ${min === 1 ? 'one argument' : `${min} arguments`}`;
  return `requires ${min} to ${max} arguments`;
}

function checkRequired(command: Command, line: CommandLine): void {
  const missing = (command.required ?? []).filter((name) => !line.given.has(name)).sort();
  if (missing.length === 0) return;
  const quoted = missing.map((name) => JSON.stringify(name)).join(', ');
  throw new UsageError('usage', `${command.name} needs ${missing.map(flagText).join(' and ')}`, {
    upstream: `required flag(s) ${quoted} not set`,
  });
}

async function reportAsJson(error: unknown, line: CommandLine): Promise<void> {
  const { writeJsonFailure } = await import('./failure.ts');
  try {
    await writeJsonFailure(error, line);
  } catch {
    // stdout is not writable, and stderr still receives the error.
  }
}

function suggestHelp(error: unknown, line: CommandLine | undefined): void {
  if (!(error instanceof UsageError) || error.hint) return;
  writeError(`  hint: run ${['etcdkit', ...(line?.path ?? []), flagText('help')].join(' ')}\n`);
}

/** Prints the usage text and repeats the error message, as etcdutl does for errors that cobra detects. */
async function repeatAsCobra(error: unknown, line: CommandLine, style: Style): Promise<void> {
  if (!(error instanceof UsageError)) return;
  if (error.code === 'usage.command') writeError(`Run '${style.program} ${flagText('help')}' for usage.\n`);
  else if (error.code === 'usage') {
    const { helpText } = await import('./help.ts');
    writeError(`${await helpText(line, style.program)}\n`);
  } else return;
  writeError(describeError(error, style));
}

/** Returns the error that ended the work, if disposing of a resource has failed after it. */
function unwrapSuppressed(error: unknown): unknown {
  return error instanceof Error && 'suppressed' in error ? unwrapSuppressed(error.suppressed) : error;
}
