/** `snapshot verify` over all its operands: expands folders of backups, verifies each one, and summarizes. */
import { isWalOnly, type VerifyReport } from '../../check/report.ts';
import type { ErrorCode } from '../../errors.ts';
import {
  type BackupList,
  listBackups,
  type ListedBackup,
  listInputs,
  type ListOptions,
  noBackupError,
} from '../../input/backup-list.ts';
import type { Context } from '../../context.ts';
import { unreadableReport } from './verdict.ts';
import { type BackupSummary, type CheckedBackup, checkedBackup, summarizeBackups } from './backup-summary.ts';
import { isWholeWal, type VerifySnapshotOptions } from './verify.ts';

const SIGNS_OF_REMOVAL: readonly ErrorCode[] = ['io.not-found', 's3.changed'];

interface SeriesOptions extends Pick<ListOptions, 'exclude' | 'isNightly' | 'newest'> {
  maxAgeMs?: number | undefined;
  verify(backup: ListedBackup): Promise<VerifyReport>;
  /** Receives the report of each file while the check runs. */
  onReport?: ((report: VerifyReport) => void) | undefined;
}

/** Expands the operands, unless they are WALs. */
export async function listSeries(
  paths: readonly string[],
  options: VerifySnapshotOptions & ListOptions,
  context: Context,
): Promise<BackupList[]> {
  // A nightly check must not take a WAL for a backup.
  const areWals = !options.isNightly && paths.every((path) => isWholeWal(path, options));
  if (!areWals && !isWalOnly(options)) return await listInputs(paths, options, context);
  return paths.map((path) => ({ path, isFolder: false, backups: [{ path }], skipped: [] }));
}

/** Verifies the inputs in order. A folder without a backup gets a failed report of its own. */
export async function verifySeries(
  inputs: readonly BackupList[],
  options: SeriesOptions,
  context: Context,
): Promise<BackupSummary> {
  const { onReport, maxAgeMs } = options;
  const checked: CheckedBackup[] = [];
  const skipped = inputs.flatMap((list) => list.skipped);
  const add = (report: VerifyReport, listed?: ListedBackup): void => {
    checked.push(checkedBackup(report, listed));
    onReport?.(report);
  };
  context.expectPhases?.(inputs.flatMap(({ backups }) => backups).length);
  for (const list of inputs) {
    const countBefore = checked.length;
    for (const backup of list.backups) {
      const report = await options.verify(backup);
      const isMissing = report.findings.some(({ code }) => SIGNS_OF_REMOVAL.includes(code));
      if (list.isFolder && isMissing && !(await isStillListed(backup, list, options, context)))
        skipped.push({ path: backup.path, reason: 'removed during the check' });
      else add(report, backup);
    }
    if (checked.length === countBefore) add(unreadableReport(list.path, list.error ?? noBackupError(list)));
  }
  const doubts = inputs.flatMap(({ doubt }) => doubt ?? []);
  return summarizeBackups(checked, { nowMs: Date.now(), maxAgeMs, skipped, doubts });
}

/** Lists the folder again. A retention job removes a backup with its companions, whereas a lost one is still expected. */
async function isStillListed(
  backup: ListedBackup,
  list: BackupList,
  { exclude, isNightly }: SeriesOptions,
  context: Context,
): Promise<boolean> {
  const { backups, isFolder, error } = await listBackups(list.path, { exclude, isNightly }, context);
  return error !== undefined || !isFolder || backups.some(({ path }) => path === backup.path);
}
