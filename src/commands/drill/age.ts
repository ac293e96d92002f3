/** Judges the age of the backup of a drill. */
import { findBackupTimeMs, findDataTimeMs } from '../../check/backup-age.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { CLOCK_SKEW_MS, type ListedBackup } from '../../input/backup-list.ts';
import { statInput } from '../../input/operand.ts';

interface AgeOptions {
  maxAgeMs: number | undefined;
  kubernetes: KubeNeeds | null;
}

/** Returns the time of the data. A time that is unknown or in the future is null, and exceeds any maximum age. */
export function judgeAge(
  { path, modifiedMs }: ListedBackup,
  { maxAgeMs, kubernetes }: AgeOptions,
): { backupAt: string | null; isTooOld: boolean } {
  const nowMs = Date.now();
  const fileMs = findBackupTimeMs({ path, modifiedMs: modifiedMs ?? statInput(path)?.mtimeMs });
  const timeMs = findDataTimeMs(fileMs ?? Infinity, kubernetes);
  if (timeMs > nowMs + CLOCK_SKEW_MS) return { backupAt: null, isTooOld: maxAgeMs !== undefined };
  return { backupAt: new Date(timeMs).toISOString(), isTooOld: nowMs - timeMs > (maxAgeMs ?? Infinity) };
}
