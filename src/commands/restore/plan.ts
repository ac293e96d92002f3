/** Makes all decisions of a restore before anything is written: the cluster, the version, the revision and the edits. */
import { join, resolve } from 'node:path';
import { isDirectory } from '../../base/fs/directory.ts';
import type { Owner } from '../../base/fs/disk.ts';
import { readOwner } from '../../base/fs/ownership.ts';
import type { SourceRecord } from '../../datadir/source-record.ts';
import { isSameFile } from '../../base/fs/open-file-holders.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { hasMemberData, readMemberSummary } from '../../datadir/summary.ts';
import { MEMBER_DIRECTORY } from '../../format/datadir.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { assertFree, locateWalDir } from '../../output/member-target.ts';
import { assertOutside } from '../../output/path.ts';
import { GatheredLeaves } from '../../store/backend/gathered-leaves.ts';
import { hashKv } from '../../store/mvcc/hash.ts';
import { compareVersions, type Version } from '../../store/versions.ts';
import { type Bump, BUMP_MARGIN, planBump } from './bump.ts';
import {
  deriveInitialCluster,
  hasLearnerId,
  isTokenDerived,
  isWholeCluster,
  type NewCluster,
  planNewCluster,
  requestedBump,
  resolveLearners,
  takesMembers,
} from './cluster.ts';
import { describeSource } from './describe-source.ts';
import type { RowChanges } from './write/database.ts';
import { type EditPlan, planEdits } from './write/edits.ts';
import { findServices } from './host/next-steps.ts';
import {
  findUnstarted,
  isBehind,
  listLeftOut,
  listOldDirectories,
  type OldMembers,
  type OldPaths,
  readOldMembers,
  withoutMembers,
} from './old-members.ts';
import type { HostService, RestoreRequest } from './request.ts';
import type { RestoreSource } from './write/restore-source.ts';
import { logPaths } from './upstream-log.ts';

interface RestoreStart extends NewCluster {
  source: RestoreSource;
  oldMembers: OldMembers[];
  /** The old members that were added and have not started. `oldMembers` omits them. */
  unstarted: Member[];
}

/** All decisions, made before anything is written. */
export interface RestorePlan extends RestoreStart {
  /** Whether the revision is raised by default. */
  isRaised: boolean;
  /** The members in the data that this host replaces, which the new cluster lacks. */
  leftOut: Member[];
  targetVersion: Version;
  bump: Bump | undefined;
  /** The owner of the new files, unless the place of each target decides. */
  owner: Owner | undefined;
  sourceRecord: SourceRecord;
  edits: EditPlan;
  changes: RowChanges;
}

/** Plans the restore of `source`. `given` is the cluster, if the options alone describe it. */
export async function planRestore(
  source: RestoreSource,
  given: NewCluster | undefined,
  options: RestoreRequest,
  context: Context,
): Promise<RestorePlan> {
  const { path, facts, members } = source;
  const directories = await readOldMembers(listOldDirectories(options), context);
  const unstarted = findUnstarted(source, directories);
  const oldMembers = directories
    .filter((old) => !isBehind(old, facts.state))
    .map((old) => ({ ...old, members: withoutMembers(old.members, unstarted) }));
  const listed = members ? { members, confState: undefined } : facts.state;
  const request = { ...options, learner: resolveLearners(options, listed.members) };
  if (takesMembers(options))
    request.initialCluster = deriveInitialCluster({ ...listed, unstarted }, options, oldMembers);
  let planned = given ?? (await planTargets(path, request, context));
  if (isTokenDerived(options)) {
    const initialClusterToken = await deriveToken(planned.token, source, context);
    planned = await planNewCluster({ ...request, initialClusterToken });
  }
  return await planChanges({ ...planned, source, oldMembers, unstarted }, options, context);
}

/** Returns a token that differs between hosts that restore different keys, but not with the compactions of their inputs. */
async function deriveToken(
  given: string,
  { path, rows, facts }: RestoreSource,
  context: Context,
): Promise<string> {
  const pacer = new Pacer({ signal: context.signal });
  const leaves = new GatheredLeaves(rows, { name: path, buckets: ['key'] });
  const { hash } = await hashKv(leaves, { revision: 0, compactRevision: facts.revision, pacer });
  return `${given}-${facts.revision}-${hash.toString(16)}`;
}

