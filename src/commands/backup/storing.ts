/** Names a packed backup after its content and its run, and stores it. */
import { type BackupName, formatBackupName } from '../../backups/name.ts';
import { formatRules, type RunRules } from '../../backups/retention.ts';
import { type Extent, extentChunks } from '../../base/fs/chunks.ts';
import { step } from '../../base/text/step.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { childPath } from '../../input/folder-entry.ts';
import type { BackupDestination, StoredCheck } from './destination.ts';
import { pruneCommand } from './retention-flags.ts';
import { computeSeal } from './seal.ts';

interface Storing {
  folder: string;
  destination: BackupDestination;
  name: Omit<BackupName, 'rules' | 'seal'> & { source: string };
  rules: RunRules;
  packed: Extent;
  createCheck(path: string): StoredCheck;
}

/** Returns the path of the stored backup, and the error for an encryption that S3 has not confirmed. */
export async function storeBackup(
  storing: Storing,
  { signal }: Context,
): Promise<{ path: string; shortfall?: ToolError }> {
  const { folder, destination, name, rules, packed } = storing;
  const seal = await computeSeal(extentChunks(packed, { signal }));
  const store = async (mark: BackupName['mark'], isMarked: boolean): Promise<string> => {
    const file = formatBackupName({ ...name, rules: formatRules(rules), seal, mark });
    const path = childPath(folder, file);
    await destination.store(file, packed, storing.createCheck(path), { isMarked });
    return path;
  };
  try {
    return { path: await store(name.mark, false) };
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    // S3 cannot rename an object, and it may be the only new backup.
    if (error.code === 'backup.unencrypted')
      return { path: await store(name.mark === 'good' ? 'unencrypted' : name.mark, true), shortfall: error };
    if (error.code !== 'io.no-space') throw error;
    const hint = step(
      'to make room, prune with these counts or with lower ones',
      pruneCommand(folder, name.source, rules),
    );
    throw new ToolError(error.code, error.message, { hint, cause: error });
  }
}
