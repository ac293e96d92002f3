/**
 * The contract for bad inputs. A missing, foreign, truncated or damaged input fails every command with the same code
 * and the same sentence, whichever reader has met it first. An operation throws the error of its reader as it is. This
 * file builds the final error once, from the record that `openInput` has made: its cause, class and hints.
 */
import { existsSync } from 'node:fs';
import { relative, sep } from 'node:path';
import { isFile, isThere } from '../base/fs/directory.ts';
import type { DisplayNames } from '../base/text/display-names.ts';
import { render } from '../base/text/render.ts';
import { Pacer } from '../base/work/pacer.ts';
import { affectedBy, CorruptError, type ErrorCode, ToolError } from '../errors.ts';
import { kindOfPath, MEMBER_DIRECTORY, SNAP_DIRECTORY } from '../format/datadir.ts';
import { splitArchivePath } from '../input/archive.ts';
import type { Context, InputRecord } from '../context.ts';
import { findFileCause } from '../input/file-cause.ts';
import { inputDisplayName } from '../input/input.ts';
import { isNamedAsBackup } from '../backups/layouts.ts';
import { toLocalPath } from '../input/sources.ts';
import { recognise } from '../datadir/paths.ts';
import { type Hint, hintSteps, step, type Step } from '../base/text/step.ts';
import type { ShellText } from '../base/text/shell.ts';
import { verifyCommand } from './advice.ts';

/** Codes with which a reader rejects a path that is not what it expects. */
const UNRECOGNISED: readonly ErrorCode[] = [
  'io.not-found',
  'io.not-a-directory',
  'kind.unknown',
  'kind.empty',
  'bolt.meta.none',
  'backup.digest-missing',
  'schema.bucket',
  'snap.malformed',
  'recover.nothing',
];

/** The errors that this file has built. They are final. */
const explained = new WeakSet<ToolError>();

/** Returns a command's own hints for damage. It receives the general ones, without the suggestion of `verify`. */
export type Adviser = (hints: Step[]) => Hint;

/** Returns the error that all commands give for the input that has failed. */
export async function blameInput(
  error: unknown,
  inputs: readonly InputRecord[],
  { names, signal }: Pick<Context, 'names' | 'signal'>,
  advise?: Adviser,
): Promise<unknown> {
  if (!(error instanceof ToolError) || explained.has(error)) return error;
  const isAboutInput = error instanceof CorruptError || UNRECOGNISED.includes(error.code);
  if (!isAboutInput) return error;
  // The temporary files are gone, so the inputs are searched under their own names.
  const nameFile = ({ where }: ToolError): string | undefined => where?.file && names.nameOf(where.file);
  const file = nameFile(error);
  const input = findFailedInput(file, inputs);
  const found =
    input && (input.cause ?? (await findLocalCause({ code: error.code, file }, input.path, signal)));
  const cause = found && explains(found, error) ? found : undefined;
  const fault = cause && !isSameDamage(cause, error, names) ? cause : error;
  const isDamage = fault instanceof CorruptError || isFailedWrite(fault.code, nameFile(fault));
  const isComplete = error instanceof CorruptError ? error.hint !== undefined && !advise : !isDamage;
  if (fault === error && isComplete) return error;

  const verify = input && isDamage ? verifyCommand(inputDisplayName(input.path), input.walDir) : undefined;
  const hints = listHints(fault, error, advise ? undefined : verify);
  const result = new (isDamage ? CorruptError : ToolError)(fault.code, fault.message, {
    ...(fault.where && { where: fault.where }),
    ...(fault.affects && { affects: fault.affects }),
    hint: advise && fault instanceof CorruptError ? advise(hints) : hints,
    // etcdutl reports the first error as it is.
    upstream: error.upstream ?? error.message,
    cause: fault === error ? error.cause : error,
  });
  explained.add(result);
  return result;
}

