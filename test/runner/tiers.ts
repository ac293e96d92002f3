/**
 * Assigns each test file to a tier. A tier includes the tiers before it. Files are named by their path below `test`,
 * without `.test.ts`; a name that ends in a slash stands for a folder.
 */

/** The command of each tier, and its budget on a fresh clone. Exceeding the budget is a warning. */
export const TIERS = {
  fast: { command: 'npm test', cpuSecondsMax: 150 },
  gate: { command: '.ci/run', cpuSecondsMax: 1500 },
  full: { command: 'npm run test:full', cpuSecondsMax: Infinity },
} as const;

export type Tier = keyof typeof TIERS;

/** Folders whose files run only in `test:full`, unless `GATE` lists them. All other files are unit files. */
export const FOLDER_AREAS = ['fuzz', 'crash', 'hostile', 'oracle', 'release'];

/** Files that the gate adds to `npm test`: the slow unit files, and a part of each folder area. */
export const GATE = [
  'bytes/hash/sha256',
  'check/agreement',
  'check/agreement/access',
  'check/agreement/missing-keys',
  'state/base',
  'check/verdict',
  'check/file-cause',
  'check/wal',
  'check/verify-wal',
  'check/start',
  'check/verify',
  'member/wal-scan',
  'cli/commands/hashkv',
  'cli/commands/serve',
  'cli/commands/snapshot/status',
  'cli/completion/bash',
  'cli/completion/fish',
  'cli/completion/zsh',
  'cli/context',
  'cli/ctl/run',
  'cli/golden',
  'cli/main',
  'cli/output',
  'cli/output-names',
  'cli/serve/log',
  'cli/terminal',
  'cli/until',
  'contract/appended-archive',
  'contract/backend',
  'contract/cores',
  'contract/inspect',
  'contract/non-utf8-names',
  'contract/output-formats',
  'contract/packed-input',
  'contract/replayed-fixtures',
  'format/archive/zip-parts',
  'format/bolt/bucket-walk',
  'format/bolt/bulk',
  'format/bolt/check',
  'format/bolt/file',
  'format/bolt/freelist',
  'format/bolt/tx',
  'format/datadir',
  'format/level/state',
  'format/proto/raftpb',
  'format/proto/request',
  'format/snap/file',
  'format/snap/v2store',
  'format/wal/reader',
  'format/wal/segment',
  'format/wal/writer',
  'library/',
  'input/input',
  'input/layouts',
  'input/gardener/',
  'input/s3/',
  'ops/backup',
  'ops/drill',
  'input/level',
  'ops/bundle/create',
  'ops/bundle/running-member',
  'input/manifest-check',
  'ops/cluster/restore-keys',
  'ops/inspect/compare',
  'state/decrypted-view',
  'ops/inspect/du',
  'ops/inspect/hashkv',
  'ops/inspect/k8s/dump',
  'ops/inspect/kv/events',
  'state/state',
  'ops/inspect/upgrade/check',
  'ops/inspect/wal/dump',
  'ops/inspect/wal/explain',
  'ops/inspect/wal/stream-decoder',
  'ops/inspect/wal/walk',
  'ops/maintenance/convert',
  'ops/maintenance/defrag',
  'ops/maintenance/edit',
  'ops/maintenance/rewrite/level-rebuild',
  'ops/maintenance/migrate',
  'ops/maintenance/migrate/plan',
  'ops/maintenance/v2store',
  'recovery/replay-to',
  'recovery/bases',
  'recovery/audit/absent-writes',
  'recovery/audit/audit',
  'recovery/plan',
  'recovery/salvage/repair-history',
  'ops/recover',
  'recovery/inputs/inputs',
  'ops/report/report',
  'input/backup-list',
  'ops/snapshot/metrics-file',
  'ops/snapshot/restore',
  'ops/snapshot/restore/bump',
  'ops/snapshot/restore/cluster',
  'ops/snapshot/restore/target',
  'ops/snapshot/save',
  'ops/snapshot/status',
  'ops/snapshot/verify',
  'package/',
  'server/auth/passwords',
  'server/clock',
  'server/listen-target',
  'server/mount/mount',
  'server/mount/mount-backend',
  'server/server',
  'server/services/watch-session',
  'server/start/forced',
  'server/start/log-repair',
  'server/start/start',
  'server/backend/bolt',
  'store/backend/bolt-view',
  'server/backend/database-file',
  'server/backend/level',
  'store/backend/replaced-file',
  'member/effective-wal',
  'member/identity',
  'member/membership',
  'server/watch/catch-up',
  'store/mvcc/compaction',
  'store/mvcc/hash',
  'store/rewrite',

  ...within(
    'fuzz',
    'advice agreement backend-damage bad-input bundle-verdicts commands-agree damage diff-damage inspect-damage',
  ),
  ...within(
    'fuzz',
    'gardener replaced-tail known-damage level-damage log-damage log-reading pages-damage recover report-secrets services simulation faulty-planner',
  ),
  ...within('crash', 'backend-faults backend-power faults level-rebuild log-faults log-power power'),
  ...within('crash', 'cases guarantees'),
  ...within('oracle', 'agreement api defrag disasters doctor edit migrate restore take-over'),
  'release/restore',
];

/** The longest jobs of each tier. They start first, so that a run does not end with one busy core. */
export const LONGEST_FIRST: Readonly<Record<Tier, readonly string[]>> = {
  fast: ['server/transport/*', 'server/tls/*', 'store/mvcc/*', 'format/bolt/*', 'server/services/*'],
  gate: [
    ...within('oracle', 'disasters migrate api restore defrag take-over edit'),
    'cli/golden',
    ...within('crash', 'log-faults faults log-power backend-faults backend-power level-rebuild'),
    ...within('fuzz', 'simulation faulty-planner commands-agree bundle-verdicts recover advice'),
    ...[
      'check/*',
      'server/transport/*',
      'contract/inspect',
      'ops/maintenance/*',
      'package/*',
      'store/mvcc/*',
      'format/bolt/*',
    ],
  ],
  full: [
    ...within('oracle', 'doctor auth-matrix verify convert disasters etcdctl ctl-admin ctl-kv'),
    'oracle/auth-matrix on level',
    'cli/golden',
    ...within('crash', 'kills log-power faults moments'),
  ],
};

function within(folder: string, names: string): string[] {
  return names.split(' ').map((name) => `${folder}/${name}`);
}

/** Reports whether an entry of `GATE` stands for the file. */
export function isNamedBy(name: string, entry: string): boolean {
  return entry.endsWith('/') ? name.startsWith(entry) : name === entry;
}

/** Reports whether the file runs in the tier. */
export function isInTier(name: string, tier: Tier): boolean {
  if (tier === 'full') return true;
  if (GATE.some((entry) => isNamedBy(name, entry))) return tier === 'gate';
  return !FOLDER_AREAS.some((area) => name.startsWith(`${area}/`));
}
