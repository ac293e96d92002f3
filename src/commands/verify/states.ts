/** The terms that the summary of backups shares with its printers. */

/**
 * States of a backup, worst first. `missing` is a path without a backup, `unchecked` a backup that could not be read,
 * and `foreign` a backup of another cluster.
 */
export const BACKUP_STATES = ['damaged', 'missing', 'unchecked', 'foreign', 'good'] as const;
export type BackupState = (typeof BACKUP_STATES)[number];
