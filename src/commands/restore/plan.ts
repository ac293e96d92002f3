/** Makes all decisions of a restore before anything is written: the cluster, the version, the revision and the edits. */
import { join } from 'node:path';
import { isSameFile } from '../../base/fs/open-file-holders.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { hasMemberData, readMemberSummary } from '../../datadir/summary.ts';
import { MEMBER_DIRECTORY } from '../../format/datadir.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { assertFree, locateWalDir } from '../../output/member-target.ts';
import { assertOutside } from '../../output/path.ts';
import { compareVersions, type Version } from '../../store/versions.ts';
import { type Bump, planBump } from './bump.ts';
import {
  deriveInitialCluster,
  hasLearnerId,
  hasOwnDefaults,
  type NewCluster,
  planNewCluster,
  requestedBump,
  resolveLearners,
  takesMembers,
} from './cluster.ts';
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
  const planned = given ?? (await planTargets(path, request, context));
  return await planChanges({ ...planned, source, oldMembers, unstarted }, options, context);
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
    for (const leftover of assertFree(target)) {
      context.log.warn({ path: leftover }, 'left behind by an interrupted restore, and may be removed');
    }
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
  const { facts, readOwnRevision } = source;
  const { versionMax = facts.version } = options;
  const targetVersion = options.targetVersion ?? [facts.version, versionMax].sort(compareVersions)[0]!;
  const given = listOldDirectories(options);
  const replaced = listReplacedDirectories(start, options);
  const isGiven = ({ path }: OldPaths): boolean => given.some((old) => isSameFile(old.path, path));
  const oldDirectories = [...given, ...replaced.filter((old) => !isGiven(old))].filter(
    (old) => !isSourceDirectory(old, source),
  );
  const leftOut = options.forMember
    ? []
    : listLeftOut(await readOldMembers(replaced, context), cluster.members);
  const requested = requestedBump(options);
  const isRaised = requested === undefined && hasOwnDefaults(options);
  const amount = requested ?? (isRaised ? 'auto' : 0);
  const bump = await planBump(amount, { revision: facts.revision, readOwnRevision, oldDirectories }, context);
  const edits = planEdits(cluster, facts, {
    target: targetVersion,
    bump,
    disablesAuth: options.isTrial,
  });
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('restoring') });
  const compactRevision = options.isCompatible ? undefined : bump?.newRevision;
  const changes = { edits: edits.edits, compactRevision, members: start.locals, pacer };
  return { ...start, isRaised, leftOut, targetVersion, bump, edits, changes };
}

/** Returns whether an old directory is the input, whose revision is known without a second verification. */
function isSourceDirectory({ path, walDir }: OldPaths, { directory }: RestoreSource): boolean {
  return directory !== undefined && isSameFile(path, directory.path) && walDir === directory.walDir;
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
