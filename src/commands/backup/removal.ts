/** Removes expired backups and pieces, and the leftovers of killed jobs. */
import { basename } from 'node:path';
import type { Series, StoredBackup } from '../../backups/catalog.ts';
import { parseBackupName } from '../../backups/name.ts';
import { parsePieceName, PIECES_FOLDER } from '../../backups/piece-name.ts';
import type { RetentionRules, RetentionScope } from '../../backups/retention.ts';
import { listExpiredPieces } from '../../backups/streams.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { childPath } from '../../input/folder-entry.ts';
import { listStreams } from '../../input/pieces.ts';
import { type BackupDestination, openDestination } from './destination.ts';

/** No job runs this long, so an older temporary file belongs to a killed job. */
const LEFTOVER_AGE_MS = 24 * 3_600_000;

/** Removes backups until one removal fails. */
export async function removeBackups(
  destination: BackupDestination,
  backups: ReadonlyArray<{ path: string }>,
  { signal }: Context,
): Promise<{ removedPaths: string[]; failure?: ToolError | undefined }> {
  const removedPaths: string[] = [];
  try {
    for (const { path } of backups) {
      new Pacer({ signal }).check();
      await destination.remove(basename(path));
      removedPaths.push(path);
    }
    return { removedPaths };
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    const isInterrupted = error.code === 'interrupted';
    return {
      removedPaths,
      failure: isInterrupted ? new ToolError('interrupted', 'interrupted while pruning') : error,
    };
  }
}

/** Removes the pieces that a series no longer needs, once its `expired` backups are gone. Returns the error that stops that. */
export async function prunePieces(
  folder: string,
  { series, expired }: { series: Series; expired: readonly StoredBackup[] },
  rules: RetentionRules & { scope: RetentionScope },
  context: Context,
): Promise<ToolError | undefined> {
  const kept = series.backups.filter((backup) => !expired.includes(backup));
  const destination = await openDestination(childPath(folder, PIECES_FOLDER), {}, context);
  const pieces = listExpiredPieces({ series, kept }, await listStreams(folder, context), rules);
  const { failure } = await removeBackups(destination, pieces, context);
  if (!failure) await removeAbandoned(destination, series, context);
  return failure;
}

/** Removes the old leftovers of a source or a cluster. Never throws. */
export async function removeAbandoned(
  destination: BackupDestination,
  { source, clusterId }: Pick<StoredBackup, 'source' | 'clusterId'>,
  context: Context,
): Promise<void> {
  try {
    for (const leftover of await destination.leftovers()) {
      const name = parseBackupName(leftover.name) ?? parsePieceName(leftover.name);
      const isOwn = name !== undefined && (name.clusterId === clusterId || name.source === source);
      if (isOwn && name.timeMs < Date.now() - LEFTOVER_AGE_MS) await leftover.remove();
    }
  } catch (error) {
    // The job needs no permission for this, and not every server lists its uploads.
    context.log.info({ error }, 'cannot remove the leftovers of killed jobs');
  }
}
