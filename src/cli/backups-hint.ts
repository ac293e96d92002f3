/** The answer to a point that the data directory of a member has compacted. */
import { argument, literalWords, option, sh, type ShellText, withOperands } from '../base/text/shell.ts';
import { hintSteps, step } from '../base/text/step.ts';
import { findMemberDir } from '../datadir/paths.ts';
import { ToolError } from '../errors.ts';
import { isLocalDirectory } from '../input/operand.ts';
import { formatUntil, parseUntil } from '../recovery/evidence/until-text.ts';
import { findBackupsOfMember } from '../host/member-backups.ts';
import type { CommandLine } from './argv.ts';

/** Returns the error with the same command and `--backups` as a step. If this host has backups, it is the only command. */
export function withBackupsHint(error: ToolError, line: CommandLine): ToolError {
  const input = (line.operands[0] ?? '').replace(/@\d+$/, '');
  if (!isLocalDirectory(input) || findMemberDir(input) === undefined) return error;
  const folder = findBackupsOfMember(input);
  const again = step('to rebuild it from a backup and the WAL', repeatWith(line, folder ?? 'BACKUP-FOLDER'));
  // A host without backups may still have a complete WAL.
  const kept = hintSteps(error).filter(({ commands }) => folder === undefined || commands.length === 0);
  const hint = [...kept, again];
  return new ToolError(error.code, error.message, {
    hint,
    cause: error,
    ...(error.where && { where: error.where }),
  });
}

function repeatWith(
  { path, operands, flags, command, words, dashAt = words.length }: CommandLine,
  folder: string,
): ShellText {
  const given = flags.flatMap(({ name, value }) => {
    const flag = command!.flags[name];
    if (name === 'password' || flag?.isOperand || (flag?.kind === 'boolean' && value !== 'true')) return [];
    if (flag?.kind === 'boolean' || name === 'json') return option(name);
    // A time such as `1h ago` would mean a later point at the next run.
    if (name === 'until') return option(name, formatUntil(parseUntil(value)));
    return option(name, name === 'user' ? value.split(':')[0]! : value);
  });
  const after = words.slice(dashAt);
  const before = operands.slice(0, operands.length - after.length);
  const rest = after.length > 0 ? sh`-- ${literalWords(after)}` : [];
  return sh`etcdkit ${[path.map(argument), withOperands(before, [given, option('backups', folder)]), rest]}`;
}
