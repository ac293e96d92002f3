/** Chooses the files from which a recovery reaches the point of `--until`. */
import type { Context } from '../context.ts';
import { listBackups } from '../input/backup-list.ts';
import { readState, type StateOptions } from './state.ts';

/**
 * Returns the input and the backup that a reader of that point would use. A folder of backups becomes the one that holds
 * the point. Throws like `readState`. The caller should share the inputs, so that none is unpacked twice.
 */
export async function choosePointSources(
  path: string,
  options: Pick<StateOptions, 'until' | 'backups' | 'walDir'>,
  context: Context,
): Promise<[input: string, ...backups: string[]]> {
  const { until, backups, walDir } = options;
  if (!until || (backups === undefined && !(await listBackups(path, {}, context)).isFolder)) return [path];
  // The recovery reports the damage and the point.
  const notice: Context['notice'] = (line, kind) => (kind ? undefined : context.notice?.(line));
  const reading = { until, backups, walDir, takesNewest: true, report: () => {} };
  return await readState(path, reading, { ...context, notice }, async ({ path: chosen, base, input }) => {
    if (base?.hasPieces) return backups === undefined ? [path] : [backups];
    if (input.walDir === undefined) return [base?.path ?? (backups === undefined ? chosen : path)];
    return base ? [path, base.path] : [path];
  });
}
