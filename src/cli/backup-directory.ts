/** The answer of a command that reads one backup to a directory of backups. */
import { argument, joinedOption, sh, withOperands } from '../base/text/shell.ts';
import { ToolError } from '../errors.ts';
import { listBackups, looksLikeBackup, findNewestBackup } from '../input/backup-list.ts';
import { plainContext } from '../context.ts';
import { FAILED_SUFFIX } from '../input/backup-name.ts';
import { describeLaterDeltas } from '../input/gardener.ts';
import { isOutsideLayout } from '../input/layouts.ts';
import type { CommandLine } from './argv.ts';

/**
 * Returns an error that repeats the command line with the newest backup, if `error` rejected a directory of backups.
 * Otherwise returns `error`. The backup is never selected silently, because the newest file may be the wrong one.
 */
export async function withNewestBackup(
  error: ToolError,
  { path, operands, flags, command: definition }: CommandLine,
): Promise<ToolError> {
  const [directory = '', ...others] = operands;
  const list = await listBackups(directory, {}, plainContext());
  const backups = list.backups.filter(({ sizeBytes }) => sizeBytes !== undefined);
  const newest = list.isFolder ? findNewestBackup({ ...list, backups }) : undefined;
  if (newest === undefined || newest.path === directory) return error;
  const count = backups.length === 1 ? 'one backup' : `${backups.length} backups`;
  const words = flags
    .filter(({ name }) => !['json', 'password'].includes(name) && !definition?.flags[name]?.isOperand)
    .map(({ name, value }) => joinedOption(name, name === 'user' ? value.split(':')[0]! : value));
  const command = sh`etcdkit ${[path.map(argument), argument(newest.path), withOperands(others, words)]}`;
  const message = `${directory} is a directory with ${count}, and ${path.join(' ')} reads a file`;
  const isSuspect =
    isOutsideLayout(newest.path, backups) || FAILED_SUFFIX.test(newest.path) || !looksLikeBackup(newest);
  const doubt = isSuspect ? `its newest file, ${newest.path}, may not be a good backup` : list.doubt;
  const next = doubt
    ? `${doubt}; to list them: ${sh`etcdkit verify ${argument(directory)} --summary`}`
    : `to use the newest backup: ${command}`;
  const deltas = await describeLaterDeltas(newest.path, plainContext());
  return new ToolError(error.code, message, { hint: deltas ? `${deltas}\n${next}` : next, cause: error });
}
