/** The answer of a command that reads one backup to a directory of backups. */
import { argument, joinedOption, sh, withOperands } from '../base/text/shell.ts';
import { ToolError } from '../errors.ts';
import { plainContext } from '../context.ts';
import { chooseNewestBackup } from '../input/newest-backup.ts';
import { step } from '../base/text/step.ts';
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
  // A folder that cannot be listed keeps its first error.
  const newest = await chooseNewestBackup(directory, plainContext()).catch(() => undefined);
  if (newest === undefined) return error;
  const { doubts, deltas } = newest;
  const doubt = doubts[0]?.text;
  const count = newest.count === 1 ? 'one backup' : `${newest.count} backups`;
  const words = flags
    .filter(({ name }) => !['json', 'password'].includes(name) && !definition?.flags[name]?.isOperand)
    .map(({ name, value }) => joinedOption(name, name === 'user' ? value.split(':')[0]! : value));
  const command = sh`etcdkit ${[path.map(argument), argument(newest.path), withOperands(others, words)]}`;
  const message = `${directory} is a directory with ${count}, and ${path.join(' ')} reads a file`;
  const next = doubt
    ? step(`${doubt}; to list them`, sh`etcdkit verify ${argument(directory)} --summary`)
    : step('to use the newest backup', command);
  return new ToolError(error.code, message, { hint: deltas ? [deltas, next] : next, cause: error });
}
