/** `snapshot verify` over all its operands: expands directories of backups, verifies each file, and summarizes. */
import { listNames } from '../../bytes/disk/directory.ts';
import { isWalOnly, type VerifyReport } from '../../check/report.ts';
import { ToolError } from '../../errors.ts';
import { type BackupList, isRemoved, listBackups, type SkippedFile } from '../../input/backup-list.ts';
import { type LayerFindingSink, unreadableReport } from '../verdict.ts';
import { type BackupSummary, type CheckedBackup, checkedBackup, summarizeBackups } from './backup-summary.ts';
import type { VerifySnapshotOptions } from './verify.ts';

interface ListedInput {
  path: string;
  /** Set if the path is a directory of backups. */
  list: BackupList | undefined;
}

interface SeriesOptions {
  maxAgeMs?: number | undefined;
  verify(path: string, onFinding: LayerFindingSink | undefined): Promise<VerifyReport>;
  /** Receives the findings and the report of each file while the check runs. */
  observer?: { begin(path: string): LayerFindingSink; add(report: VerifyReport): void } | undefined;
}

/** Returns each path with the backups in it, if it is a directory of backups. */
export function listInputs(paths: readonly string[], options: VerifySnapshotOptions = {}): ListedInput[] {
  const isListed = !options.isCommand && !isWalOnly(options);
  return paths.map((path) => ({ path, list: isListed ? listBackups(path) : undefined }));
}

/** Verifies the inputs in order. A directory without a backup gets a failed report of its own. */
export async function verifySeries(
  inputs: readonly ListedInput[],
  options: SeriesOptions,
): Promise<BackupSummary> {
  const { observer, maxAgeMs } = options;
  const checked: CheckedBackup[] = [];
  const skipped: SkippedFile[] = inputs.flatMap(({ list }) => list?.skipped ?? []);
  const add = (report: VerifyReport): void => {
    checked.push(checkedBackup(report));
    observer?.add(report);
  };
  for (const { path, list } of inputs) {
    const countBefore = checked.length;
    for (const file of list?.paths ?? [path]) {
      if (list && isRemoved(file)) skipped.push({ path: file, reason: 'removed during the check' });
      else add(await options.verify(file, observer?.begin(file)));
    }
    if (checked.length === countBefore)
      add(unreadableReport(path, noBackupError(path), observer?.begin(path)));
  }
  return summarizeBackups(checked, { nowMs: Date.now(), maxAgeMs, skipped });
}

function noBackupError(path: string): ToolError {
  const problem =
    listNames(path).length === 0 ? 'is an empty directory' : 'contains no backup and is not a data directory';
  return new ToolError('io.not-found', `${path} ${problem}`, {
    where: { file: path },
    hint: 'pass the directory that contains the backups, or the one that contains member/',
  });
}
