/** The `migrate` command. */
import { SUPPORTED_VERSIONS } from '../../store/versions.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { withVersionDoubt } from './doubt.ts';
import { migrateText } from './print.ts';

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], isRequired: true, isCommandOnly: true },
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

export const migrateCommand = defineOperation({
  name: 'migrate',
  summary: "Migrate a stopped member's files to another etcd version",
  detail: [
    'Changes the storage version as etcdutl does, and checks that the target version can start from the result. It first checks the pages of the database, and the WAL. Without a fix, the change is one transaction in place, which destroys nothing. --dry-run and --fix-cluster-version also compare the records with the WAL.',
    'The cluster version is stored in the database, the newest .snap file and the WAL, and 3.7 before 3.7.4 cannot read v2 requests. If there are obstacles, they are reported and nothing is changed, unless --fix-cluster-version is set.',
    'In a cluster of several members, it refuses to lower the cluster version, migrate up to 3.7, cancel a downgrade or discard v2 data, even with --force; see "etcdkit runbook failed-upgrade".',
    'Only --dry-run takes an archive, or an input in S3.',
  ],
  operands: { usage: '<dir>', min: 0, max: 1, flags: ['data-dir'], isChanged: true, upstream: 'ignore' },
  flags: FLAGS,
  isInEtcdutl: true,
  examples: [
    ['migrate /var/lib/etcd --target-version 3.6', 'migrate a stopped member'],
    [
      'migrate /var/lib/etcd --target-version 3.5 --fix-cluster-version',
      'downgrade the only member of a cluster to 3.5',
    ],
    ['migrate /var/lib/etcd --target-version 3.7 --dry-run', 'list the obstacles to 3.7'],
  ],
  load: async () => (await import('./migrate.ts')).migrate,
  inputs: ({ flags }) => [flags['data-dir']],
  text: migrateText,
  async run(call, { perform, print }) {
    // etcdutl takes neither a v nor a patch.
    if (call.style.compat) (await import('./plan.ts')).parseTarget(call.flags['target-version']);
    const result = await perform();
    try {
      // etcdutl prints nothing to stdout.
      if (!call.style.compat || result.dryRun) print(result);
    } catch (error) {
      throw result.changed && !result.dryRun ? withVersionDoubt(error, result.to) : error;
    }
  },
});

/**
 * Migrates a stopped member in place. Throws `migrate.blocked`, `migrate.diverges`, `CorruptError`, and `RefusedError` if
 * etcd runs on it.
 */
export const migrate = migrateCommand.call;
