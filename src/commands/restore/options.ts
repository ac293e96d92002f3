/** The options of `restore`, and its library function. */
import { UsageError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import type { Context } from '../../context.ts';
import { parseOwner } from './owner.ts';
import type { RestoreReport } from './report.ts';
import { targetOf } from './target-flags.ts';
import { callFunction } from '../../ui/old-call.ts';
import { type FlagCall, type Flags, flagText, invalidValue } from '../../ui/flags.ts';
import { hostOptionsOf } from '../../ui/host-flags.ts';
import type { OptionsOf } from '../../ui/options.ts';
import { repeatCommand } from '../../ui/repeat.ts';
import { HOST_FLAGS, SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';

export const RESTORE_FLAGS = {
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
  'bump-revision': {
    kind: 'text',
    also: ['number'],
    text: 'Raise the revision by this amount, or auto (default with --all-members or Kubernetes)',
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
} as const satisfies Flags;

/** The options of {@link restore}. */
export type RestoreOptions = OptionsOf<typeof RESTORE_FLAGS>;

/**
 * Creates the data directories of a new cluster from a backup or a stopped member: all of them, or none. Sizes are in
 * bytes. On a server of k3s or RKE2, it writes the file `backup` for their reset instead. Throws `CorruptError` for a
 * damaged input, `restore.target-exists`, `restore.space`, `restore.token`, and `recover.loss` unless `acceptLoss` is set.
 */
export function restore(input: string, options: RestoreOptions = {}): Promise<RestoreResult> {
  return callFunction({ flags: RESTORE_FLAGS, inputs: [input], options }, async (call, context) => {
    const report = await runRestore(input, call, context);
    const { assertSpace } = await import('./restore.ts');
    assertSpace(report.space);
    return restoreJson(report);
  });
}

/** With `etcdutl`, keeps the defaults of that tool, and does not look at the host. */
export async function runRestore(
  input: string,
  call: FlagCall<typeof RESTORE_FLAGS>,
  context: Context,
  etcdutl?: { initialMemoryMapSizeBytes: number | undefined },
): Promise<RestoreReport> {
  const { flags, environment } = call;
  const until = readUntil(flags, context.notice);
  const options = {
    ...etcdutl,
    isCompatible: etcdutl !== undefined,
    target: targetOf({
      allMembers: flags['all-members'],
      name: flags.name,
      dataDir: flags['data-dir'],
      walDir: flags['wal-dir'],
      initialAdvertisePeerUrls: flags['initial-advertise-peer-urls'],
      // etcdutl takes no peer URL from the list of members.
      initialCluster: etcdutl ? undefined : flags['initial-cluster'],
    }),
    initialCluster: flags['initial-cluster'],
    token: flags['initial-cluster-token'],
    learners: flags.learner,
    targetVersion: flags['target-version'],
    sourceWalDir: flags['source-wal-dir'],
    ignoreClusterId: flags['ignore-cluster-id'],
    until,
    keepTail: flags['keep-tail'],
    acceptsLoss: flags['accept-loss'],
    isHashCheckSkipped: flags['skip-hash-check'],
    layout: readLayout(call),
    bump: readBump(call),
    oldDataDirs: flags['old-data-dir'],
    commandLine: repeatCommand('restore', { ...call, operands: [input] }, [], until),
    owner: flags.owner === undefined ? undefined : parseOwner(flags.owner),
    isDryRun: flags['dry-run'],
  };
  const { restoreSnapshot } = await import('./restore.ts');
  if (etcdutl) return await restoreSnapshot(input, options, context);
  const { restoreOnHost } = await import('./host.ts');
  return await restoreOnHost(input, { ...options, ...hostOptionsOf(call), environment }, context);
}

function readLayout({ flags }: FlagCall<typeof RESTORE_FLAGS>): 'quick' | 'preserved' | undefined {
  if (flags['preserve-layout']) return flags.quick ? 'quick' : 'preserved';
  if (!flags.quick) return undefined;
  throw new UsageError('usage', `${flagText('quick')} needs ${flagText('preserve-layout')}`);
}

/** A computed bump is always marked compacted. A number needs the flag for that, as in etcdutl. */
function readBump({ flags, given }: FlagCall<typeof RESTORE_FLAGS>): number | 'auto' | undefined {
  const text = flags['bump-revision'];
  const bump = text === undefined ? undefined : readAmount(text);
  const isComputed = bump === 'auto' || (bump !== 0 && flags['old-data-dir'].length > 0);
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

/** The report of {@link restore}, as `--json` prints it. */
export type RestoreResult = ReturnType<typeof restoreJson>;

export function restoreJson(report: RestoreReport) {
  const { bump, backup = null } = report;
  return {
    path: report.path,
    dryRun: report.isDryRun,
    backup,
    clusterId: backup ? null : formatId(report.clusterId),
    token: backup ? null : report.token,
    members: report.members.map(({ id, ...member }) => ({ memberId: formatId(id), ...member })),
    from: report.snapshotVersion,
    to: report.targetVersion,
    clusterVersion: report.clusterVersion ?? null,
    clusterVersionBefore: report.clusterVersionBefore ?? null,
    revision: report.revision,
    bump: bump
      ? { amount: bump.amount, newRevision: bump.newRevision, old: bump.old.map((one) => ({ ...one })) }
      : null,
    origin: report.origin ? { ...report.origin } : null,
    sizeBefore: report.sourceBytes,
    sizeAfter: report.databaseBytes,
    records: report.recordCount ?? null,
    omittedRecords: report.omittedCount,
    hash: report.hash ?? null,
    digest: report.digest,
    verdict: report.verdict,
    layout: report.layout,
    trimmedMembers: report.trimmedMembers.map(({ id, name }) => ({ memberId: formatId(id), name })),
    trimmedRemoved: report.trimmedRemovedCount,
    alarms: report.alarms.map(({ memberId, alarm }) => ({ memberId: formatId(memberId), alarm })),
    space: report.space.map((need) => ({ ...need })),
    notes: report.notes,
    warnings: report.warnings,
    nextSteps: report.nextSteps.map((step) => ({ ...step })),
    tookMs: Math.round(report.tookMs),
  };
}
