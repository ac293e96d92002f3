/**
 * The contract for bad inputs. A missing, foreign, truncated or damaged input fails every command with the same code
 * and the same sentence, whichever reader has met it first. The command line and the library pass each error through
 * this module, so an operation throws the error of its reader as it is.
 */
import { relative, sep } from 'node:path';
import { isFile, isThere } from '../base/fs/directory.ts';
import { Pacer } from '../base/work/pacer.ts';
import { affectedBy, CorruptError, type ErrorCode, ToolError } from '../errors.ts';
import { kindOfPath, MEMBER_DIRECTORY, SNAP_DIRECTORY } from '../format/datadir.ts';
import { splitArchivePath } from '../input/archive.ts';
import type { Context } from '../context.ts';
import { findFileCause, withCause } from '../input/file-cause.ts';
import { inputDisplayName } from '../input/input.ts';
import { isNamedAsBackup } from '../input/layouts.ts';
import { toLocalPath } from '../input/sources.ts';
import { recognise } from '../datadir/paths.ts';
import { advised } from './advice.ts';

export interface NamedInputs {
  /** The operands that the operation reads. */
  operands: readonly string[];
  /** WAL directory of the input, if it is outside its data directory. */
  walDir?: string | undefined;
}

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

/** Returns the error that all commands give for this input, or `error` if no input is its cause. */
export async function explainInputError(
  error: unknown,
  { operands, walDir }: NamedInputs,
  context: Pick<Context, 'signal' | 'fileCauses' | 'newestBackups'>,
): Promise<unknown> {
  if (!(error instanceof ToolError)) return error;
  const paths = operands.map((operand) => context.newestBackups?.get(operand) ?? operand);
  const operand = findFailedOperand(error, paths);
  const isAboutInput = error instanceof CorruptError || UNRECOGNISED.includes(error.code);
  if (operand === undefined || !isAboutInput) return classified(error);
  const name = inputDisplayName(operand);
  const cause = context.fileCauses?.get(name) ?? (await findLocalCause(error, operand, context));
  if (!cause || !explains(cause, error)) return advised(classified(error), name, walDir);
  const explained = withCause(advised(error, name, walDir) as ToolError, cause);
  return advised(classified(explained), name, walDir);
}

const classified = (error: ToolError): ToolError =>
  isFailedWrite(error) ? new CorruptError(error.code, error.message, error) : error;

/** Returns whether the file is empty, or lacks the SHA-256 that its name promises. `verify` calls both damage. */
function isFailedWrite({ code, where }: ToolError): boolean {
  return code === 'kind.empty' || (code === 'backup.digest-missing' && isNamedAsBackup(where?.file ?? ''));
}

/** Returns the input in which the error lies. An error without a file lies in the only input. */
function findFailedOperand({ where }: ToolError, operands: readonly string[]): string | undefined {
  const file = where?.file;
  if (file === undefined) return new Set(operands).size === 1 ? operands[0] : undefined;
  return operands.find((operand) => firstNameBelow(inputDisplayName(operand), file) !== '..');
}

/** Returns the first name on the way from `directory` to `path`: empty for the same path, and `..` for one outside. */
const firstNameBelow = (directory: string, path: string): string => relative(directory, path).split(sep)[0]!;

/** Returns the fault of a local path that is not an archive, or of the file below it that the error names. */
async function findLocalCause(
  error: ToolError,
  operand: string,
  { signal }: Pick<Context, 'signal'>,
): Promise<ToolError | undefined> {
  const { where } = error;
  const path = where?.file !== undefined && isFile(where.file) ? where.file : toLocalPath(operand);
  if (path === undefined || splitArchivePath(path)) return undefined;
  if (isFile(path)) {
    // The reader of a raft snapshot or a segment knows more than one of databases.
    if (/\.(?:snap|wal)$/.test(path) && error.code !== 'bolt.meta.none') return undefined;
    const isOfMember = path !== operand && kindOfPath(path) !== 'foreign';
    return await findFileCause({ path, isUnpacked: false, isOfMember }, new Pacer({ signal }));
  }
  // Another missing path below the directory, such as that of an output, says nothing about the input.
  if (
    where?.file !== undefined &&
    !['', MEMBER_DIRECTORY, SNAP_DIRECTORY].includes(firstNameBelow(operand, where.file))
  )
    return undefined;
  try {
    const { database } = recognise(path);
    const isAboutDatabase = [operand, database].includes(where?.file ?? operand);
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
