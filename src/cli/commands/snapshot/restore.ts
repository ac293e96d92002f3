/** The `snapshot restore` command. */
import { UsageError } from '../../../errors.ts';
import type { RestoreOptions, RestoreTarget } from '../../../ops/snapshot/restore.ts';
import { parseOwner } from '../../../ops/snapshot/restore/owner.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import { type Flags, flagText, invalidValue } from '../../flags.ts';
import { writeReport } from '../../output.ts';
import { encodeJson } from '../../print/json.ts';
import { choosePrinter } from '../../print/printer.ts';
import { restoreEntries, restoreJson, restoreText } from '../../print/restore.ts';
import { SHARED_FLAGS } from '../../shared-flags.ts';
import { parseTargetVersion } from '../../target-version.ts';
import { readUntil } from '../../until.ts';

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], writes: 'plain' },
  'wal-dir': { ...SHARED_FLAGS['wal-dir'], writes: 'plain' },
  'source-wal-dir': { kind: 'text', text: "Read the input's WAL from this directory" },
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
  until: SHARED_FLAGS.until,
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': { kind: 'boolean', text: 'Restore what is left of a damaged input, even if data is lost' },
  name: { kind: 'text', text: 'Set the name of this member (default: default)' },
  'initial-cluster': {
    kind: 'text',
    text: 'Set the members, name=url,… (default: default=http://localhost:2380)',
  },
  'initial-cluster-token': { kind: 'text', text: 'Set the token of the new cluster (default: etcd-cluster)' },
  'initial-advertise-peer-urls': {
    kind: 'text',
    text: "Set this member's peer URLs (default: from --initial-cluster, except with --compat)",
  },
  'all-members': {
    kind: 'text',
    writes: 'plain',
    text: 'Restore every member to <name>.etcd in this directory',
  },
  learner: { kind: 'list', text: 'Make this member a learner; may be repeated' },
  'target-version': SHARED_FLAGS['target-version'],
  'dry-run': SHARED_FLAGS['dry-run'],
  'skip-hash-check': { kind: 'boolean', text: 'Accept a file whose SHA-256 is missing or wrong' },
  'bump-revision': {
    kind: 'text',
    text: 'Raise the revision by this amount; auto derives it from --old-data-dir',
  },
  'mark-compacted': {
    kind: 'boolean',
    text: 'Mark the raised revision as compacted; required with --bump-revision',
  },
  'old-data-dir': {
    kind: 'text',
    text: 'Read the last revision from this data directory of the old cluster',
  },
  'preserve-layout': { kind: 'boolean', text: 'Copy pages unchanged instead of packing them' },
  quick: SHARED_FLAGS.quick,
  owner: {
    kind: 'text',
    text: 'Set the owner, uid:gid or name (default: that of the input member or directory)',
  },
  'initial-memory-map-size': {
    kind: 'integer',
    min: 0,
    text: 'Do nothing; accepted for compatibility with etcdutl',
  },
} as const satisfies Flags;

type RestoreCall = CommandCall<typeof FLAGS>;

