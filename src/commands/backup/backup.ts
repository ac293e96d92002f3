/** `backup`: checks the options, finds the cluster, and then takes one backup, or follows a member. */
import { isValidSource } from '../../backups/name.ts';
import { isDirectory } from '../../base/fs/directory.ts';
import { sh } from '../../base/text/shell.ts';
import { step } from '../../base/text/step.ts';
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import { startEncryption } from '../../format/archive/age.ts';
import { readConnectionOrHost } from '../../host/options.ts';
import { flagText } from '../../ui/flags.ts';
import type { FollowOptions } from './follow/types.ts';
import { type BackupResult, type SingleBackupOptions, takeBackup } from './take.ts';

const VERBS =
  /^(?:ls|list|get|show|describe|status|check|verify|create|save|run|restore|prune|forget|delete|rm|help)$/;
const INTERVAL_MS_MIN = 100;

/** The options of `backup`. Without `endpoints`, it uses the etcd of this host. */
export interface BackupOptions extends SingleBackupOptions, FollowOptions {}

/** Throws like `takeBackup`. With `follow`, it ends only by throwing `interrupted`. */
export async function backup(
  folder: string,
  options: BackupOptions & { fromCommand?: { isCompatible: boolean } },
  context: Context,
): Promise<BackupResult> {
  assertValid(folder, options);
  assertValidFollow(options);
  const server = await readConnectionOrHost(options, context);
  if (!server)
    throw new UsageError(
      'usage.arguments',
      `backup needs ${flagText('endpoints')}, because this host has no etcd`,
      {
        hint: 'pass the client URLs of the members, or set ETCDCTL_ENDPOINTS',
      },
    );
  // An invalid key fails before any work.
  if (options.encryptTo?.length) await startEncryption(options.encryptTo);
  if (!options.follow) return await takeBackup(folder, server, options, context);
  return await (await import('./follow/follow.ts')).follow(folder, server, options, context);
}

function assertValid(folder: string, { encryptTo = [], include = [], source }: BackupOptions): void {
  // A guess at a subcommand must not write all secrets to a new folder.
  if (VERBS.test(folder) && !isDirectory(folder))
    throw new UsageError(
      'usage',
      `${folder} is not a command of backup; a new folder of that name is ./${folder}`,
      {
        hint: step('to list backups', sh`etcdkit backup ls DESTINATION`),
      },
    );
  if (source !== undefined && !isValidSource(source))
    throw new UsageError(
      'usage',
      `${flagText('source')} needs 1 to 63 letters, digits, dots, dashes or underscores`,
    );
  // An unset variable in the shell must not turn the encryption off.
  if (encryptTo.includes('')) throw new UsageError('usage', `${flagText('encrypt-to')} is empty`);
  if (include.length > 0 && encryptTo.length === 0)
    throw new UsageError(
      'usage',
      `${flagText('include')} needs ${flagText('encrypt-to')}, because such files are the master keys of the cluster`,
      { hint: 'create a key with age-keygen, and keep its secret part away from this host' },
    );
}

function assertValidFollow({ follow, keep, interval, backupInterval, dataDir, walDir }: BackupOptions): void {
  const flags = { interval, 'backup-interval': backupInterval, 'data-dir': dataDir, 'wal-dir': walDir };
  for (const [name, value] of Object.entries(flags)) {
    if (value !== undefined && !follow)
      throw new UsageError('usage', `${flagText(name)} needs ${flagText('follow')}`);
    if (value === '') throw new UsageError('usage', `${flagText(name)} is empty`);
    if (typeof value === 'number' && value < INTERVAL_MS_MIN)
      throw new UsageError('usage', `${flagText(name)} must be at least ${INTERVAL_MS_MIN}ms`);
  }
  if (follow && keep === undefined)
    throw new UsageError(
      'usage',
      `${flagText('follow')} needs ${flagText('keep')}, or its files would never be removed`,
      {
        hint: `to be able to restore any moment of the last 24 hours, pass ${flagText('keep')} 24`,
      },
    );
}
