/** The options of `migrate`, and its library function. */
import type { Context } from '../../input/context.ts';
import type { MigrateReport } from '../../ops/maintenance/migrate.ts';
import { SUPPORTED_VERSIONS } from '../../store/versions.ts';
import { callFunction } from '../call.ts';
import type { FlagCall, Flags } from '../flags.ts';
import type { OptionsOf } from '../options.ts';
import { SHARED_FLAGS } from '../shared-flags.ts';

export const MIGRATE_FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'target-version': {
    ...SHARED_FLAGS['target-version'],
    kind: 'text',
    words: SUPPORTED_VERSIONS,
    isRequired: true,
  },
  force: { kind: 'boolean', text: 'Continue even if the migration or the target etcd would reject the data' },
  'dry-run': SHARED_FLAGS['dry-run'],
  'fix-cluster-version': {
    kind: 'boolean',
    text: 'Lower the cluster version and write a raft snapshot if the target needs it',
  },
  'no-lock': SHARED_FLAGS['no-lock'],
} as const satisfies Flags;

/** The options of {@link migrate}. */
export type MigrateOptions = OptionsOf<typeof MIGRATE_FLAGS>;

/** Migrates a stopped member in place. Throws `migrate.blocked`, `migrate.diverges`, `CorruptError`, and `RefusedError` if etcd runs on it. */
export function migrate(dataDir: string, options: MigrateOptions): Promise<MigrateReport> {
  return callFunction({ flags: MIGRATE_FLAGS, inputs: [dataDir], options }, (call, context) =>
    runMigrate(dataDir, call, context),
  );
}

export async function runMigrate(
  dataDir: string,
  { flags }: FlagCall<typeof MIGRATE_FLAGS>,
  context: Context,
): Promise<MigrateReport> {
  const { parseTarget } = await import('../../ops/maintenance/migrate/plan.ts');
  const options = {
    dataDir,
    walDir: flags['wal-dir'],
    target: parseTarget(flags['target-version']),
    force: flags.force,
    isDryRun: flags['dry-run'],
    fixClusterVersion: flags['fix-cluster-version'],
    noLock: flags['no-lock'],
    timeoutMs: flags.timeout,
  };
  const operation = await import('../../ops/maintenance/migrate.ts');
  return await operation.migrate(options, context);
}