export const restore = defineCommand({
  name: 'snapshot restore',
  summary: 'Restore a backup to the data directory of a new cluster',
  detail:
    'Checks the data while copying it, writes under a temporary name, verifies the result and then renames it. A failed run leaves nothing behind. The target directory must be absent or empty. A stopped member or a damaged file is recovered first, as by etcdkit recover, and refused if data would be lost. --target-version migrates the schema to another etcd version.',
  operands: { usage: '<file|dir>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  isHashed: true,
  examples: [
    ['snapshot restore backup.db --data-dir /var/lib/etcd', 'restore a single-member cluster'],
    [
      'snapshot restore /var/lib/etcd.lost --data-dir /var/lib/etcd',
      'restore from a surviving member after quorum loss',
    ],
    [
      'snapshot restore b.db --all-members o --initial-cluster a=http://h1:2380,b=http://h2:2380',
      'restore all members in one run',
    ],
    [
      'snapshot restore b.db --name a --initial-cluster a=http://h1:2380,b=http://h2:2380',
      'restore one member to a.etcd; repeat on each host with its own name',
    ],
    ['snapshot restore backup.db --dry-run', 'check the backup and show the result without writing'],
    [
      'snapshot restore b.db --bump-revision auto --mark-compacted --old-data-dir /var/lib/etcd',
      'bump the revision so that no client sees a revision twice',
    ],
  ],
  run,
});

async function run(call: RestoreCall): Promise<void> {
  // etcdutl prints nothing here and ignores the output format.
  const print = call.style.compat ? undefined : choosePrinter(call);
  const options = readOptions(call);
  const context = await call.context();
  const { assertSpace, restoreSnapshot } = await import('../../../ops/snapshot/restore.ts');
  const report = await restoreSnapshot(call.operands[0]!, options, context);
  const format = call.flags['write-out'];
  const isJson = format === 'json' || format === 'jsonl';
  const printsWarnings = print && (format === 'simple' || isJson);
  if (!printsWarnings) for (const warning of report.warnings) context.log.warn({}, warning);
  if (print || report.isDryRun) {
    if (isJson) writeReport(`${encodeJson(restoreJson(report))}\n`);
    else if (format === 'simple' || !print) writeReport(restoreText(report));
    else print({ entries: restoreEntries(report), isList: true });
  }
  assertSpace(report.space);
}

function readOptions({ flags, style }: RestoreCall): RestoreOptions {
  if (style.compat === '3.5' && flags['data-dir'] === undefined && flags['all-members'] === undefined) {
    throw new UsageError('usage', `snapshot restore needs ${flagText('data-dir')}`, {
      upstream: 'required flag(s) "data-dir" not set',
    });
  }
  if (flags.quick && !flags['preserve-layout']) {
    throw new UsageError(
      'usage',
      `${flagText('quick')} goes with ${flagText('preserve-layout')}: packing pages means reading them`,
    );
  }
  const layout = flags.quick ? 'quick' : flags['preserve-layout'] ? 'preserved' : 'packed';
  return {
    target: readTarget({ flags, style }),
    initialCluster: flags['initial-cluster'],
    token: flags['initial-cluster-token'],
    learners: flags.learner,
    targetVersion: parseTargetVersion(flags['target-version']),
    sourceWalDir: flags['source-wal-dir'],
    isClusterIdIgnored: flags['ignore-cluster-id'],
    until: readUntil(flags),
    keepsTail: flags['keep-tail'],
    acceptsLoss: flags['accept-loss'],
    isHashCheckSkipped: flags['skip-hash-check'],
    layout,
    ...readBump(flags),
    owner: flags.owner === undefined ? undefined : parseOwner(flags.owner),
    initialMemoryMapSizeBytes: flags['initial-memory-map-size'],
    isDryRun: flags['dry-run'],
  };
}

function readTarget({ flags, style }: Pick<RestoreCall, 'flags' | 'style'>): RestoreTarget {
  const allMembers = flags['all-members'];
  if (allMembers === undefined) {
    return {
      name: flags.name,
      dataDir: flags['data-dir'],
      walDir: flags['wal-dir'],
      peerUrls: flags['initial-advertise-peer-urls'] ?? (style.compat ? undefined : listedPeerUrls(flags)),
    };
  }
  for (const name of ['name', 'data-dir', 'wal-dir', 'initial-advertise-peer-urls'] as const) {
    if (flags[name] === undefined) continue;
    throw new UsageError(
      'usage',
      `${flagText('all-members')} goes without ${flagText(name)}: it takes all members of ${flagText('initial-cluster')}`,
    );
  }
  return { allMembers };
}

/** Returns the member's URLs in `--initial-cluster`, or undefined if the member is not listed. */
function listedPeerUrls({
  name = 'default',
  'initial-cluster': cluster = '',
}: RestoreCall['flags']): string | undefined {
  const own = cluster.split(',').filter((entry) => entry.startsWith(`${name}=`));
  return own.map((entry) => entry.slice(name.length + 1)).join(',') || undefined;
}

function readBump(flags: RestoreCall['flags']): Pick<RestoreOptions, 'bump' | 'oldDataDir'> {
  const bump = readAmount(flags['bump-revision']);
  const oldDataDir = flags['old-data-dir'];
  if ((bump !== 0) !== flags['mark-compacted']) {
    throw new UsageError(
      'usage.arguments',
      `${flagText('bump-revision')} and ${flagText('mark-compacted')} go together`,
      {
        upstream: '--mark-compacted required if --revision-bump > 0',
      },
    );
  }
  const auto = `${flagText('bump-revision')} auto`;
  if (bump === 'auto' && oldDataDir === undefined)
    throw new UsageError('usage', `${auto} needs ${flagText('old-data-dir')}`);
  if (bump !== 'auto' && oldDataDir !== undefined)
    throw new UsageError('usage', `${flagText('old-data-dir')} goes with ${auto}`);
  return { bump, oldDataDir };
}

function readAmount(text: string | undefined): number | 'auto' {
  if (text === undefined) return 0;
  if (text === 'auto') return text;
  const name = 'bump-revision';
  const words = (native: string, why: string): UsageError =>
    invalidValue(name, text, { native, go: `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${why}` });
  if (!/^\d+$/.test(text)) throw words('is neither a whole number nor auto', 'invalid syntax');
  const amount = Number(text);
  if (!Number.isSafeInteger(amount))
    throw words('is beyond any revision etcd can count to', 'value out of range');
  return amount;
}
