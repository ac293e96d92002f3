/** The `snapshot restore` command. */
import { UsageError } from '../../../errors.ts';
import type { RestoreOptions, RestoreTarget } from '../../../ops/snapshot/restore.ts';
import { parseOwner } from '../../../ops/snapshot/restore/owner.ts';
import { targetOf } from '../../../ops/snapshot/restore/target-flags.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import { type Flags, flagText, invalidValue } from '../../../library/flags.ts';
import { hostOptionsOf } from '../../host-flags.ts';
import { writeReport } from '../../output.ts';
import { encodeJson } from '../../print/json.ts';
import { choosePrinter } from '../../print/printer.ts';
import { repeatCommand } from '../../repeat.ts';
import { HOST_FLAGS, SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { ETCDUTL_TRAITS } from '../../style.ts';
import { parseTargetVersion } from '../../target-version.ts';
import { readUntil } from '../../until.ts';
import { restoreEntries, restoreJson, restoreText } from './restore-printer.ts';

const FLAGS = {
  'data-dir': { ...SHARED_FLAGS['data-dir'], writes: 'plain' },
  'wal-dir': { ...SHARED_FLAGS['wal-dir'], writes: 'plain' },
  'source-wal-dir': { kind: 'text', text: "Read the input's WAL from this directory" },
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
  until: SHARED_FLAGS.until,
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': SHARED_FLAGS['accept-loss'],
  name: { kind: 'text', text: 'Set the name of this member (default: default)' },
  'initial-cluster': {
    kind: 'text',
    text: 'Set the members, name=url,… (default: with --all-members, those of the input)',
  },
  'initial-cluster-token': {
    kind: 'text',
    text: 'Set the token (default: random; etcd-cluster for one member of several)',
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
  learner: { kind: 'list', text: 'Make this member a learner; may be repeated' },
  'target-version': SHARED_FLAGS['target-version'],
  'dry-run': SHARED_FLAGS['dry-run'],
  'skip-hash-check': SHARED_FLAGS['skip-hash-check'],
  verbose: SHARED_FLAGS.verbose,
  'bump-revision': {
    kind: 'text',
    text: 'Raise the revision by this amount, or auto (default: auto for Kubernetes)',
  },
  'mark-compacted': {
    kind: 'boolean',
    text: 'Mark the raised revision as compacted; required with an amount',
  },
  'old-data-dir': {
    kind: 'list',
    isVerbatim: true,
    text: 'Raise the revision above that of this old data directory; may be repeated',
  },
  'preserve-layout': { kind: 'boolean', text: 'Copy pages unchanged instead of packing them' },
  quick: SHARED_FLAGS.quick,
  owner: {
    kind: 'text',
    text: 'Set the owner, uid:gid or name (default: that of the input member or directory)',
  },
  ...HOST_FLAGS,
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
    'Checks the data while copying it, writes under a temporary name, verifies the result and then renames it. A failed run leaves nothing behind. The target directory must be absent or empty. A stopped member or a damaged file is recovered first, as by etcdkit recover, and refused if data would be lost. If one run makes the whole cluster, the token is random, and the revision of Kubernetes data is raised by auto: to 1,000,000,000 above the highest revision of any input. One member of several, and --compat, keep the defaults of etcdutl. Without --all-members, --name and --initial-cluster, the result is one member on localhost. The printed steps are those of this host. On a server of k3s or RKE2, it checks the backup and the token, prints their commands, and exits with 4.',
  operands: { usage: '<file|dir>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  isHashed: true,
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
  run,
});

async function run(call: RestoreCall): Promise<void> {
  // etcdutl prints nothing here and ignores the output format.
  const print = call.style.compat ? undefined : choosePrinter(call);
  const options = readOptions(call);
  const context = await call.context();
  const { assertSpace, restoreSnapshot } = await import('../../../ops/snapshot/restore.ts');
  const { prepareHost } = await import('../../../ops/snapshot/restore-host.ts');
  const asked = { ...hostOptionsOf(call), environment: call.environment };
  const service = call.style.compat
    ? undefined
    : await prepareHost(call.operands[0]!, { ...options, ...asked }, context);
  const report = await restoreSnapshot(call.operands[0]!, { ...options, service }, context);
  const format = call.flags['write-out'];
  const isJson = format === 'json' || format === 'jsonl';
  const printsWarnings = print && (format === 'simple' || isJson);
  if (!printsWarnings) for (const warning of report.warnings) context.log.warn({}, warning);
  if (print || report.isDryRun) {
    if (isJson) writeReport(`${encodeJson(restoreJson(report))}\n`);
    else if (format === 'simple' || !print)
      writeReport(restoreText(report, { isVerbose: call.flags.verbose }));
    else print({ entries: restoreEntries(report), isList: true });
  }
  assertSpace(report.space);
}

function readOptions(call: RestoreCall): RestoreOptions {
  const { flags, style } = call;
  const requiresDataDir = style.compat !== undefined && ETCDUTL_TRAITS[style.compat].requiresDataDir;
  if (requiresDataDir && flags['data-dir'] === undefined && flags['all-members'] === undefined) {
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
  const until = readUntil(flags);
  const layout = flags.quick ? 'quick' : flags['preserve-layout'] ? 'preserved' : undefined;
  return {
    target: readTarget({ flags, style }),
    initialCluster: flags['initial-cluster'],
    token: flags['initial-cluster-token'],
    learners: flags.learner,
    targetVersion: parseTargetVersion(flags['target-version']),
    sourceWalDir: flags['source-wal-dir'],
    isClusterIdIgnored: flags['ignore-cluster-id'],
    until,
    keepsTail: flags['keep-tail'],
    acceptsLoss: flags['accept-loss'],
    isHashCheckSkipped: flags['skip-hash-check'],
    layout,
    bump: readBump(call),
    oldDataDirs: flags['old-data-dir'],
    isCompatible: Boolean(style.compat),
    commandLine: repeatCommand('restore', call, [], until),
    owner: flags.owner === undefined ? undefined : parseOwner(flags.owner),
    initialMemoryMapSizeBytes: flags['initial-memory-map-size'],
    isDryRun: flags['dry-run'],
  };
}

function readTarget({ flags, style }: Pick<RestoreCall, 'flags' | 'style'>): RestoreTarget {
  return targetOf({
    allMembers: flags['all-members'],
    name: flags.name,
    dataDir: flags['data-dir'],
    walDir: flags['wal-dir'],
    initialAdvertisePeerUrls: flags['initial-advertise-peer-urls'],
    // etcdutl takes no peer URL from the list of members.
    initialCluster: style.compat ? undefined : flags['initial-cluster'],
  });
}

/** A computed bump is always marked compacted. A number needs the flag for that, as in etcdutl. */
function readBump({ flags, given }: RestoreCall): RestoreOptions['bump'] {
  const text = flags['bump-revision'];
  const bump = text === undefined ? undefined : readAmount(text);
  const isComputed = bump === 'auto' || flags['old-data-dir'].length > 0;
  const isMarked = given.has('mark-compacted') ? flags['mark-compacted'] : isComputed;
  if (isMarked === (isComputed || Boolean(bump))) return bump;
  throw new UsageError(
    'usage.arguments',
    `${flagText('bump-revision')} and ${flagText('mark-compacted')} go together`,
    { upstream: '--mark-compacted required if --revision-bump > 0' },
  );
}

function readAmount(text: string): number | 'auto' {
  if (text === 'auto') return text;
  const name = 'bump-revision';
  const words = (native: string, why: string): UsageError =>
    invalidValue(flagText(name), text, {
      native,
      go: `strconv.ParseUint: parsing ${JSON.stringify(text)}: ${why}`,
    });
  if (!/^\d+$/.test(text)) throw words('is neither a whole number nor auto', 'invalid syntax');
  const amount = Number(text);
  if (!Number.isSafeInteger(amount))
    throw words('is beyond any revision etcd can count to', 'value out of range');
  return amount;
}
