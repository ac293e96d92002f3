/** Applies the names of a command's outputs before the command runs. */
import { fstatSync, statSync } from 'node:fs';
import { isFile } from '../base/fs/directory.ts';
import { UsageError } from '../errors.ts';
import { assertOutputName, detectOutputForm, type OutputKind } from '../output/name.ts';
import { isTerminalOutput, withStdoutReserved } from './output.ts';

const STDOUT = 1;
const STDERR = 2;

export interface NamedOutput {
  name: string;
  kind: OutputKind;
  /** The command and flag, for messages. */
  label: string;
}

/**
 * Throws `UsageError` for a name that its output cannot follow, and otherwise calls `run`. If an output is standard
 * output, the report of `run` goes to standard error.
 */
export function withOutputs<T>(
  outputs: readonly NamedOutput[],
  operands: readonly string[],
  run: () => Promise<T>,
): Promise<T> {
  for (const { name, kind, label } of outputs) assertOutputName(name, kind, label);
  const piped = outputs.find(({ name }) => detectOutputForm(name) === 'stdout');
  if (!piped) return run();
  if (isTerminalOutput(STDOUT)) {
    throw new UsageError('usage.arguments', `${piped.label} cannot write to a terminal`, {
      hint: 'send stdout to a file or a program, or give a path',
    });
  }
  if (isSharedWithStderr()) {
    throw new UsageError('usage.arguments', `${piped.label} cannot write to stdout: stderr goes there too`, {
      hint: 'remove 2>&1, which would mix the report into the data',
    });
  }
  const input = operands.find((operand) => operand !== piped.name && isStdout(operand));
  if (input !== undefined) {
    throw new UsageError(
      'usage.arguments',
      `${piped.label} cannot write to stdout: it is the input ${input}`,
      {
        hint: 'redirect stdout to a new file',
      },
    );
  }
  return withStdoutReserved(run);
}

/** Returns whether both streams go to one file, pipe or socket. A device such as /dev/null keeps no data. */
function isSharedWithStderr(): boolean {
  const [out, error] = [fstatSync(STDOUT, { bigint: true }), fstatSync(STDERR, { bigint: true })];
  return !out.isCharacterDevice() && out.ino !== 0n && out.dev === error.dev && out.ino === error.ino;
}

/** Returns whether stdout is redirected to the file at `path`. */
function isStdout(path: string): boolean {
  if (!isFile(path)) return false;
  const [out, file] = [fstatSync(STDOUT, { bigint: true }), statSync(path, { bigint: true })];
  return out.dev === file.dev && out.ino === file.ino;
}
