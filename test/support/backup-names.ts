/** Names as `backup` gives them. */
import { type BackupName, formatBackupName } from '../../src/input/backup-name.ts';

const PLAIN = {
  timeMs: 0,
  clusterId: 7n,
  revision: 2,
  keyCount: 1,
  extension: '.db.gz',
  mark: 'good',
} as const;

export const backupName = (over: Partial<BackupName> = {}): string =>
  formatBackupName({ ...PLAIN, ...over, source: over.source ?? 'job' });
