/** Runs `backup` against a stub of a member. */
import { type Context, plainContext } from '../../../src/context.ts';
import { backup, type BackupOptions } from '../../../src/commands/backup/backup.ts';
import type { BackupResult } from '../../../src/commands/backup/take.ts';
import { type BackupSource } from '../../support/backup-source.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { HANG_MS } from '../../support/tier.ts';
import { backupName, FILLER } from '../../support/backup-names.ts';
import { writeFiles } from '../../support/layouts.ts';

export function run(
  { endpoint }: BackupSource,
  destination: string,
  { fallbacks = [], ...options }: BackupOptions & { fallbacks?: string[] } = {},
  over: Partial<Context> = {},
): Promise<BackupResult> {
  const context = plainContext({ disk: hastyDisk(), networkTimeoutMs: 0, ...over });
  return backup(
    destination,
    { endpoints: [endpoint, ...fallbacks], keep: 1, dialTimeout: HANG_MS, ...options },
    context,
  );
}

export const nameOf = (clusterId: bigint, timeMs = 0, rules = 'n1'): string =>
  backupName({ clusterId, timeMs, rules });

/** Writes the folder `backups`, with a backup of the source `job` from each of three months. */
export function addOldBackups(directory: string, rules?: string): void {
  const names = [0, 1, 2].map((month) => `backups/${nameOf(7n, Date.UTC(2020, month), rules)}`);
  writeFiles(directory, Object.fromEntries(names.map((name) => [name, FILLER])));
}
