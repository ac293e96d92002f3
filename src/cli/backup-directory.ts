/** The answer of a command that reads one backup to a directory of backups. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { listNames } from '../bytes/disk/directory.ts';
import { argument, pathArgument } from '../bytes/text/shell.ts';
import { ToolError } from '../errors.ts';
import { isBackup, isMemberPart } from '../member/locate.ts';
import type { CommandLine } from './argv.ts';
import { flagText } from './flags.ts';

/**
 * Returns an error that repeats the command line with the newest backup, if `error` rejected a directory of backups.
 * Otherwise returns `error`. The backup is never selected silently, because the newest file may be the wrong one.
 */
export function withNewestBackup(error: ToolError, { path, operands, flags }: CommandLine): ToolError {
  const [directory = ''] = operands;
  try {
    if (isMemberPart(directory)) return error;
    const files = listNames(directory).map((name) => join(directory, name));
    const backups = files.filter(isBackup).map((file) => ({ file, timeMs: statSync(file).mtimeMs }));
    const newest = backups.sort((a, b) => a.timeMs - b.timeMs).at(-1);
    if (newest === undefined) return error;
    const count = backups.length === 1 ? 'one backup' : `${backups.length} backups`;
    const words = flags.map(({ name, value }) => argument(`${flagText(name)}=${value}`));
    const command = ['etcdkit', ...path, pathArgument(newest.file), ...words].join(' ');
    return new ToolError(
      error.code,
      `${directory} is a directory with ${count}, and ${path.join(' ')} reads a file`,
      {
        hint: `use the one that was modified last: ${command}`,
        cause: error,
      },
    );
  } catch {
    // The operand is a file, or the directory changed. The original error still applies.
    return error;
  }
}
