/** The time that `--max-age` judges. A copy or an upload gives a file a new time, so its name and its data count too. */
import { basename } from 'node:path';
import type { ListedBackup } from '../input/backup-list.ts';
import { parseBackupName } from '../input/backup-name.ts';
import { isNamedAsBackup, parseGardenerName, timeInName, zoneUncertaintyMs } from '../input/layouts.ts';
import type { KubeNeeds } from './kube-needs.ts';

/** Returns the time of the file, or the latest time that the name from a known writer allows if that is earlier. */
export function findBackupTimeMs({ path, modifiedMs }: ListedBackup): number | undefined {
  const parsed = parseBackupName(basename(path)) ?? parseGardenerName(basename(path));
  const namedMs = isNamedAsBackup(path) ? timeInName(path, Infinity) + zoneUncertaintyMs(path) : Infinity;
  return modifiedMs && Math.min(Math.floor(modifiedMs), parsed?.timeMs ?? (namedMs || Infinity));
}

/** Returns the time of a backup, or that of the last write of Kubernetes in it if that is earlier. */
export function findDataTimeMs(backupTimeMs: number, kubernetes: KubeNeeds | null | undefined): number {
  const lastWriteAt = kubernetes?.lastWriteAt;
  return lastWriteAt ? Math.min(backupTimeMs, Date.parse(lastWriteAt)) : backupTimeMs;
}