/** Returns the hint of the fault, and that of the operation if both have met damage. `fallback` replaces a missing one. */
function listHints(fault: ToolError, error: ToolError, fallback: ShellText | undefined): Step[] {
  const orFallback = (owner: ToolError): Step[] =>
    owner.hint === undefined && fallback ? [step('', fallback)] : hintSteps(owner);
  const hasBoth = fault !== error && fault instanceof CorruptError && error instanceof CorruptError;
  return hasBoth ? [...hintSteps(fault), ...orFallback(error)] : orFallback(fault);
}

function isSameDamage(cause: ToolError, error: ToolError, names: DisplayNames): boolean {
  const areDamage = cause instanceof CorruptError && error instanceof CorruptError;
  const isSameText = render(cause.message, { names }) === render(error.message, { names });
  return areDamage && cause.code === error.code && isSameText;
}

/** Returns whether the file is empty, or lacks the SHA-256 that its name promises. `verify` calls both damage. */
function isFailedWrite(code: ErrorCode, file = ''): boolean {
  return code === 'kind.empty' || (code === 'backup.digest-missing' && isNamedAsBackup(file));
}

/** Returns the input in which the error lies. An error without a file lies in the only input. */
function findFailedInput(file: string | undefined, records: readonly InputRecord[]): InputRecord | undefined {
  const inputs = records.filter(({ path, wasThere }) => !wasThere || existsSync(path));
  if (file === undefined) return inputs.length === 1 ? inputs[0] : undefined;
  const holdsFile = (path: string | undefined): boolean =>
    path !== undefined && firstNameBelow(path, file) !== '..';
  return inputs.find(({ path, walDir }) => holdsFile(inputDisplayName(path)) || holdsFile(walDir));
}

/** Returns the first name on the way from `directory` to `path`: empty for the same path, and `..` for one outside. */
const firstNameBelow = (directory: string, path: string): string => relative(directory, path).split(sep)[0]!;

/** Returns the fault of a local path that is not an archive, or of the file below it that the error names. */
async function findLocalCause(
  { code, file }: { code: ErrorCode; file: string | undefined },
  operand: string,
  signal: AbortSignal | undefined,
): Promise<ToolError | undefined> {
  const path = file !== undefined && isFile(file) ? file : toLocalPath(operand);
  if (path === undefined || splitArchivePath(path)) return undefined;
  if (isFile(path)) {
    // The reader of a raft snapshot or a segment knows more than one of databases.
    if (/\.(?:snap|wal)$/.test(path) && code !== 'bolt.meta.none') return undefined;
    const isOfMember = path !== operand && kindOfPath(path) !== 'foreign';
    return await findFileCause({ path, isUnpacked: false, isOfMember }, new Pacer({ signal }));
  }
  // Another missing path below the directory, such as that of an output, says nothing about the input.
  if (file !== undefined && !['', MEMBER_DIRECTORY, SNAP_DIRECTORY].includes(firstNameBelow(operand, file)))
    return undefined;
  try {
    const { database } = recognise(path);
    const isAboutDatabase = [operand, database].includes(file ?? operand);
    return isAboutDatabase && !isThere(database) ? lostDatabase(database) : undefined;
  } catch (cause) {
    if (cause instanceof ToolError) return cause;
    throw cause;
  }
}

/** Every member has a database, so a directory without one is damaged. */
const lostDatabase = (file: string): ToolError =>
  new CorruptError('io.not-found', `open ${file}: no such file or directory`, { where: { file } });

/** Returns whether the fault of the file is the reason for the error. */
function explains(cause: ToolError, error: ToolError): boolean {
  // The operation has named the path to pass instead, or the fault of the archive that has caused that of its file.
  if (['path', 'archive'].includes(affectedBy(error))) return false;
  if (cause.code === 'io.not-found')
    return error.code !== 'recover.nothing' && UNRECOGNISED.includes(error.code);
  if (!(cause instanceof CorruptError)) return UNRECOGNISED.includes(error.code);
  // These errors hold for an intact file too, or are the result of a search in the damaged one.
  return !['io.not-a-directory', 'kind.unknown', 'recover.nothing'].includes(error.code);
}
