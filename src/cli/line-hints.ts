/** The failures that a changed command line cures: a compacted point of a member, and a folder in place of one backup. */
import { argument, sh } from '../base/text/shell.ts';
import { hintSteps, step } from '../base/text/step.ts';
import { plainContext } from '../context.ts';
import { findMemberDir } from '../datadir/paths.ts';
import { ToolError } from '../errors.ts';
import { isLocalDirectory } from '../input/operand.ts';
import { repeatCommand } from '../ui/repeat.ts';
import type { CommandLine } from './argv.ts';

/** Returns an error whose hint is the command line that works, or else `error`. */
export async function offerOtherLine(error: ToolError, line: CommandLine): Promise<ToolError> {
  if (lacksBackups(error, line)) return await offerBackups(error, line);
  const mayBeFolder = error.code === 'kind.unknown' && line.command?.operands.isOneBackup;
  return mayBeFolder ? await offerNewestBackup(error, line) : error;
}

function lacksBackups(error: ToolError, { command, given, operands }: CommandLine): boolean {
  if (command?.flags['backups'] === undefined || given.has('backups')) return false;
  const hasPoint = given.has('until') || given.has('rev') || operands.some((word) => /@\d+$/.test(word));
  // The search for a time or a deletion suggests a command only if the input is compacted.
  const hasCommand = hintSteps(error).some(({ commands }) => commands.length > 0);
  return hasPoint && (error.code === 'mvcc.compacted' || (error.code === 'recover.until' && hasCommand));
}

/** If this host has backups, the command with `--backups` is the only one. */
async function offerBackups(error: ToolError, line: CommandLine): Promise<ToolError> {
  const input = (line.operands[0] ?? '').replace(/@\d+$/, '');
  if (!isLocalDirectory(input) || findMemberDir(input) === undefined) return error;
  const folder = (await import('../host/member-backups.ts')).findBackupsOfMember(input);
  const again = repeatCommand(line, { flags: { backups: folder ?? 'BACKUP-FOLDER' } });
  // A host without backups may still have a complete WAL.
  const kept = hintSteps(error).filter(({ commands }) => folder === undefined || commands.length === 0);
  return new ToolError(error.code, error.message, {
    hint: [...kept, step('to rebuild it from a backup and the WAL', again)],
    cause: error,
    ...(error.where && { where: error.where }),
  });
}

/** The backup is never selected silently, because the newest file may be the wrong one. */
async function offerNewestBackup(error: ToolError, line: CommandLine): Promise<ToolError> {
  const [directory = ''] = line.operands;
  const { chooseNewestBackup } = await import('../input/newest-backup.ts');
  // A folder that cannot be listed keeps its first error.
  const newest = await chooseNewestBackup(directory, plainContext()).catch(() => undefined);
  if (newest === undefined) return error;
  const { doubts, deltas } = newest;
  const doubt = doubts[0]?.text;
  const count = newest.count === 1 ? 'one backup' : `${newest.count} backups`;
  const message = `${directory} is a directory with ${count}, and ${line.path.join(' ')} reads a file`;
  const next = doubt
    ? step(`${doubt}; to list them`, sh`etcdkit verify ${argument(directory)} --summary`)
    : step('to use the newest backup', repeatCommand(line, { input: newest.path }));
  return new ToolError(error.code, message, { hint: deltas ? [deltas, next] : next, cause: error });
}