/** Like {@link planTargets}. Returns undefined if the input has to name the members. */
export async function planGivenTargets(
  path: string,
  options: RestoreRequest,
  context: Context,
): Promise<NewCluster | undefined> {
  return takesMembers(options) || hasLearnerId(options)
    ? undefined
    : await planTargets(path, options, context);
}

/** Plans the new cluster, and throws unless the directories of its members are free. */
async function planTargets(path: string, options: RestoreRequest, context: Context): Promise<NewCluster> {
  const planned = await planNewCluster(options);
  for (const { target } of planned.locals) {
    if (options.oldDataDir?.length) assertOutside(target.dataDir, ...options.oldDataDir);
    assertFree(target);
  }
  logPaths('restoring', path, planned.locals, options, context);
  return planned;
}

async function planChanges(
  start: RestoreStart,
  options: RestoreRequest,
  context: Context,
): Promise<RestorePlan> {
  const { source, cluster } = start;
  const { facts } = source;
  const { versionMax = facts.version } = options;
  const targetVersion = options.targetVersion ?? [facts.version, versionMax].sort(compareVersions)[0]!;
  const given = listOldDirectories(options);
  const replaced = listReplacedDirectories(start, options);
  const isGiven = ({ path }: OldPaths): boolean => given.some((old) => isSameFile(old.path, path));
  const oldPaths = [...given, ...replaced.filter((old) => !isGiven(old))];
  const leftOut = options.forMember
    ? []
    : listLeftOut(await readOldMembers(replaced, context), cluster.members);
  const requested = requestedBump(options);
  const isRaised = requested === undefined && !options.isCompatible;
  const amount = requested ?? (isRaised ? (isWholeCluster(options) ? 'auto' : BUMP_MARGIN) : 0);
  const stoppedRevisions = options.forMember?.stoppedRevisions ?? [];
  const bump = await planBump(amount, { source, oldPaths, stoppedRevisions }, context);
  const edits = planEdits(cluster, facts, {
    target: targetVersion,
    bump,
    disablesAuth: options.isTrial,
  });
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('restoring') });
  const compactRevision = options.isCompatible ? undefined : bump?.newRevision;
  const changes = { edits: edits.edits, compactRevision, members: start.locals, pacer };
  const owner = options.owner ?? readOldOwner(start, options);
  const sourceRecord = describeSource(source, options);
  return { ...start, isRaised, leftOut, targetVersion, bump, owner, sourceRecord, edits, changes };
}

/** Returns the owner of the directory that new targets replace, or else the user of the etcd that has one as its data. */
function readOldOwner(
  { locals }: NewCluster,
  { oldDataDir = [], services = [] }: RestoreRequest,
): Owner | undefined {
  const targets = locals.map(({ target }) => resolve(target.dataDir));
  if (process.getuid?.() !== 0 || targets.some(isDirectory)) return undefined;
  const old = oldDataDir.find(isDirectory);
  return (old && readOwner(old)) || services.find(({ dataDir }) => targets.includes(dataDir))?.owner;
}

/** Returns the data directories of this host whose members `--all-members` replaces. */
function listReplacedDirectories(
  { cluster: { members } }: RestoreStart,
  options: RestoreRequest,
): OldPaths[] {
  const { services, target, forMember } = options;
  if (forMember) return forMember.old ? [forMember.old] : [];
  const replaced =
    'allMembers' in target ? members.flatMap((member) => findServices(member, { services, members })) : [];
  const hasData = (service: HostService): boolean =>
    hasMemberData(
      readMemberSummary({
        memberDir: join(service.dataDir, MEMBER_DIRECTORY),
        walDir: locateWalDir(service),
      }),
    );
  const paths = replaced.filter(hasData).map(({ dataDir }) => dataDir);
  return listOldDirectories({ oldDataDir: paths, services });
}
