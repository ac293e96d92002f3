/** The `snapshot restore` command. */
import { UsageError } from '../../errors.ts';
import { HOST_FLAGS } from '../../host/flags.ts';
import type { SupportedVersion } from '../../store/versions.ts';
import type { CommandCall } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { repeatCommand } from '../../ui/repeat.ts';
import { toEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { restoreText, tableRows } from './print.ts';
import type { RestoreCommandLine } from './request.ts';

/** Whether etcdutl requires `--data-dir`. */
const REQUIRES_DATA_DIR: Record<SupportedVersion, boolean> = { '3.5': true, '3.6': false, '3.7': false };

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], writes: 'plain' },
  'wal-dir': { ...SHARED_FLAGS['wal-dir'], writes: 'plain' },
  'source-wal-dir': { kind: 'text', text: "Read the input's WAL from this directory" },
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
  until: SHARED_FLAGS.until,
  backups: SHARED_FLAGS.backups,
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': SHARED_FLAGS['accept-loss'],
  name: { kind: 'text', text: 'Set the name of this member (default: default)' },
  'initial-cluster': {
    kind: 'text',
    text: 'Set the members, name=url,… (default: with --all-members, those of the input)',
  },
  'initial-cluster-token': {
    kind: 'text',
    text: 'Set the token (default: random; for one member of several, derived from the data)',
  },
  'initial-advertise-peer-urls': {
    kind: 'text',
    text: "Set this member's peer URLs (default: from --initial-cluster, except with --compat)",
  },
  'all-members': {
    kind: 'text',
    writes: 'plain',
    text: 'Restore every member to <name>.etcd in this directory',
  },
  learner: { kind: 'list', text: 'Make this member (name, id or peer URL) a learner; may be repeated' },
  'target-version': SHARED_FLAGS['target-version'],
  'dry-run': SHARED_FLAGS['dry-run'],
  'skip-hash-check': SHARED_FLAGS['skip-hash-check'],
  'bump-revision': {
    kind: 'text',
    also: ['number'],
    text: 'Raise the revision by this amount, or auto (default for a whole cluster)',
  },
  'mark-compacted': {
    kind: 'boolean',
    isTristate: true,
    text: 'Mark the raised revision as compacted; required with an amount',
  },
  'old-data-dir': {
    kind: 'list',
    isVerbatim: true,
    text: 'Raise the revision above that of this old data directory; may be repeated',
  },
  'preserve-layout': {
    kind: 'boolean',
    text: 'Copy the pages in place, even if packing would save much space',
  },
  quick: SHARED_FLAGS.quick,
  owner: {
    kind: 'text',
    text: 'Set the owner, uid:gid or name (default: that of the old data or the directory)',
  },
  ...HOST_FLAGS,
  verbose: SHARED_FLAGS.verbose,
  'initial-memory-map-size': {
    kind: 'integer',
    min: 0,
    isCommandOnly: true,
    text: 'Do nothing; accepted for compatibility with etcdutl',
  },
} as const satisfies Flags;

type RestoreCall = CommandCall<typeof FLAGS>;

export const restoreCommand = defineOperation({
  name: 'snapshot restore',
  summary: 'Restore a backup (snapshot) to the data directories of a new cluster',
  detail: [
    'Checks the data while copying it, writes under a temporary name, verifies the result and then renames it. A failed run leaves nothing behind. The target directory must be absent or empty.',
    'A stopped member or a damaged file is recovered first, as by etcdkit recover, and refused if data would be lost.',
    'If one run makes the whole cluster, the token is random, and auto raises the revision above that of any input. For one member of several, the revision rises by 1000000000, and the token also depends on the data, so only hosts that restored the same keys form a cluster. With --bump-revision or --compat, such a member has the ids that etcdutl gives it.',
    'Without --all-members, --name and --initial-cluster, the result is one member on localhost.',
    'The printed steps are those of this host. On a server of k3s or RKE2, it checks the token, writes a plain backup with a raised revision to the directory of --all-members or the current one, and prints the steps that reset the cluster to it.',
    'On a host without etcd, --all-members with a backup of kubeadm also writes a configuration for kubeadm init, and prints the steps for the loss of all nodes of the control plane.',
  ],
  operands: { usage: '<file|dir>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  ignoresConnection: true,
  isHashed: true,
  isInEtcdutl: true,
  examples: [
    ['snapshot restore backup.db --all-members out', 'restore every member that the backup lists'],
    [
      'snapshot restore backup.db --all-members out --old-data-dir /var/lib/etcd',
      'also raise the revision above that of the directory that is replaced',
    ],
    ['snapshot restore b.db --all-members out --initial-cluster "$CLUSTER"', 'restore to other members'],
    [
      'snapshot restore b.db --name a --initial-cluster "$CLUSTER" --initial-cluster-token "$NEW"',
      'restore one member to a.etcd; repeat on each host with its own name',
    ],
    ['snapshot restore backup.db --data-dir new.etcd', 'restore one member on localhost'],
    [
      'snapshot restore /var/lib/etcd --all-members out --keep-tail',
      'restore from a surviving member after quorum loss',
    ],
    [
      'snapshot restore backup.db --all-members out --dry-run',
      'check the backup and show the result without writing',
    ],
  ],
  ignoresFormatUpstream: true,
  load: async () => (await import('./restore.ts')).restore,
  text: (result, { flags }) => restoreText(result, { isVerbose: flags.verbose }),
  entries: (result, call) => (isTable(call) ? tableRows(result) : [toEntry(result)]),
  async run(call, { perform, print }) {
    assertDataDir(call);
    const result = await perform({ fromCommand: describeCommandLine(call) });
    // Neither of these outputs has the warnings.
    if (call.style.compat || isTable(call)) {
      const { log } = await call.context();
      for (const warning of result.warnings) log.warn({}, warning);
    }
    // etcdutl prints nothing to stdout.
    if (!call.style.compat || result.dryRun) print(result);
    const { assertSpace } = await import('../../output/member-target.ts');
    assertSpace(result.space);
  },
});

/**
 * Creates the data directories of a new cluster from a backup or a stopped member: all of them, or none. On a server of
 * k3s or RKE2, it writes a backup for their reset instead. Throws `CorruptError` for a damaged input,
 * `restore.target-exists`, `restore.space`, `restore.token`, and `recover.loss` unless `acceptLoss` is set.
 */
export const restore = restoreCommand.call;

const isTable = ({ flags }: RestoreCall): boolean => flags['write-out'] === 'table';

function describeCommandLine(call: RestoreCall): RestoreCommandLine {
  return {
    isCompatible: call.style.compat !== undefined,
    initialMemoryMapSizeBytes: call.style.compat && call.flags['initial-memory-map-size'],
    repeat: () => repeatCommand(call.line),
  };
}

function assertDataDir({ flags, style }: RestoreCall): void {
  const requiresDataDir = style.compat !== undefined && REQUIRES_DATA_DIR[style.compat];
  if (requiresDataDir && flags['data-dir'] === undefined && flags['all-members'] === undefined) {
    throw new UsageError('usage', `snapshot restore needs ${flagText('data-dir')}`, {
      upstream: 'required flag(s) "data-dir" not set',
    });
  }
}
